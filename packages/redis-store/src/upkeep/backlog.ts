import { blockMs, type Fragment, type Partition, StoreError } from "@mon/store";
import { isWorthASegment } from "./repack-schedule.ts";

/** What has been written to a block. */
export interface BlockWrite extends Partition {
  readonly isClosed: boolean;
  readonly fragments: number;
  readonly samples: number;
}

/** The limit on samples waiting to be packed, about 8 MiB in Redis. Above it, writes of old samples are delayed. */
const waitingSamplesMax = 1_048_576;
/** The hosts whose current block is remembered. Beyond it, their blocks are left to the next `pack`. */
const hostsMax = 100_000;

/**
 * Packs history while it is loaded, so that Redis never holds much of it unpacked. A closed block is packed as soon as its host
 * goes on to another block, and writes of old samples wait when packing falls behind.
 */
export class Backlog {
  readonly #pack: (partition: Partition) => Promise<void>;
  readonly #now: () => number;
  /** The closed block that each host is currently writing to, by host id. */
  readonly #current = new Map<string, BlockWrite>();
  readonly #waiting: BlockWrite[] = [];
  #waitingSamples = 0;
  #room: PromiseWithResolvers<void> | undefined;
  #draining: Promise<void> | undefined;
  #isClosed = false;

  constructor(pack: (partition: Partition) => Promise<void>, now: () => number) {
    this.#pack = pack;
    this.#now = now;
  }

  add(write: BlockWrite): void {
    const { hostId, blockStartMs, fragments, samples } = write;
    const current = this.#current.get(hostId);
    if (current?.blockStartMs === blockStartMs) {
      this.#current.set(hostId, {
        ...write,
        fragments: current.fragments + fragments,
        samples: current.samples + samples,
      });
      return;
    }
    if (this.#current.size >= hostsMax) this.#current.clear();
    if (write.isClosed) this.#current.set(hostId, write);
    else this.#current.delete(hostId);
    if (current === undefined || this.#isClosed || !isWorthASegment(current.fragments, current.samples))
      return;
    this.#waiting.push(current);
    this.#waitingSamples += current.samples;
    this.#draining ??= this.#drain();
  }

  /** Returns a promise to wait for if the backlog is full and some of the fragments are old. It never rejects. */
  roomFor(fragments: readonly Fragment[]): Promise<void> | undefined {
    if (this.#waitingSamples <= waitingSamplesMax) return undefined;
    const oldMs = this.#now() - blockMs;
    if (!fragments.some(({ timestampMs }) => timestampMs < oldMs)) return undefined;
    this.#room ??= Promise.withResolvers();
    return this.#room.promise;
  }

  /** Leaves the waiting blocks to the next `pack`, and waits for the one that is being packed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#draining;
  }

  async #drain(): Promise<void> {
    try {
      for (
        let next = this.#waiting.shift();
        next !== undefined && !this.#isClosed;
        next = this.#waiting.shift()
      ) {
        await this.#pack({ hostId: next.hostId, blockStartMs: next.blockStartMs });
        this.#waitingSamples -= next.samples;
        if (this.#waitingSamples <= waitingSamplesMax) this.#release();
      }
    } catch (error) {
      // The blocks stay unpacked. The next `pack` tries them again, and reports a failure.
      if (!(error instanceof StoreError)) throw error;
    } finally {
      this.#waiting.length = 0;
      this.#waitingSamples = 0;
      this.#draining = undefined;
      this.#release();
    }
  }

  #release(): void {
    this.#room?.resolve();
    this.#room = undefined;
  }
}
