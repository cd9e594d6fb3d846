import { isHistogramPart, wholeSeriesKey } from "../sample/histogram-part.ts";
import type { Series } from "../sample/sample.ts";
import { tag } from "../sample/tag.ts";
import { fieldEnd, varintEnd } from "../sample/wire-walk.ts";

/** How many active series a host may have before new ones are refused. The two kinds are counted apart. */
export interface SeriesLimits {
  /** For series of mon's own agents and clients. */
  readonly maxSeriesPerHost: number;
  /** For series with a label `instance`, which all series from Prometheus and OpenTelemetry have. */
  readonly maxSeriesPerSource: number;
}

export const defaultSeriesLimits: SeriesLimits = Object.freeze({
  maxSeriesPerHost: 50_000,
  maxSeriesPerSource: 1_000_000,
});

export function hasInstance({ labels }: Pick<Series, "labels">): boolean {
  return labels.some(({ name }) => name === "instance");
}

/** The encoded name field of the label `instance`. */
const instanceField = Uint8Array.of(tag.labelName, 8, ...new TextEncoder().encode("instance"));

/** Whether the first sample of a fragment has a label `instance`. O(its labels); any bytes may be given. */
export function beginsWithInstance(bytes: Uint8Array): boolean {
  return instanceValueField(bytes, 0) >= 0;
}

/** Returns the offset of the value field of `instance` in the sample at `start`; −1 if it has no such label. O(its labels). */
export function instanceValueField(bytes: Uint8Array, start: number): number {
  const end = fieldEnd(bytes, start);
  let at = fieldEnd(bytes, varintEnd(bytes, start + 1));
  if (at < end && bytes[at] === tag.value) at += 9;
  return instanceValueFieldIn(bytes, at, end);
}

/** Like {@link instanceValueField}, given the range of the fields that follow the sample's value. */
export function instanceValueFieldIn(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at < end && bytes[at] === tag.labels; at = fieldEnd(bytes, at)) {
    const name = varintEnd(bytes, at + 1);
    let same = 0;
    while (same < instanceField.length && bytes[name + same] === instanceField[same]) same++;
    if (same === instanceField.length) return name + same;
  }
  return -1;
}

/** How many series a host has. */
export interface SeriesCounts {
  readonly size: number;
  /** Those of them with a label `instance`. */
  readonly withInstance: number;
}

/** A host may have this many times its limit when the series that have ended are included. This bounds its memory. */
const totalFactor = 10;

const noSeries: SeriesCounts = { size: 0, withInstance: 0 };

/** The room that a host has left for new series of each kind. */
export class SeriesRoom {
  #own: number;
  #withInstance: number;
  readonly #excess: number;

  /** @param ended - those of the host's series that have ended */
  constructor(all: SeriesCounts, limits: SeriesLimits, ended: SeriesCounts = noSeries) {
    const { maxSeriesPerHost, maxSeriesPerSource } = limits;
    const own = all.size - all.withInstance;
    const ownLeft = maxSeriesPerHost - (own - (ended.size - ended.withInstance));
    const withInstanceLeft = maxSeriesPerSource - (all.withInstance - ended.withInstance);
    this.#own = Math.min(ownLeft, totalFactor * maxSeriesPerHost - own);
    this.#withInstance = Math.min(withInstanceLeft, totalFactor * maxSeriesPerSource - all.withInstance);
    this.#excess = Math.max(0, -ownLeft) + Math.max(0, -withInstanceLeft);
  }

  /** The number of new series that certainly fit, with or without a label `instance`. */
  get least(): number {
    return Math.min(this.#own, this.#withInstance);
  }

  /** Active series that the host has beyond its limits. */
  get excess(): number {
    return this.#excess;
  }

  /** Reserves room for all of some new series, or for none. @returns whether there was room */
  take(hasInstance: boolean, count = 1): boolean {
    if ((hasInstance ? this.#withInstance : this.#own) < count) return false;
    if (hasInstance) this.#withInstance -= count;
    else this.#own -= count;
    return true;
  }
}

/**
 * Reserves room for the new series of a fragment. If the new parts of a histogram do not all fit, its known parts are refused too.
 *
 * @param newPlaces - the ascending indexes of the samples whose series are new
 * @returns the ascending indexes of the samples that are refused
 */
export function refusedSamplesOf(
  room: SeriesRoom,
  samples: readonly Series[],
  newPlaces: readonly number[],
): number[] {
  if (!newPlaces.some((place) => isHistogramPart(samples[place]!)))
    return newPlaces.filter((place) => !room.take(hasInstance(samples[place]!)));
  const keys = samples.map((sample, place) => (isHistogramPart(sample) ? wholeSeriesKey(sample) : place));
  const refused = new Set<string | number>();
  for (const [key, places] of Map.groupBy(newPlaces, (place) => keys[place]!))
    if (!room.take(hasInstance(samples[places[0]!]!), places.length)) refused.add(key);
  return [...keys.keys()].filter((place) => refused.has(keys[place]!));
}

/** Why samples are refused, as text. */
export function limitReason({ maxSeriesPerHost, maxSeriesPerSource }: SeriesLimits): string {
  return `the host has reached its limit of ${maxSeriesPerHost} series, or of ${maxSeriesPerSource} with a label instance, or ${totalFactor} times as many including those that have ended`;
}
