import { blockMs, compileMatchers, type Partition, type SeriesSelector, type TimeRange } from "@mon/store";
import { hostHash } from "@mon/store/internal";

/** The filter has 2²³ bits, which is 1 MiB. After 100,000 partitions were added, about 1 % of the others are false positives. */
const bitsLog2 = 23;
/** With chunks of more hosts, the filter no longer tells hosts apart. */
const hostsMax = 100_000;

/**
 * A Bloom filter, with one hash, of the partitions that may have chunks in LevelDB. While a broker copies data, LevelDB has the chunks
 * that it has just received, and nearly all other partitions are only in segments. The filter saves an iterator for each of those.
 */
export class ChunkFilter {
  /** Whether any partition may have chunks. This is true until LevelDB has been found to have none. */
  #hasAll = true;
  #bits: Uint8Array | undefined;
  /** The range from the first to the last added block of each host, and the value of {@link additions} after the last. */
  readonly #ranges = new Map<string, TimeRange & { readonly addition: number }>();
  #additions = 0;

  /** The number of calls of {@link add} so far. */
  get additions(): number {
    return this.#additions;
  }

  /** Returns the sorted ids of a selector's hosts that may have chunks in its range, or undefined if any host may. */
  hostsOf({ hostIds, matchers = [], range }: SeriesSelector): string[] | undefined {
    if (this.#hasAll || this.#ranges.size > hostsMax) return undefined;
    const { matchesHost } = compileMatchers(matchers.filter(({ label }) => label === "__host__"));
    const found = [...new Set(hostIds ?? this.#ranges.keys())].filter((hostId) => {
      const added = this.#ranges.get(hostId);
      if (added === undefined || !matchesHost(hostId)) return false;
      return range === undefined || (added.startMs <= range.endMs && added.endMs >= range.startMs);
    });
    return found.sort();
  }

  mayHave(partition: Partition): boolean {
    const bit = bitOf(partition);
    return this.#hasAll || ((this.#bits?.[bit >>> 3] ?? 0) & (1 << (bit & 7))) !== 0;
  }

  /** Call this before a chunk of the partition is written, and again before that write is acknowledged. */
  add(partition: Partition): void {
    const bit = bitOf(partition);
    this.#bits ??= new Uint8Array(2 ** bitsLog2 / 8);
    this.#bits[bit >>> 3]! |= 1 << (bit & 7);
    if (this.#ranges.size > hostsMax) return;
    const { hostId, blockStartMs } = partition;
    const { startMs = blockStartMs, endMs = blockStartMs } = this.#ranges.get(hostId) ?? {};
    this.#ranges.set(hostId, {
      startMs: Math.min(startMs, blockStartMs),
      endMs: Math.max(endMs, blockStartMs + blockMs - 1),
      addition: ++this.#additions,
    });
  }

  /**
   * Forgets the hosts that were not added again during a conversion of all chunks. Queries read the hosts of the filter one by one, so
   * a long copy would otherwise make them ever slower.
   *
   * @param additions - the value of {@link additions} before the conversion began
   */
  forgetConverted(additions: number): void {
    if (this.#ranges.size > hostsMax) return;
    for (const [hostId, { addition }] of this.#ranges) if (addition <= additions) this.#ranges.delete(hostId);
  }

  /** Call this when LevelDB has no chunks, and none is being written. */
  clear(): void {
    this.#hasAll = false;
    this.#bits = undefined;
    this.#ranges.clear();
  }
}

function bitOf({ hostId, blockStartMs }: Partition): number {
  const hash = hostHash(hostId) + Math.imul(Math.floor(blockStartMs / blockMs), 0x85ebca6b);
  return Math.imul(hash ^ (hash >>> 15), 0x9e3779b1) >>> (32 - bitsLog2);
}
