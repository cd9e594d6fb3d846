import { blockMs, blockStart, type Kind, type TimeRange } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import { blockEnd } from "../host-blocks.ts";
import type { Samples } from "../segments/page.ts";
import type { HeadSelection, HeadSeries, HostInHead, Row } from "./entries.ts";
import {
  countIn,
  type GatheredSamples,
  gatherSamples,
  type SampleMemory,
  type SampleSlabs,
  samplesAt,
} from "./gathered-samples.ts";
import { type GenerationIndex, none } from "./generation-index.ts";

/** Reads the selected series of a host from the journal's memory. */
export class SelectedHost implements HostInHead {
  readonly hostId: string;
  readonly series: readonly HeadSeries[];
  readonly #selection: HeadSelection;
  readonly #index: GenerationIndex;
  readonly #entries: number;
  readonly #slabs: SampleSlabs;

  /** @param entries - only the entries below this count are read */
  constructor(
    hostId: string,
    selection: HeadSelection,
    index: GenerationIndex,
    entries: number,
    slabs: SampleSlabs,
  ) {
    this.hostId = hostId;
    this.series = selection.series;
    this.#selection = selection;
    this.#index = index;
    this.#entries = entries;
    this.#slabs = slabs;
  }

  get hasMixedKinds(): boolean {
    return this.#selection.hasMixedKinds;
  }

  /** Looks at the rows of each list from the last, until all its series are found. One scrape is usually enough. */
  kinds(range: TimeRange): (Kind | undefined)[] {
    const index = this.#index;
    const { lists, hasMixedKinds } = this.#selection;
    const all = index.lists.series;
    const kinds = new Array<Kind | undefined>(this.series.length);
    for (let list = 0; list < lists.length; list++) {
      const { link, places, series } = lists[list]!;
      let left = hasMixedKinds ? Number.POSITIVE_INFINITY : places.length;
      for (
        let number = index.lastRowOf(link);
        number !== none && left > 0;
        number = index.previousRow(number)
      ) {
        const row = this.#rowIn(range, list, number);
        if (row === undefined) continue;
        for (let i = firstFrom(places, row.first); i < places.length && places[i]! < row.end; i++) {
          const { kind } = all[places[i]!]!;
          const known = kinds[series[i]!];
          if (known === undefined) left--;
          if (known === undefined || kind < known) kinds[series[i]!] = kind;
        }
      }
    }
    return kinds;
  }

  /** Returns the folded samples of each series in a range (R4). Consecutive series share equal timestamps. */
  samples(range: TimeRange): Samples[] {
    const gathered = this.gather(range);
    const samples = new Array<Samples>(this.series.length);
    for (let i = 0; i < samples.length; i++)
      samples[i] = samplesAt(gathered, i, i === 0 ? undefined : samples[i - 1]!.timestampsMs);
    return samples;
  }

  /** Like {@link samples}, without an object for each series. @param scratch - is overwritten if it is large enough */
  gather(range: TimeRange, scratch?: SampleMemory): GatheredSamples {
    return gatherSamples(this.#rowsIn(range), this.#index.lists.flags, this.#selection, scratch, this.#slabs);
  }

  /**
   * Counts the samples of each series in some ranges, repeats included.
   *
   * @returns also the timestamps at which any of the series may have a sample, in no order
   */
  count(ranges: readonly TimeRange[]): { readonly counts: number[][]; readonly timestampsMs: number[] } {
    const rows = this.#rowsIn(allTime);
    const timestampsMs: number[] = [];
    let [firstMs, lastMs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY];
    for (const { timestampMs, columns } of rows) {
      if (columns === undefined) timestampsMs.push(timestampMs);
      else for (const each of columns.timestampsMs) timestampsMs.push(each);
      firstMs = Math.min(firstMs, timestampMs);
      lastMs = Math.max(lastMs, timestampsMs.at(-1)!);
    }
    const ofAll = countIn(rows, this.#selection);
    const counts = ranges.map((range) => {
      if (range.startMs <= firstMs && range.endMs >= lastMs) return ofAll;
      const isOutside = range.endMs < firstMs || range.startMs > lastMs;
      return countIn(isOutside ? [] : this.#rowsIn(range), this.#selection);
    });
    return { counts, timestampsMs };
  }

  /** Lists the blocks that have samples of a range, ascending. */
  blocks(range: TimeRange): TimeRange[] {
    const starts = new Set(
      this.#rowsIn(range).map(({ timestampMs }) => blockStart(this.hostId, timestampMs)),
    );
    return [...starts].sort((a, b) => a - b).map((startMs) => ({ startMs, endMs: blockEnd(startMs) }));
  }

  /** Returns the rows that have selected series in a range. Those of each series ascend by their first timestamp there. */
  #rowsIn(range: TimeRange): Row[] {
    const index = this.#index;
    const { lists, hasRepeats } = this.#selection;
    const found: Row[] = [];
    let isSorted = true;
    for (let list = 0; list < lists.length; list++) {
      let laterMs = hasRepeats ? (found.at(-1)?.timestampMs ?? range.endMs) : range.endMs;
      for (
        let number = index.lastRowOf(lists[list]!.link);
        number !== none;
        number = index.previousRow(number)
      ) {
        const row = this.#rowIn(range, list, number);
        if (row === undefined) continue;
        isSorted &&= row.timestampMs <= laterMs;
        laterMs = row.timestampMs;
        found.push(row);
      }
    }
    found.reverse();
    return isSorted ? found : found.sort((a, b) => a.timestampMs - b.timestampMs);
  }

  /** Returns a row of a selected list, if it has selected series in a range. */
  #rowIn({ startMs, endMs }: TimeRange, list: number, number: number): Row | undefined {
    const index = this.#index;
    const entry = index.entryOf(number);
    const firstMs = index.entries.timestampsMs[entry]!;
    if (entry >= this.#entries || firstMs > endMs) return undefined;
    // Columns may begin up to a block before the range.
    if (firstMs < startMs && (firstMs + blockMs < startMs || !index.hasColumns(entry))) return undefined;
    const { link, places } = this.#selection.lists[list]!;
    const next = firstFrom(places, index.firstPlaceOf(number));
    if (next === places.length || places[next]! >= index.endPlaceOf(number)) return undefined;
    const row = clipped(index.rowAt(link, number, list), startMs, endMs);
    return row.timestampMs < startMs || row.timestampMs > endMs ? undefined : row;
  }
}

/** Cuts a row's columns to a range. A row that has no samples there is returned as it is, and its timestamp is outside the range. */
function clipped(row: Row, startMs: number, endMs: number): Row {
  const { columns } = row;
  if (columns === undefined) return row;
  const from = firstFrom(columns.timestampsMs, startMs);
  const to = firstFrom(columns.timestampsMs, Math.floor(endMs) + 1);
  if (from >= to || to - from === columns.timestampsMs.length) return row;
  const timestampsMs = columns.timestampsMs.subarray(from, to);
  return {
    ...row,
    timestampMs: timestampsMs[0]!,
    columns: { ...columns, timestampsMs, base: columns.base + from },
  };
}
