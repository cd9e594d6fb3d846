import { setImmediate as nextTurn } from "node:timers/promises";
import { type RingState, ringOf } from "@mon/cluster";
import { type HostEntry, type HostsRequest, type Partition, StoreError } from "@mon/store";

/** The store whose data would be copied. */
interface SampledStore {
  hosts(request: HostsRequest): Promise<readonly Pick<HostEntry, "hostId" | "series">[]>;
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

/** The sample ends at this many partitions. It ends earlier at this many bytes or after this time, once it has the minimum. */
const sampleLimits = { partitionsMin: 32, partitionsMax: 1_000, bytes: 16 * 2 ** 20, ms: 500 } as const;
const hostsPerPage = 10_000;
const cacheMs = 300_000;
const keySpace = 2 ** 32;

/**
 * Estimates the bytes that one copy of all data takes in a hand-over. The size on disk is no measure of that, because a partition travels
 * with its own series list, which a segment stores once for all. So it encodes a random sample of this broker's partitions as a hand-over does.
 * Hosts differ in size by orders of magnitude, so each partition is weighted by the number of its host's series.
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
    const { monotonicNow } = this.#deps;
    const weightOf = await this.#weights();
    const { sample, totalWeight } = await this.#sample(weightOf);
    const endMs = monotonicNow() + sampleLimits.ms;
    let bytes = 0;
    let weight = 0;
    for (const [read, partition] of sample.entries()) {
      if (read >= sampleLimits.partitionsMin && (bytes >= sampleLimits.bytes || monotonicNow() >= endMs))
        break;
      bytes += await this.#bytesOf(partition);
      weight += weightOf(partition);
      await nextTurn();
    }
    return weight === 0 ? 0 : Math.round((bytes / weight) * (totalWeight / share));
  }

  async #weights(): Promise<(partition: Partition) => number> {
    const series = new Map<string, number>();
    for (let cursor = {}; ; await nextTurn()) {
      const page = await this.#deps.store.hosts({ ...cursor, limit: hostsPerPage });
      for (const host of page) series.set(host.hostId, host.series);
      if (page.length < hostsPerPage) return ({ hostId }) => series.get(hostId) || 1;
      cursor = { after: page.at(-1)!.hostId };
    }
  }

  /** Draws partitions uniformly and in random order: an inside-out Fisher-Yates shuffle that keeps only its first places. */
  async #sample(
    weightOf: (partition: Partition) => number,
  ): Promise<{ sample: Partition[]; totalWeight: number }> {
    const sample: Partition[] = [];
    let total = 0;
    let totalWeight = 0;
    for await (const partition of this.#deps.store.partitions()) {
      totalWeight += weightOf(partition);
      const place = Math.floor(this.#deps.random() * ++total);
      if (total <= sampleLimits.partitionsMax) sample.push(sample[place] ?? partition);
      if (place < sampleLimits.partitionsMax) sample[place] = partition;
      if (total % 10_000 === 0) await nextTurn();
    }
    return { sample, totalWeight };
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
