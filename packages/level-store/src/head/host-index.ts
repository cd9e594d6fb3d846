import { blockMs, blockStart, type Kind, type TimeRange } from "@mon/store";
import { firstFrom } from "../chunks/block-walk.ts";
import { blockEnd } from "../host-blocks.ts";
import { columnsAt } from "../journal/written-columns.ts";
import { isReferenced, placeNumbers, withColumns } from "../journal/written-fragment.ts";
import type { Samples } from "../segments/page.ts";
import { areEqual } from "../segments/segment-builder.ts";
import type { SeriesPart } from "../segments/series-parts.ts";
import type { Definitions } from "./definitions.ts";
import type { GenerationEntries, HeadSelection, Row } from "./entries.ts";
import {
  countIn,
  type GatheredSamples,
  gatherSamples,
  type SampleMemory,
  samplesAt,
} from "./gathered-samples.ts";
import type { SeriesList } from "./series-lists.ts";

/** The offsets of the numbers of a {@link Row}. `column` counts the samples of its entry that precede it. The rows of a list are linked by `previous`. */
const field = { entry: 0, list: 1, first: 2, end: 3, base: 4, column: 5, previous: 6 } as const;
const fields = 7;
const none = -1;

/** The entries of a generation, with a view of each buffer. */
export interface ViewedEntries {
  readonly entries: GenerationEntries;
  viewOf(buffer: number): DataView;
}

/** The rows of one host in a generation. */
export class HostIndex {
  readonly hostId: string;
  readonly lists: SeriesList[] = [];
  /** Undefined until the host has a fragment of references. */
  definitions: Definitions | undefined;
  /** Its targets, by the number of their labels. */
  readonly targets: Map<number, SeriesPart> = new Map();
  lastEntry = -1;
  rowCount = 0;
  readonly #source: ViewedEntries;
  /** In order of entry. Where each container has its own timestamps, a row has only a few samples, so rows are kept as numbers. */
  #rows = new Int32Array(2 * fields);
  /** The newest row of each list. */
  readonly #lastRows: number[] = [];
  /** The indexes of the lists that hosts share. */
  #shared: Map<SeriesList, number> | undefined;

  constructor(hostId: string, source: ViewedEntries) {
    this.hostId = hostId;
    this.#source = source;
  }

  /** Returns the index of a list, and adds the list if it is new. */
  indexOf(list: SeriesList): number {
    const known = this.#shared?.get(list);
    if (known !== undefined) return known;
    if (list.isShared) this.#shared = (this.#shared ?? new Map()).set(list, this.lists.length);
    this.#lastRows.push(none);
    return this.lists.push(list) - 1;
  }

  addRow(row: Readonly<Record<Exclude<keyof typeof field, "previous">, number>>): void {
    const at = fields * this.rowCount++;
    if (at === this.#rows.length) {
      const larger = new Int32Array(fields * Math.ceil(1.5 * this.rowCount));
      larger.set(this.#rows);
      this.#rows = larger;
    }
    const rows = this.#rows;
    rows[at + field.entry] = row.entry;
    rows[at + field.list] = row.list;
    rows[at + field.first] = row.first;
    rows[at + field.end] = row.end;
    rows[at + field.base] = row.base;
    rows[at + field.column] = row.column;
    rows[at + field.previous] = this.#lastRows[row.list]!;
    this.#lastRows[row.list] = this.rowCount - 1;
  }

  /** Returns a new object for a row. */
  rowAt(index: number): Row {
    const rows = this.#rows;
    const at = fields * index;
    const entry = rows[at + field.entry]!;
    const list = rows[at + field.list]!;
    const first = rows[at + field.first]!;
    const end = rows[at + field.end]!;
    const { places, timestampsMs } = this.#source.entries;
    const view = this.#source.viewOf(places[placeNumbers * entry]!);
    const offset = places[placeNumbers * entry + 1]!;
    const whole = places[placeNumbers * entry + 3]!;
    let offsets: Row["offsets"];
    let columns: Row["columns"];
    if (whole === withColumns) {
      const own = columnsAt(view, offset);
      const stride = own.timestampsMs.length;
      const base = stride * (rows[at + field.column]! - first);
      columns = { timestampsMs: own.timestampsMs, values: own.values, base, stride };
    } else if (!isReferenced(whole)) {
      const { values } = this.lists[list]!;
      offsets = (whole === offset ? values?.whole : values?.alone) ?? new Int32Array(end).fill(-1);
    }
    const base = rows[at + field.base]!;
    return { entry, timestampMs: timestampsMs[entry]!, list, first, end, view, base, offsets, columns };
  }

  /** Counts the samples of each selected series in a range, repeats included. @param entries - only those below this count */
  count(selection: HeadSelection, range: TimeRange, entries: number): Int32Array {
    return countIn(this.#rowsIn(selection, range, entries), selection);
  }

  /** Returns the timestamps in a range at which any selected series may have a sample. */
  timestamps(selection: HeadSelection, range: TimeRange, entries: number): number[] {
    return this.#rowsIn(selection, range, entries)
      .flatMap(({ timestampMs, columns }) =>
        columns === undefined ? timestampMs : [...columns.timestampsMs],
      )
      .sort((a, b) => a - b);
  }

  /** Returns the folded samples of each selected series in a range (R4). Consecutive series share equal timestamps. */
  samples(selection: HeadSelection, range: TimeRange, entries: number): Samples[] {
    const gathered = this.gather(selection, range, entries);
    let shared: Float64Array | undefined;
    return selection.series.map((_, index): Samples => {
      const { timestampsMs, values, flags } = samplesAt(gathered, index);
      if (shared === undefined || !areEqual(shared, timestampsMs)) shared = timestampsMs;
      return { timestampsMs: shared, values, flags };
    });
  }

  /** Like {@link samples}, without an object for each series. @param scratch - is overwritten if it is large enough */
  gather(
    selection: HeadSelection,
    range: TimeRange,
    entries: number,
    scratch?: SampleMemory,
  ): GatheredSamples {
    return gatherSamples(this.#rowsIn(selection, range, entries), this.lists, selection, scratch);
  }

  /** Lists the blocks that have rows, ascending. */
  blocks(): TimeRange[] {
    const starts = new Set<number>();
    for (let row = 0; row < this.rowCount; row++)
      starts.add(blockStart(this.hostId, this.rowAt(row).timestampMs));
    return [...starts].sort((a, b) => a - b).map((startMs) => ({ startMs, endMs: blockEnd(startMs) }));
  }

  /** Returns the smallest kind that each selected series has in a range. */
  kinds(selection: HeadSelection, range: TimeRange, entries: number): (Kind | undefined)[] {
    const kinds: (Kind | undefined)[] = [];
    for (const { list, first, end } of this.#rowsIn(selection, range, entries)) {
      const { places, series } = selection.lists[list]!;
      for (let i = firstFrom(places, first); i < places.length && places[i]! < end; i++) {
        const { kind } = this.lists[list]!.series[places[i]!]!;
        if (kind <= (kinds[series[i]!] ?? kind)) kinds[series[i]!] = kind;
      }
    }
    return kinds;
  }

  /** Returns the rows that have selected series in a range. Those of each series ascend by their first timestamp there. */
  #rowsIn({ lists, hasRepeats }: HeadSelection, { startMs, endMs }: TimeRange, entries: number): Row[] {
    const rows = this.#rows;
    const { timestampsMs } = this.#source.entries;
    const found: Row[] = [];
    let isSorted = true;
    for (let list = 0; list < lists.length; list++) {
      const places = lists[list]?.places;
      if (places === undefined) continue;
      let laterMs = hasRepeats ? (found.at(-1)?.timestampMs ?? endMs) : endMs;
      for (
        let index = this.#lastRows[list]!;
        index !== none;
        index = rows[fields * index + field.previous]!
      ) {
        const entry = rows[fields * index + field.entry]!;
        // Columns may begin up to a block before the range.
        if (entry >= entries || timestampsMs[entry]! > endMs || timestampsMs[entry]! + blockMs < startMs)
          continue;
        const next = firstFrom(places, rows[fields * index + field.first]!);
        if (next === places.length || places[next]! >= rows[fields * index + field.end]!) continue;
        const row = clipped(this.rowAt(index), startMs, endMs);
        if (row.timestampMs < startMs || row.timestampMs > endMs) continue;
        isSorted &&= row.timestampMs <= laterMs;
        laterMs = row.timestampMs;
        found.push(row);
      }
    }
    found.reverse();
    return isSorted ? found : found.sort((a, b) => a.timestampMs - b.timestampMs);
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
