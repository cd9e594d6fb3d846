import { setImmediate as nextTurn } from "node:timers/promises";
import { type RingState, ringOf } from "@mon/cluster";
import { type Partition, StoreError } from "@mon/store";

/** The store whose data would be copied. */
interface SampledStore {
  partitions(): AsyncIterable<Partition>;
  pieces(partition: Partition): AsyncIterable<{ readonly bytes: Uint8Array }>;
}

export interface CopySizeDeps {
  readonly nodeId: string;
  readonly store: SampledStore;
  /** Returns undefined for a standalone broker, which has all data. */
  readonly ring: () => RingState | undefined;
  readonly random: () => number;
  readonly monotonicNow: () => number;
}

/** The sample ends at this many partitions. It ends earlier at this many bytes, once it has the minimum. */
const sampleLimits = { partitionsMin: 32, partitionsMax: 1_000, bytes: 16 * 2 ** 20 } as const;
const cacheMs = 300_000;
const keySpace = 2 ** 32;

/**
 * Estimates the bytes that one copy of all data takes in a hand-over. The size on disk is no measure of that, because a partition travels
 * with its own series list, which a segment stores once for all. So it encodes a random sample of this broker's partitions as a hand-over does.
 */
export class CopySize {
  readonly #deps: CopySizeDeps;
  #last:
    | {
        readonly atMs: number;
        readonly epoch: number | undefined;
        readonly bytes: Promise<number | undefined>;
      }
    | undefined;

  constructor(deps: CopySizeDeps) {
    this.#deps = deps;
  }

  /** Returns undefined when this broker has no share of the ring. Callers share one estimate for five minutes, or until the ring changes. */
  estimate(): Promise<number | undefined> {
    const ring = this.#deps.ring();
    const atMs = this.#deps.monotonicNow();
    if (this.#last === undefined || this.#last.epoch !== ring?.epoch || atMs - this.#last.atMs > cacheMs) {
      const bytes = this.#estimate(ring);
      this.#last = { atMs, epoch: ring?.epoch, bytes };
      // The caller gets the error, and the next call tries again.
      bytes.catch(() => {
        this.#last = undefined;
      });
    }
    return this.#last.bytes;
  }

  async #estimate(ring: RingState | undefined): Promise<number | undefined> {
    const share = ring === undefined ? 1 : heldShare(ring, this.#deps.nodeId);
    if (share === 0) return undefined;
    const { sample, total } = await this.#sample();
    let bytes = 0;
    let read = 0;
    for (const partition of sample) {
      if (read >= sampleLimits.partitionsMin && bytes >= sampleLimits.bytes) break;
      bytes += await this.#bytesOf(partition);
      read++;
      await nextTurn();
    }
    return read === 0 ? 0 : Math.round((bytes / read) * (total / share));
  }

  /** Draws partitions uniformly and in random order: an inside-out Fisher-Yates shuffle that keeps only its first places. */
  async #sample(): Promise<{ sample: Partition[]; total: number }> {
    const sample: Partition[] = [];
    let total = 0;
    for await (const partition of this.#deps.store.partitions()) {
      const place = Math.floor(this.#deps.random() * ++total);
      if (total <= sampleLimits.partitionsMax) sample.push(sample[place] ?? partition);
      if (place < sampleLimits.partitionsMax) sample[place] = partition;
      if (total % 10_000 === 0) await nextTurn();
    }
    return { sample, total };
  }

  async #bytesOf(partition: Partition): Promise<number> {
    let bytes = 0;
    try {
      for await (const piece of this.#deps.store.pieces(partition)) bytes += piece.bytes.length;
    } catch (error) {
      // A hand-over also copies only what is readable.
      if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
    }
    return bytes;
  }
}

/** Returns the share of all keys of which a member has a copy. */
function heldShare(ring: RingState, nodeId: string): number {
  if (ring.members.length === 0) return 0;
  const held = ringOf(ring)
    .arcs()
    .filter(({ owners }) => owners.includes(nodeId));
  return held.reduce((sum, { start, end }) => sum + (end - start + 1) / keySpace, 0);
}
