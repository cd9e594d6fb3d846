import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import type { Entry, FSM, FsmSnapshot } from "@mon/raft";
import { decodeBoardsCommand } from "./boards-command.ts";
import {
  applyBoardsCommand,
  type BoardsState,
  decodeBoards,
  encodeBoards,
  noBoards,
} from "./boards-state.ts";

/** The outcome of a command. A refused command has changed nothing. */
export type BoardsOutcome = { readonly ok: true } | { readonly ok: false; readonly reason: string };

/** The boards of a cluster, as a state machine for `@mon/raft`. */
export class BoardsFsm implements FSM<BoardsOutcome> {
  #state = noBoards;
  /** The hash of the state. It is cached, because Raft asks for it regularly and boards rarely change. */
  #hash: string | undefined;

  get state(): BoardsState {
    return this.#state;
  }

  /** @throws {Error} for a command of a newer version */
  apply(entries: readonly Pick<Entry, "data">[]): readonly BoardsOutcome[] {
    return entries.map(({ data }) => {
      const command = decodeBoardsCommand(data);
      if (command === undefined) return { ok: false, reason: "the command is malformed" };
      const next = applyBoardsCommand(this.#state, command);
      if ("code" in next) return { ok: false, reason: next.reason };
      this.#set(next);
      return { ok: true };
    });
  }

  snapshot(): FsmSnapshot {
    const bytes = Buffer.from(encodeBoards(this.#state));
    return { chunks: () => [bytes] };
  }

  /** A snapshot without chunks was taken before the cluster had boards. @throws {RangeError} for one of a newer version */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.#set(parts.length === 0 ? noBoards : decodeBoards(Buffer.concat(parts).toString()));
  }

  /** Returns 16 hexadecimal digits. */
  hash(): string {
    this.#hash ??= hash("sha256", encodeBoards(this.#state)).slice(0, 16);
    return this.#hash;
  }

  #set(state: BoardsState): void {
    this.#state = state;
    this.#hash = undefined;
  }
}
