import type { RaftNode } from "@mon/raft";
import type { WriteOutcome } from "./key-value-machine.ts";

/** Receives the results of a client's writes. */
export interface Writer {
  written(number: number, outcome: WriteOutcome): void;
  /** @param error - the error with which `propose` rejected */
  failed(number: number, error: unknown): void;
}

interface Write {
  readonly writer: Writer;
  readonly number: number;
  /** The write, encoded as one field of a `Requests` message. */
  readonly field: Uint8Array;
}

/** Well below the node's `maxEntryBytes`. A larger write is proposed alone, and the node checks its size. */
const maxBatchBytes = 256 * 1024;

/**
 * Collects the writes of all clients during one turn of the event loop, and proposes them as one entry to amortise its cost.
 * The flow control windows of the connections limit the number of queued writes.
 */
export class WriteBatcher {
  readonly #nodeOf: () => RaftNode<readonly WriteOutcome[]>;
  readonly #answersEarly: boolean;
  #writes: Write[] = [];
  #bytes = 0;
  #scheduled = false;

  /**
   * @param nodeOf - returns the current node, or throws if none is running
   * @param answersEarly - an injected bug: writes are acknowledged when proposed, before they commit
   */
  constructor(nodeOf: () => RaftNode<readonly WriteOutcome[]>, answersEarly = false) {
    this.#nodeOf = nodeOf;
    this.#answersEarly = answersEarly;
  }

  add(writer: Writer, number: number, field: Uint8Array): void {
    if (this.#bytes + field.length > maxBatchBytes && this.#writes.length > 0) this.#flush();
    this.#writes.push({ writer, number, field });
    this.#bytes += field.length;
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const writes = this.#writes;
    if (writes.length === 0) return;
    const data = Buffer.concat(
      writes.map(({ field }) => field),
      this.#bytes,
    );
    this.#writes = [];
    this.#bytes = 0;
    void this.#propose(writes, data);
  }

  async #propose(writes: readonly Write[], data: Uint8Array): Promise<void> {
    try {
      const proposed = this.#nodeOf().propose(data);
      if (this.#answersEarly) {
        for (const { number, writer } of writes) writer.written(number, { revision: 0, refused: false });
      }
      const { result } = await proposed;
      if (this.#answersEarly) return;
      for (let at = 0; at < writes.length; at++) {
        const { number, writer } = writes[at]!;
        writer.written(number, result[at]!);
      }
    } catch (error) {
      if (this.#answersEarly) return;
      for (const { number, writer } of writes) writer.failed(number, error);
    }
  }
}
