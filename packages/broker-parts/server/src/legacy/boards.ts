import { Code, ConnectError } from "@connectrpc/connect";
import type { BoardsCommand, BoardsState } from "@mon/boards";
import type { Logger } from "@mon/runtime";
import {
  type BoardStore,
  backupOf,
  boardsPart,
  type CollectionBackup,
  LocalPart,
  readPartFile,
} from "@mon/shared-state/internal";

/** The boards of a standalone broker. The file is read on first use, and every use fails while it is unreadable. */
export class BoardFile implements BoardStore {
  readonly #path: string | undefined;
  #part: BoardStore | undefined;

  /** @param path - undefined keeps the boards in memory */
  constructor(path: string | undefined) {
    this.#path = path;
  }

  get state(): BoardsState {
    return this.#open().state;
  }

  async catchUp(): Promise<void> {}

  async propose(command: BoardsCommand): Promise<void> {
    await this.#open().propose(command);
  }

  #open(): BoardStore {
    const path = this.#path;
    const damage = this.#part === undefined && path !== undefined && readPartFile(boardsPart, path).damage;
    if (damage)
      throw new ConnectError(
        `could not read ${path}: ${damage}; repair or remove the file`,
        Code.FailedPrecondition,
      );
    this.#part ??= new LocalPart(boardsPart, path);
    return this.#part;
  }
}

/** Saves boards in the backups of a store, and restores them. Unreadable boards do not prevent a backup of the samples. */
export class BoardBackup {
  readonly name = "boards";
  /** Why the last call of {@link save} could not read the boards. */
  problem: string | undefined;
  readonly save: CollectionBackup["save"];
  readonly restore: CollectionBackup["restore"];

  constructor(store: BoardStore, logger: Pick<Logger, "error">) {
    const { save, restore } = backupOf(boardsPart.collections[0]!, store, Date.now);
    this.restore = restore;
    this.save = () => {
      try {
        this.problem = undefined;
        return save();
      } catch (error) {
        logger.error({ err: error }, "the backup does not include the boards");
        this.problem = "the boards cannot be read";
        return undefined;
      }
    };
  }
}
