import { decodeSamples, type Fragment, ruleHostPrefix, seriesKey } from "@mon/store";
import { fieldEnd, hostHash, instanceValueField, tag, varintEnd } from "@mon/store/driver";
import type { Rejection } from "./reason.ts";

/** Samples that had the same series and timestamp, and different values. Only one of them is kept. */
export interface Collision {
  readonly hostId: string;
  /** The series as a selector, or only its name, truncated to 200 characters. */
  readonly series: string;
  /** The two values; absent when both samples were in one request. */
  readonly values?: readonly [number, number];
}

/** Number of remembered samples, which covers about 13 seconds at the maximum rate of comparison. */
const slots = 262_144;
/** Target rate at which fragments are compared. It costs a few milliseconds per second, and the hard limit is twice this rate. */
const bytesPerSecond = 2_000_000;
const seriesLengthMax = 200;

/**
 * Detects samples with the same series and timestamp but different values. Stores silently keep the greater value (R4), so this
 * class remembers a hash of the series and timestamp of recent samples, with their values.
 *
 * Under load it compares only a share of the fragments. The share is chosen by host and timestamp, so colliding fragments are chosen
 * together. The count is then a lower bound, and senders that keep colliding are still noticed.
 */
export class Collisions {
  readonly #monotonicNow: () => number;
  /** For each slot, two hashes of the sample's series and timestamp. */
  readonly #keys = new Int32Array(2 * slots);
  /** For each slot, the first value seen, or NaN once a collision with it has been counted. */
  readonly #values = new Float64Array(slots);
  /** The state of both hashes while a sample is read. */
  readonly #hashes = new Int32Array(2);
  #count = 0;
  #last: { readonly collision: Collision; readonly atMs: number } | undefined;
  #secondStartMs = Number.NEGATIVE_INFINITY;
  #bytesSeen = 0;
  #bytesCompared = 0;
  /** The share of fragments that are compared, from 0 to 1. */
  #share = 1;

  constructor(monotonicNow: () => number) {
    this.#monotonicNow = monotonicNow;
  }

  /** Collisions since the start. */
  get count(): number {
    return this.#count;
  }

  /** The last collision, unless it is older than `ageMsMax`. */
  recent(ageMsMax: number): Collision | undefined {
    const last = this.#last;
    return last !== undefined && this.#monotonicNow() - last.atMs < ageMsMax ? last.collision : undefined;
  }

  /** Counts the samples that were rejected because their report had the series twice. */
  addRejections(rejections: readonly Rejection[]): void {
    for (const { reason, hostId, name } of rejections)
      if (reason === "duplicate_series") this.add({ hostId, series: name });
  }

  /** Compares fragments with earlier ones. A fragment may be given more than once. */
  inspect(fragments: readonly Fragment[]): void {
    this.#adjustShare();
    const threshold = this.#share * 2 ** 32;
    for (const fragment of fragments) {
      this.#bytesSeen += fragment.bytes.length;
      const host = fragment.hostHash ?? hostHash(fragment.hostId);
      if (mixFirst(mixFirst(0, host), fragment.timestampMs | 0) >>> 0 >= threshold) continue;
      // Two brokers may evaluate a rule at the same time while it moves from one to the other.
      if (this.#bytesCompared > 2 * bytesPerSecond || fragment.hostId.startsWith(ruleHostPrefix)) continue;
      this.#bytesCompared += fragment.bytes.length;
      this.#compare(fragment);
    }
  }

  #adjustShare(): void {
    const nowMs = this.#monotonicNow();
    const seconds = (nowMs - this.#secondStartMs) / 1_000;
    if (seconds < 1) return;
    this.#share = Math.min(1, (bytesPerSecond * seconds) / Math.max(this.#bytesSeen, 1));
    this.#secondStartMs = nowMs;
    this.#bytesSeen = this.#bytesCompared = 0;
  }

  #compare({ hostId, timestampMs, bytes }: Fragment): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const hashes = this.#hashes;
    for (let start = 0, end = 0; start < bytes.length; start = end) {
      end = fieldEnd(bytes, start);
      const name = varintEnd(bytes, start + 1);
      const nameEnd = fieldEnd(bytes, name);
      const hasValue = nameEnd < end && bytes[nameEnd] === tag.value;
      const value = hasValue ? view.getFloat64(nameEnd + 1, true) : 0;
      // A NaN, such as a stale marker, always loses against a number.
      if (Number.isNaN(value)) continue;
      const labels = hasValue ? nameEnd + 9 : nameEnd;
      let labelsEnd = labels;
      while (labelsEnd < end && bytes[labelsEnd] === tag.labels) labelsEnd = fieldEnd(bytes, labelsEnd);

      hashes[0] = mixFirst(0, timestampMs | 0);
      hashes[1] = mixSecond(Math.floor(timestampMs / 2 ** 32), timestampMs | 0);
      this.#hash(view, name, nameEnd);
      this.#hash(view, labels, labelsEnd);
      // A series with an `instance` is the same series under every host.
      if (instanceValueField(bytes, start) < 0)
        for (let i = 0; i < hostId.length; i++) this.#mix(hostId.charCodeAt(i));
      const other = this.#remember(value);
      if (other === undefined) continue;
      const series = seriesKey(decodeSamples(bytes.subarray(start, end))[0]!).slice(0, seriesLengthMax);
      this.add({ hostId, series, values: [other, value] });
    }
  }

  /** Remembers the value of the sample that was just hashed. @returns the earlier value that it collides with */
  #remember(value: number): number | undefined {
    const first = this.#hashes[0]!;
    const second = this.#hashes[1]!;
    const slot = first & (slots - 1);
    if (this.#keys[2 * slot] !== first || this.#keys[2 * slot + 1] !== second) {
      this.#keys[2 * slot] = first;
      this.#keys[2 * slot + 1] = second;
      this.#values[slot] = value;
      return undefined;
    }
    const other = this.#values[slot]!;
    if (other === value || Number.isNaN(other)) return undefined;
    this.#values[slot] = Number.NaN;
    return other;
  }

  #hash(view: DataView, start: number, end: number): void {
    let at = start;
    for (; at + 4 <= end; at += 4) this.#mix(view.getInt32(at, true));
    for (; at < end; at++) this.#mix(view.getUint8(at));
  }

  #mix(word: number): void {
    const hashes = this.#hashes;
    hashes[0] = mixFirst(hashes[0]!, word);
    hashes[1] = mixSecond(hashes[1]!, word);
  }

  /** Counts a collision. Protocols also call this for collisions that they detect themselves. */
  add(collision: Collision): void {
    this.#count++;
    this.#last = { collision, atMs: this.#monotonicNow() };
  }
}

function mixFirst(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

function mixSecond(hash: number, word: number): number {
  const product = Math.imul(hash + (word ^ (word >>> 16)), 0x85ebca6b);
  return product ^ (product >>> 13);
}
