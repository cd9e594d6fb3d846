import { Code, ConnectError } from "@connectrpc/connect";
import { type Board, decodeBoards, encodeBoards } from "@mon/boards";
import type { Logger } from "@mon/runtime";
import { type BoardStore, stateAfter } from "./board-store.ts";

/** Saves boards in the backups of a store, and restores them. */
export class BoardBackup {
  readonly name = "boards";
  /** Why the last call of {@link save} could not read the boards. */
  problem: string | undefined;
  readonly #store: BoardStore;
  readonly #logger: Pick<Logger, "error">;

  constructor(store: BoardStore, logger: Pick<Logger, "error">) {
    this.#store = store;
    this.#logger = logger;
  }

  /** Returns the boards as JSON, or undefined if there are none. Unreadable boards do not prevent a backup of the samples. */
  save(): string | undefined {
    try {
      const { state } = this.#store;
      this.problem = undefined;
      return state.boards.length === 0 ? undefined : encodeBoards(state);
    } catch (error) {
      this.#logger.error({ err: error }, "the backup does not include the boards");
      this.problem = "the boards cannot be read";
      return undefined;
    }
  }

  /**
   * Creates the saved boards whose names are not in use. Existing boards stay as they are.
   *
   * @returns the number of boards that were added, or would be in a dry run
   * @throws {ConnectError} if a board cannot be added; the restore can be repeated
   */
  async restore(saved: string, { dryRun }: { readonly dryRun: boolean }): Promise<number> {
    const store = this.#store;
    try {
      const { boards } = decodeBoards(saved);
      await store.catchUp();
      const isMissing = ({ name }: Board): boolean => store.state.boards.every((own) => own.name !== name);
      const missing = boards.filter(isMissing);
      let { state } = store;
      for (const { name, charts, layout, updatedAtMs } of missing) {
        const command = {
          atMs: updatedAtMs,
          change: { type: "create", content: { name, charts, layout } },
        } as const;
        state = stateAfter(state, command);
        if (!dryRun) await store.propose(command);
      }
      return missing.length;
    } catch (error) {
      const { rawMessage, code } = ConnectError.from(error, Code.InvalidArgument);
      const outcome = dryRun ? "the boards cannot be restored" : "not all boards were restored";
      throw new ConnectError(`${outcome}: ${rawMessage}`, code);
    }
  }
}
