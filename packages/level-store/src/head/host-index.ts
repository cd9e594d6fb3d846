import { blockMs, blockStart, type Kind, type TimeRange } from "@mon/store";
import { firstFrom } from "../chunks/block-walk.ts";
import { blockEnd } from "../host-blocks.ts";
import { columnsAt } from "../journal/written-columns.ts";
import { isReferenced, placeNumbers, withColumns } from "../journal/written-fragment.ts";
import type { Samples } from "../segments/page.ts";
import { areEqual } from "../segments/segment-builder.ts";
import type { SeriesPart } from "../segments/series-parts.ts";
import type { GenerationEntries, Row } from "./entries.ts";
import { countIn, type GatheredSamples, gatherSamples, type SampleMemory } from "./gathered-samples.ts";
import type { HeadSelection } from "./head-selector.ts";
import type { SeriesList } from "./series-lists.ts";

/** The offsets of the numbers of a {@link Row}. `column` counts the samples of its entry that precede it. */
const field = { entry: 0, list: 1, first: 2, end: 3, base: 4, column: 5 } as const;
const fields = 6;

/** The entries of a generation, with a view of each buffer. */
export interface ViewedEntries {
  readonly entries: GenerationEntries;
  viewOf(buffer: number): DataView;
}

/** The rows of one host in a generation. */
export class HostIndex {
  readonly hostId: string;
  readonly lists: SeriesList[] = [];
  /** The lists that were made from definitions, ascending by their position in the journal's file, with their `definitionOffsets`. */
  readonly definitions: {
    readonly positions: number[];
    readonly lists: number[];
    readonly offsets: Int32Array[];
  } = {
    positions: [],
    lists: [],
    offsets: [],
  };
  /** Its targets, by the number of their labels, and in the order in which they were added. */
  readonly targets: Map<number, SeriesPart> = new Map();
  readonly targetList: SeriesPart[] = [];
  lastEntry = -1;
  /** The total length of its lists. */
  listedSeries = 0;
  rowCount = 0;
  readonly #source: ViewedEntries;
  /** In order of entry. Where each container has its own timestamps, a row has only a dozen samples, so rows are kept as numbers. */
  #rows = new Int32Array(2 * fields);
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
    this.listedSeries += list.series.length;
    return this.lists.push(list) - 1;
  }

  addRow(row: Readonly<Record<keyof typeof field, number>>): void {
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
    const { starts, ends, memory, timestampsAt, flags } = this.gather(selection, range, entries);
    const { numbers } = memory;
    let shared: Float64Array = numbers.subarray(0, 0);
    return selection.series.map((_, index): Samples => {
      const own = numbers.subarray(timestampsAt + starts[index]!, timestampsAt + ends[index]!);
      if (!areEqual(shared, own)) shared = own;
      const values = numbers.subarray(starts[index], ends[index]);
      return { timestampsMs: shared, values, flags: flags?.subarray(starts[index], ends[index]) };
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

  /** Returns the rows of the selected lists in a range, ascending by their first timestamp there. */
  #rowsIn({ lists }: HeadSelection, { startMs, endMs }: TimeRange, entries: number): Row[] {
    const rows = this.#rows;
    const { timestampsMs } = this.#source.entries;
    const found: Row[] = [];
    let isSorted = true;
    for (let index = 0; index < this.rowCount && rows[fields * index + field.entry]! < entries; index++) {
      const list = rows[fields * index + field.list]!;
      if (list >= lists.length || lists[list] === undefined) continue;
      // Columns may begin up to a block before the range.
      const firstMs = timestampsMs[rows[fields * index + field.entry]!]!;
      if (firstMs > endMs || firstMs + blockMs < startMs) continue;
      const row = clipped(this.rowAt(index), startMs, endMs);
      if (row.timestampMs < startMs || row.timestampMs > endMs) continue;
      isSorted &&= found.length === 0 || found.at(-1)!.timestampMs <= row.timestampMs;
      found.push(row);
    }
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
