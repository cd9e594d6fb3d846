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
  readonly #backup: CollectionBackup;
  readonly #logger: Pick<Logger, "error">;

  constructor(store: BoardStore, logger: Pick<Logger, "error">) {
    this.#backup = backupOf(boardsPart.collections[0]!, store, Date.now);
    this.#logger = logger;
    // Callers of 0.4.0 may pass these on as functions, and subclasses of 0.3.0 override them as methods.
    this.save = this.save.bind(this);
    this.restore = this.restore.bind(this);
  }

  save(): string | undefined {
    try {
      this.problem = undefined;
      return this.#backup.save();
    } catch (error) {
      this.#logger.error({ err: error }, "the backup does not include the boards");
      this.problem = "the boards cannot be read";
      return undefined;
    }
  }

  restore(saved: string, options: Parameters<CollectionBackup["restore"]>[1]): Promise<number> {
    return this.#backup.restore(saved, options);
  }
}
