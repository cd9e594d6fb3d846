import { readFileSync } from "node:fs";
import { Code, ConnectError } from "@connectrpc/connect";
import { type BoardsCommand, type BoardsState, decodeBoards, encodeBoards, noBoards } from "@mon/boards";
import { writeDurably } from "@mon/runtime";
import { type BoardStore, stateAfter } from "./board-store.ts";

/** The boards of a standalone broker. The file is read on first use, and is never overwritten while it is unreadable. */
export class BoardFile implements BoardStore {
  readonly #path: string | undefined;
  #state: BoardsState | undefined;

  /** @param path - undefined keeps the boards in memory */
  constructor(path: string | undefined) {
    this.#path = path;
  }

  get state(): BoardsState {
    this.#state ??= this.#path === undefined ? noBoards : read(this.#path);
    return this.#state;
  }

  async catchUp(): Promise<void> {}

  async propose(command: BoardsCommand): Promise<void> {
    const next = stateAfter(this.state, command);
    if (this.#path !== undefined) write(this.#path, next);
    this.#state = next;
  }
}

function read(path: string): BoardsState {
  try {
    // An editor may have added a byte order mark.
    return decodeBoards(readFileSync(path, "utf8").trimStart());
  } catch (error) {
    const { code, message } = Object(error);
    if (code === "ENOENT") return noBoards;
    throw new ConnectError(
      `could not read ${path}: ${message}; repair or remove the file`,
      Code.FailedPrecondition,
    );
  }
}

function write(path: string, state: BoardsState): void {
  try {
    writeDurably(path, encodeBoards(state));
  } catch (error) {
    throw new ConnectError(`could not write ${path}: ${Object(error).message}`, Code.Unavailable);
  }
}
