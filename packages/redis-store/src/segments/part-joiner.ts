import type { Kind, SeriesColumn } from "@mon/store";
import { decodeColumn, mergeColumns, Slabs } from "@mon/store/internal";
import { decodeTimeSet, type Page } from "./sections.ts";

/** Decoded samples of one series, at least one. Series may share their timestamps. */
export interface Samples {
  readonly kind: Kind;
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  /** Undefined if all are 0. */
  readonly flags: Uint32Array | undefined;
}

/** The encoded pages and decoded samples that have been found for one series. */
export interface SeriesParts {
  readonly pages: Page[];
  readonly decoded: Samples[];
}

export interface JoinedSamples extends Samples {
  /** The number of timestamps at which the parts had different values. */
  readonly conflicts: number;
}

/** The joined timestamps of some parts. */
interface JoinedTimestamps {
  readonly sources: readonly object[];
  /** Undefined if the parts have to be folded. */
  readonly timestampsMs: Float64Array | undefined;
  /** If the parts are interleaved, the ranges of their concatenation in order of time. */
  readonly order: readonly IndexRange[] | undefined;
}

interface IndexRange {
  from: number;
  readonly to: number;
}

/** The most combinations of time sets that are remembered. */
const recentMax = 8;
/** More ascending sequences than this are folded, because each step of their merge scans all of them. */
const sequencesMax = 16;

/** Joins the parts of a series, and folds them where they overlap (R4). Series with the same time sets share their timestamps. */
export class PartJoiner {
  readonly #recent: JoinedTimestamps[] = [];
  readonly #allocate = new Slabs().allocate;

  /**
   * @param parts - at least one; they may be reordered
   * @throws {StoreError} STORE_CHUNK_INVALID
   */
  join(parts: SeriesParts): JoinedSamples {
    const { pages, decoded } = parts;
    if (decoded.length > 1) decoded.sort((a, b) => a.timestampsMs[0]! - b.timestampsMs[0]!);
    if (pages.length === 0 && decoded.length === 1) {
      const { kind, timestampsMs, values, flags } = decoded[0]!;
      return { kind, timestampsMs, values, flags, conflicts: 0 };
    }
    const { timestampsMs, order } = this.#timestampsOf(parts);
    if (timestampsMs === undefined) return fold([...pages.map(decodePage), ...decoded]);
    const values = this.#allocate(timestampsMs.length);
    let flags: Uint32Array | undefined;
    let { kind } = pages[0] ?? decoded[0]!;
    let at = 0;
    for (const page of pages) {
      const own = decodeColumn(page.memory, page.start, page.end, page.times.count, values, at);
      if (own !== undefined) flags = withFlags(flags ?? new Uint32Array(values.length), own, at);
      if (page.kind < kind) kind = page.kind;
      at += page.times.count;
    }
    for (const part of decoded) {
      values.set(part.values, at);
      if (part.flags !== undefined)
        flags = withFlags(flags ?? new Uint32Array(values.length), part.flags, at);
      if (part.kind < kind) kind = part.kind;
      at += part.values.length;
    }
    if (order === undefined) return { kind, timestampsMs, values, flags, conflicts: 0 };
    const sortedFlags = flags && reorder(flags, order, new Uint32Array(at));
    return {
      kind,
      timestampsMs,
      values: reorder(values, order, this.#allocate(at)),
      flags: sortedFlags,
      conflicts: 0,
    };
  }

  #timestampsOf(parts: SeriesParts): JoinedTimestamps {
    for (const known of this.#recent) if (haveSources(parts, known.sources)) return known;
    const { pages, decoded } = parts;
    let length = 0;
    for (const { times } of pages) length += times.count;
    for (const { values } of decoded) length += values.length;
    const all = this.#allocate(length);
    const sources: object[] = [];
    let isAscending = true;
    let at = 0;
    for (const { times } of pages) {
      decodeTimeSet(times, all, at);
      isAscending &&= at === 0 || all[at - 1]! < all[at]!;
      at += times.count;
      sources.push(times);
    }
    for (const { timestampsMs } of decoded) {
      all.set(timestampsMs, at);
      isAscending &&= at === 0 || all[at - 1]! < all[at]!;
      at += timestampsMs.length;
      sources.push(timestampsMs);
    }
    if (this.#recent.length === recentMax) this.#recent.pop();
    // The newest fragment of a series list stays unpacked, so it often lies within the time range of a segment.
    const order = isAscending ? undefined : mergeOrder(all);
    const timestampsMs = isAscending ? all : order && reorder(all, order, this.#allocate(length));
    this.#recent.unshift({ sources, timestampsMs, order });
    return this.#recent[0]!;
  }
}

/** Merges the ascending sequences among timestamps. Returns undefined if there are too many, or if a timestamp occurs twice. */
function mergeOrder(all: Float64Array): IndexRange[] | undefined {
  const sequences: IndexRange[] = [];
  for (let from = 0, to = 1; from < all.length; from = to++) {
    while (to < all.length && all[to - 1]! < all[to]!) to++;
    if (sequences.push({ from, to }) > sequencesMax) return undefined;
  }
  const order: IndexRange[] = [];
  while (sequences.length > 1) {
    const first = sequences.sort((a, b) => all[a.from]! - all[b.from]!)[0]!;
    const nextMs = all[sequences[1]!.from]!;
    const { from } = first;
    while (first.from < first.to && all[first.from]! < nextMs) first.from++;
    if (first.from === from) return undefined;
    order.push({ from, to: first.from });
    if (first.from === first.to) sequences.shift();
  }
  return [...order, ...sequences];
}

function reorder<Numbers extends Float64Array | Uint32Array>(
  source: Numbers,
  order: readonly IndexRange[],
  target: Numbers,
): Numbers {
  let at = 0;
  for (const { from, to } of order) {
    target.set(source.subarray(from, to), at);
    at += to - from;
  }
  return target;
}

function haveSources({ pages, decoded }: SeriesParts, sources: readonly object[]): boolean {
  if (pages.length + decoded.length !== sources.length) return false;
  let i = 0;
  for (const { times } of pages) if (times !== sources[i++]) return false;
  for (const { timestampsMs } of decoded) if (timestampsMs !== sources[i++]) return false;
  return true;
}

function withFlags(all: Uint32Array, own: Uint32Array, at: number): Uint32Array {
  all.set(own, at);
  return all;
}

/** @throws {StoreError} STORE_CHUNK_INVALID */
export function decodePage({ memory, start, end, times, kind }: Page): Samples {
  const timestampsMs = new Float64Array(times.count);
  const values = new Float64Array(times.count);
  decodeTimeSet(times, timestampsMs, 0);
  return { kind, timestampsMs, values, flags: decodeColumn(memory, start, end, times.count, values, 0) };
}

export function samplesOfColumn({ series, timestampsMs, values, flags }: SeriesColumn): Samples {
  return { kind: series.kind, timestampsMs, values, flags };
}

function fold(parts: readonly Samples[]): JoinedSamples {
  const { column, conflicts } = mergeColumns(
    parts.map(({ kind, timestampsMs, values, flags = new Uint32Array(values.length) }) => ({
      series: { name: "", labels: [], kind },
      timestampsMs,
      values,
      flags,
    })),
  );
  return { ...samplesOfColumn(column), conflicts };
}
