import { decodeSamples, type Fragment, type Sample, seriesKey } from "@mon/store";
import {
  hashedSamplesOf,
  hostHash,
  instanceCounterWord,
  isHistogramPart,
  isListed,
  isUnlistedHost,
  longHashWords,
  mixFirst,
  mixSecond,
  shownSeries,
  sizeOfSamples,
} from "@mon/store/internal";
import { AlternatingCounters } from "./alternating-counters.ts";
import type { Rejection } from "./reason.ts";

/** Samples of different senders in one series. Of those that have the same timestamp, only one is kept. */
export interface Collision {
  readonly hostId: string;
  /** The series as a selector, or only its name, truncated to 200 characters. */
  readonly series: string;
  /** The two values; absent when both samples were in one request, or are histograms. */
  readonly values?: readonly [number, number];
  readonly isHistogram?: boolean;
  /** Set if the timestamps may differ: how the series was written, and what separates its writers. */
  readonly explanation?: { readonly how: string; readonly remedy: string };
}

interface Noticed {
  readonly collision: Collision;
  readonly atMs: number;
}

const alternation: NonNullable<Collision["explanation"]> = {
  how: "as a counter that keeps falling and returning to its earlier value",
  remedy:
    "if several senders write it, give each a label of its own; in OpenTelemetry, set service.instance.id",
};

/** Number of remembered samples, which covers about 13 seconds at the maximum rate of comparison. */
const slots = 262_144;
/** Target rate at which fragments are compared. It costs a few percent of a core, and the hard limit is twice this rate. */
const bytesPerSecond = 2_000_000;
const seriesLengthMax = 200;
/** How long a collision whose cause is known is reported in preference to later ones. */
const explainedMs = 120_000;
/** The number of hosts whose shared series are remembered, and for how long. */
const shared = { hostsMax: 64, ageMsMax: 600_000 } as const;

/** Two views for converting bits to a double. */
const double = new Float64Array(1);
const bits = new Int32Array(double.buffer);

/**
 * Detects samples with the same series and timestamp but different values. Stores silently keep the greater value (R4), so this
 * class remembers a hash of the series and timestamp of recent samples, with their values. It also detects counters to which senders write in turn.
 *
 * Under load it compares only a share of the fragments. The share is chosen by host and timestamp, so colliding fragments are chosen
 * together. The count is then a lower bound, and senders that keep colliding are still noticed.
 */
export class Collisions {
  readonly #monotonicNow: () => number;
  readonly #isShared: (hostId: string) => boolean;
  /** A slot has 16 bytes, so that a lookup touches one cache line. It starts with two hashes of the sample's series and timestamp. */
  readonly #keys = new Int32Array(4 * slots);
  /** The second half of a slot has the first value seen, or NaN once a collision with it has been counted. */
  readonly #values = new Float64Array(this.#keys.buffer);
  readonly #counters = new AlternatingCounters();
  #count = 0;
  #last: Noticed | undefined;
  /** The latest series of each host that several senders write in turn. */
  readonly #shared = new Map<string, Noticed>();
  #secondStartMs = Number.NEGATIVE_INFINITY;
  #bytesSeen = 0;
  #bytesCompared = 0;
  /** The share of fragments that are compared, from 0 to 1. */
  #share = 1;

  /** @param isShared - whether several agents write a host's samples on purpose, as those of a scrape group do in a hand-over */
  constructor(monotonicNow: () => number, isShared: (hostId: string) => boolean = () => false) {
    this.#isShared = isShared;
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

  /** One series of each host that several senders have lately written in turn. */
  get sharedSeries(): Collision[] {
    this.#forgetShared();
    return Array.from(this.#shared.values(), ({ collision }) => collision);
  }

  #forgetShared(): void {
    const nowMs = this.#monotonicNow();
    for (const [hostId, { atMs }] of this.#shared)
      if (nowMs - atMs >= shared.ageMsMax) this.#shared.delete(hostId);
  }

  /** Counts the samples that were rejected because their report had the series twice. */
  addRejections(rejections: readonly Rejection[]): void {
    for (const { reason, hostId, name } of rejections)
      if (reason === "duplicate_series") this.add({ hostId, series: name });
  }

  /** Forgets the values that were seen, because they may have been deleted. Other ones are then corrections. */
  forgetValues(): void {
    this.#keys.fill(0);
  }

  /** Compares fragments with earlier ones. A fragment may be given more than once. */
  inspect(fragments: readonly Fragment[]): void {
    this.#inspect(fragments, true);
  }

  /** Looks for alternating counters in the copies from other brokers. Those brokers compare the samples of one timestamp themselves. */
  inspectCopies(fragments: readonly Fragment[]): void {
    this.#inspect(fragments, false);
  }

  #inspect(fragments: readonly Fragment[], comparesValues: boolean): void {
    this.#adjustShare();
    const threshold = this.#share * 2 ** 32;
    for (const fragment of fragments) {
      this.#bytesSeen += sizeOfSamples(fragment);
      const host = fragment.hostHash ?? hostHash(fragment.hostId);
      if (mixFirst(mixFirst(0, host), fragment.timestampMs | 0) >>> 0 >= threshold) continue;
      // Two brokers may evaluate a rule at the same time while it moves from one to the other.
      if (this.#bytesCompared > 2 * bytesPerSecond || isUnlistedHost(fragment.hostId)) continue;
      if (this.#isShared(fragment.hostId)) continue;
      this.#bytesCompared += sizeOfSamples(fragment);
      this.#compare(fragment, comparesValues);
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

  #compare(fragment: Fragment, comparesValues: boolean): void {
    const { hostId, timestampMs } = fragment;
    const { count, hashes, words } = hashedSamplesOf(fragment);
    const timeFirst = mixFirst(0, timestampMs | 0);
    const timeSecond = mixSecond(Math.floor(timestampMs / 2 ** 32), timestampMs | 0);
    let hostFirst = timeFirst;
    let hostSecond = timeSecond;
    for (let i = 0; i < hostId.length; i++) {
      hostFirst = mixFirst(hostFirst, hostId.charCodeAt(i));
      hostSecond = mixSecond(hostSecond, hostId.charCodeAt(i));
    }
    let samples: readonly Sample[] | undefined;
    for (let place = 0, at = 0; place < count; place++, at += longHashWords) {
      bits[0] = words[2 * place]!;
      bits[1] = words[2 * place + 1]!;
      const value = double[0]!;
      // A NaN, such as a stale marker, always loses against a number.
      if (Number.isNaN(value)) continue;
      // A series with an `instance` is the same series under every host.
      const hasInstance = (hashes[at + 2]! & 1) === 1;
      const first = mixFirst(hasInstance ? timeFirst : hostFirst, hashes[at]!);
      const second = mixSecond(hasInstance ? timeSecond : hostSecond, hashes[at + 1]!);
      const other = comparesValues ? this.#remember(first, second, value) : undefined;
      const alternates =
        hashes[at + 2] === instanceCounterWord &&
        this.#counters.add(hashes[at]!, hashes[at + 1]!, timestampMs, value, this.#secondStartMs);
      if (other === undefined && !alternates) continue;
      samples ??= decodeSamples(fragment.bytes);
      const sample = samples[place]!;
      if (!isListed(sample)) continue;
      const series = seriesKey(shownSeries(sample)).slice(0, seriesLengthMax);
      if (other === undefined) this.add({ hostId, series, explanation: alternation });
      else if (isHistogramPart(sample)) this.add({ hostId, series, isHistogram: true });
      else this.add({ hostId, series, values: [other, value] });
    }
  }

  /** Remembers the value of a sample by the hashes of its series and timestamp. @returns the earlier value that it collides with */
  #remember(first: number, second: number, value: number): number | undefined {
    const slot = first & (slots - 1);
    if (this.#keys[4 * slot] !== first || this.#keys[4 * slot + 1] !== second) {
      this.#keys[4 * slot] = first;
      this.#keys[4 * slot + 1] = second;
      this.#values[2 * slot + 1] = value;
      return undefined;
    }
    const other = this.#values[2 * slot + 1]!;
    if (other === value || Number.isNaN(other)) return undefined;
    this.#values[2 * slot + 1] = Number.NaN;
    return other;
  }

  /** Counts a collision. Protocols also call this for collisions that they detect themselves. */
  add(collision: Collision): void {
    this.#count++;
    const noticed = { collision, atMs: this.#monotonicNow() };
    if (replaces(noticed, this.#last)) this.#last = noticed;
    if (collision.explanation === undefined) return;
    const known = this.#shared.get(collision.hostId);
    if (known === undefined) this.#forgetShared();
    if (known === undefined ? this.#shared.size < shared.hostsMax : replaces(noticed, known))
      this.#shared.set(collision.hostId, noticed);
  }
}

/** A protocol knows the cause of a collision, and the store then detects the same one without it. */
function replaces(later: Noticed, earlier: Noticed | undefined): boolean {
  const isExplained = ({ collision }: Noticed): boolean =>
    (collision.explanation ?? alternation) !== alternation;
  return (
    earlier === undefined ||
    isExplained(later) ||
    !isExplained(earlier) ||
    later.atMs - earlier.atMs >= explainedMs
  );
}
