import type { TimeRange } from "@mon/store";
import type { Samples, SeriesParts } from "../segments/part-joiner.ts";
import { compareFragments, type FragmentName } from "./fragment-reader.ts";
import type { LruCache } from "./lru-cache.ts";

/** The samples that some fragments have of the wanted series of a host. These fragments are usually those of the open hour. */
export interface DecodedFragments {
  /** Sorted by timestamp and id. */
  readonly names: readonly FragmentName[];
  /** The parts of each wanted series. */
  readonly series: readonly (readonly Samples[])[];
  /** The number of reads that have added parts. */
  readonly reads: number;
}

/** Each read adds parts, which all later ones must join. After this many, the fragments are decoded together again. */
const readsMax = 8;
/** More fragments than this are history that has not been packed yet, which would displace the open hours of many hosts. */
const fragmentsMax = 512;
/** The estimated sizes of the objects around the samples. */
const objectBytes = { entry: 512, name: 80, series: 64, part: 160 } as const;

/**
 * Lets one read reuse the fragments that earlier reads of the same series have decoded, so that it fetches and decodes only the new ones.
 * Fragments never change under their names, and the entry is used only if Redis still lists all that it has in the range (R20).
 */
export class FragmentReuse<Place extends FragmentName> {
  /** The listed fragments that still have to be read. */
  readonly rest: readonly Place[];
  readonly #cache: LruCache<DecodedFragments>;
  readonly #key: string;
  readonly #known: DecodedFragments | undefined;

  /** @param listed - all fragments of the range, sorted by timestamp and id */
  constructor(cache: LruCache<DecodedFragments>, key: string, listed: readonly Place[], range: TimeRange) {
    const known = cache.get(key);
    const rest = known && without(listed, known.names, range);
    const isUsable = rest !== undefined && (rest.length === 0 || known!.reads < readsMax);
    this.rest = isUsable ? rest : listed;
    this.#known = isUsable ? known : undefined;
    this.#cache = cache;
    this.#key = key;
  }

  /**
   * Adds the cached samples to slots that hold those of {@link rest}, and nothing else. They may include samples outside the range.
   *
   * @param isIntact - whether all of the rest has been decoded without damage or conflicts, so that it can be cached too
   */
  complete(slots: readonly SeriesParts[], isIntact: boolean): void {
    const known = this.#known;
    const count = this.rest.length + (known?.names.length ?? 0);
    if (isIntact && this.rest.length > 0 && count <= fragmentsMax) this.#save(slots);
    if (known !== undefined)
      for (const [i, { decoded }] of slots.entries()) decoded.push(...known.series[i]!);
  }

  #save(slots: readonly SeriesParts[]): void {
    const known = this.#known;
    const added = this.rest.map(({ timestampMs, idHigh, idLow }) => ({ timestampMs, idHigh, idLow }));
    const names = [...(known?.names ?? []), ...added].sort(compareFragments);
    const series = copyOf(slots).map((parts, i) => known?.series[i]?.concat(parts) ?? parts);
    let bytes = objectBytes.entry + objectBytes.name * names.length + objectBytes.series * series.length;
    for (const parts of series)
      for (const { values } of parts) bytes += objectBytes.part + 2 * values.byteLength;
    this.#cache.set(this.#key, { names, series, reads: (known?.reads ?? 0) + 1 }, bytes);
  }
}

/** Returns the listed fragments that are not known; undefined if a known one in the range is not listed any more. */
function without<Place extends FragmentName>(
  listed: readonly Place[],
  known: readonly FragmentName[],
  { startMs, endMs }: TimeRange,
): Place[] | undefined {
  const rest: Place[] = [];
  let next = 0;
  for (const name of known) {
    if (name.timestampMs < startMs || name.timestampMs > endMs) continue;
    while (next < listed.length && compareFragments(listed[next]!, name) < 0) rest.push(listed[next++]!);
    if (next === listed.length || compareFragments(listed[next++]!, name) !== 0) return undefined;
  }
  while (next < listed.length) rest.push(listed[next++]!);
  return rest;
}

/** Copies the decoded samples of slots into memory of their own. Parts that share their timestamps still do. */
function copyOf(slots: readonly SeriesParts[]): Samples[][] {
  const copies = new Map<Float64Array, Float64Array>();
  for (const { decoded } of slots)
    for (const { timestampsMs, values } of decoded)
      copies.set(timestampsMs, timestampsMs).set(values, values);
  let length = 0;
  for (const source of copies.keys()) length += source.length;
  const memory = new Float64Array(length);
  for (const source of copies.keys()) {
    length -= source.length;
    memory.set(source, length);
    copies.set(source, memory.subarray(length, length + source.length));
  }
  return slots.map(({ decoded }) =>
    decoded.map(({ kind, timestampsMs, values, flags }) => ({
      kind,
      timestampsMs: copies.get(timestampsMs)!,
      values: copies.get(values)!,
      flags: flags?.slice(),
    })),
  );
}
