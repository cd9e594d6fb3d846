import { ByteWriter, type Hash64 } from "@mon/store/internal";
import { hashOfPart, type SampleSum } from "../checksums/sample-sum.ts";
import type { HostRecord } from "./format.ts";
import type { TimeSet } from "./page.ts";
import { SharedTimelines } from "./summary-writer.ts";

/**
 * The maximum number of shared time sets in a partition. Further sets are stored in their pages, so a query for one series need
 * not read them.
 */
const sharedSetsMax = 64;

/** The offsets of a partition's fields. `lastSet` is the position of its last set among the fields of all sets. */
const partition = { sets: 0, lastSet: 1, sumLow: 2, sumHigh: 3 } as const;
/** The offsets of a set's fields. `start` and `end` locate its encoded form. */
const set = { previous: 0, hash: 1, start: 2, end: 3 } as const;

/** What a segment that is being written has of each host: its time sets, checksums and time range. It keeps no object for a host. */
export class WrittenHosts {
  /** The number of partitions so far. */
  partitions = 0;
  readonly #keys: readonly string[];
  readonly #hours: number;
  readonly #hostOfTarget: Int32Array;
  /** The two halves of the hash of each target's key. */
  readonly #targetHashes: Int32Array;
  readonly #firstTargets: number[] = [];
  /** For each host and hour of the window, the position of the partition's fields plus 1, or 0. */
  readonly #partitionAt: Int32Array;
  readonly #partitions: number[] = [];
  readonly #sets: number[] = [];
  readonly #encoded = new ByteWriter();
  /** The first and the last timestamp of each host. */
  readonly #minMs: Float64Array;
  readonly #maxMs: Float64Array;
  readonly #timelines = new Map<number, SharedTimelines>();
  #timestampsMs = new Float64Array(0);

  /** @param targetKeys - ascending */
  constructor(targetKeys: readonly string[], hours: number) {
    this.#keys = targetKeys;
    this.#hours = hours;
    this.#hostOfTarget = new Int32Array(targetKeys.length);
    this.#targetHashes = new Int32Array(2 * targetKeys.length);
    let hostId: string | undefined;
    for (const [target, key] of targetKeys.entries()) {
      if (hostIdOf(key) !== hostId) this.#firstTargets.push(target);
      hostId = hostIdOf(key);
      this.#hostOfTarget[target] = this.#firstTargets.length - 1;
      const { low, high } = hashOfPart({ key });
      this.#targetHashes[2 * target] = low;
      this.#targetHashes[2 * target + 1] = high;
    }
    this.#partitionAt = new Int32Array(this.size * hours);
    this.#minMs = new Float64Array(this.size).fill(Number.POSITIVE_INFINITY);
    this.#maxMs = new Float64Array(this.size).fill(Number.NEGATIVE_INFINITY);
  }

  get size(): number {
    return this.#firstTargets.length;
  }

  hostOf(target: number): number {
    return this.#hostOfTarget[target]!;
  }

  /** Returns what `hashOfPart` gives for a target. */
  hashOf(target: number): Hash64 {
    return { low: this.#targetHashes[2 * target]!, high: this.#targetHashes[2 * target + 1]! };
  }

  timelinesOf(host: number): SharedTimelines {
    const timelines = this.#timelines.get(host) ?? new SharedTimelines();
    this.#timelines.set(host, timelines);
    return timelines;
  }

  /** @returns the number of the shared set with these timestamps, from 1; 0 when the partition has no room for another */
  share(host: number, hour: number, times: TimeSet): number {
    const partitions = this.#partitions;
    const sets = this.#sets;
    const encoded = this.#encoded;
    const own = this.#partitionOf(host, hour);
    const start = encoded.length;
    times.write(encoded);
    const end = encoded.length;
    let hash = 0;
    for (let i = start; i < end; i++) hash = (Math.imul(hash, 31) + encoded.bytes[i]!) | 0;
    const count = partitions[own + partition.sets]!;
    for (let number = count, at = partitions[own + partition.lastSet]!; number > 0; number--) {
      if (sets[at + set.hash] === hash && this.#isSame(at, start, end)) {
        encoded.length = start;
        return number;
      }
      at = sets[at + set.previous]!;
    }
    this.#widen(host, times);
    if (count === sharedSetsMax) {
      encoded.length = start;
      return 0;
    }
    const previous = partitions[own + partition.lastSet]!;
    partitions[own + partition.lastSet] = sets.length;
    sets.push(previous, hash, start, end);
    return ++partitions[own + partition.sets]!;
  }

  /** Adds to the checksum of a partition that has a time set. */
  addSum(host: number, hour: number, { low, high }: SampleSum): void {
    const partitions = this.#partitions;
    const own = this.#partitionOf(host, hour);
    partitions[own + partition.sumLow] = (partitions[own + partition.sumLow]! + low) | 0;
    partitions[own + partition.sumHigh] = (partitions[own + partition.sumHigh]! + high) | 0;
  }

  /**
   * Writes the time sets of a host, and appends the halves of its checksums to a list.
   *
   * @returns undefined if it has no samples
   */
  write(host: number, out: ByteWriter, sums: number[]): HostRecord | undefined {
    const start = out.length;
    let mask = 0;
    for (let hour = 0; hour < this.#hours; hour++) {
      const own = this.#partitionAt[host * this.#hours + hour]! - 1;
      if (own < 0) continue;
      mask |= 1 << hour;
      out.varint(this.#partitions[own + partition.sets]!);
      this.#writeSets(
        out,
        this.#partitions[own + partition.lastSet]!,
        this.#partitions[own + partition.sets]!,
      );
      sums.push(this.#partitions[own + partition.sumLow]!, this.#partitions[own + partition.sumHigh]!);
    }
    if (mask === 0) return undefined;
    this.#timelines.get(host)?.write(out);
    const hostId = hostIdOf(this.#keys[this.#firstTargets[host]!]!);
    return [hostId, mask, this.#minMs[host]!, this.#maxMs[host]!, out.length - start];
  }

  #writeSets(out: ByteWriter, last: number, count: number): void {
    if (count > 1) this.#writeSets(out, this.#sets[last + set.previous]!, count - 1);
    out.put(this.#encoded.bytes.subarray(this.#sets[last + set.start], this.#sets[last + set.end]));
  }

  #partitionOf(host: number, hour: number): number {
    const index = host * this.#hours + hour;
    if (this.#partitionAt[index] === 0) {
      this.#partitionAt[index] = this.#partitions.length + 1;
      this.#partitions.push(0, 0, 0, 0);
      this.partitions++;
    }
    return this.#partitionAt[index]! - 1;
  }

  #isSame(at: number, start: number, end: number): boolean {
    const { bytes } = this.#encoded;
    const from = this.#sets[at + set.start]!;
    if (this.#sets[at + set.end]! - from !== end - start) return false;
    for (let i = 0; i < end - start; i++) if (bytes[from + i] !== bytes[start + i]) return false;
    return true;
  }

  #widen(host: number, times: TimeSet): void {
    if (this.#timestampsMs.length < times.count) this.#timestampsMs = new Float64Array(2 * times.count);
    times.decodeInto(this.#timestampsMs, 0);
    this.#minMs[host] = Math.min(this.#minMs[host]!, this.#timestampsMs[0]!);
    this.#maxMs[host] = Math.max(this.#maxMs[host]!, this.#timestampsMs[times.count - 1]!);
  }
}

/** A key starts with `["` and the host id, which has no character that JSON escapes. */
function hostIdOf(targetKey: string): string {
  return targetKey.slice(2, targetKey.indexOf('"', 2));
}
