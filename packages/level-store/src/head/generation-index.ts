/**
 * The journal stores samples report by report. This index finds those of single series in a generation, for queries and for the flush.
 * It is built when it is needed, so that acknowledgements never wait for it.
 */

import { blockStart, compareBits, type FragmentColumns, type Kind, type TimeRange } from "@mon/store";
import { type Layout, Layouts } from "@mon/store/driver";
import { ascendingEnd } from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import { viewOf } from "../database/key.ts";
import { blockEnd } from "../host-blocks.ts";
import {
  definitionOffsets,
  definitionsOf,
  type JournalMemory,
  runsOf,
  type SampleRun,
} from "../journal/referenced-samples.ts";
import { columnsAt } from "../journal/written-columns.ts";
import { isReferenced, placeNumbers, withColumns } from "../journal/written-fragment.ts";
import type { Samples } from "../segments/page.ts";
import { areEqual } from "../segments/segment-builder.ts";
import { type PartNumbers, partOf } from "../segments/series-parts.ts";
import { type MetricName, type SeriesList, SeriesLists } from "./series-lists.ts";

/** The entries of a generation; see `Generation`. */
export interface GenerationEntries extends JournalMemory {
  readonly timestampsMs: Float64Array;
  readonly places: Uint32Array;
  readonly previous: Int32Array;
  readonly layouts: Uint16Array;
}

/** The values of consecutive series of a list at one timestamp or, with `columns`, from that timestamp on. */
export interface Row {
  readonly entry: number;
  readonly timestampMs: number;
  /** The index of the list among those of the host. */
  readonly list: number;
  readonly first: number;
  readonly end: number;
  readonly view: DataView;
  /** The value at a place is at `base + offsets[place]`, or without offsets at `base + 8 × place`. */
  readonly base: number;
  readonly offsets: Int32Array | undefined;
  readonly columns: RowColumns | undefined;
}

/** The column of a place begins at `values[base + stride × place]`, and has a value for each timestamp. */
interface RowColumns extends FragmentColumns {
  readonly base: number;
  readonly stride: number;
}

/** A series of a host in a generation. */
export interface HeadSeries {
  readonly shape: number;
  readonly target: number;
  kind: Kind;
}

/** The series of a host that a query or a flush wants. */
export interface HeadSelection {
  readonly series: readonly HeadSeries[];
  /** Whether a series was reported with more than one kind. Its `kind` is then the smallest. */
  readonly hasMixedKinds: boolean;
  /** For each list, the wanted places in ascending order, and the index of the series at each. */
  readonly lists: readonly ({ readonly places: number[]; readonly series: number[] } | undefined)[];
}

/** The series to select. The arrays have a 1 at the number of each wanted name and shape. */
export interface WantedSeries {
  readonly names: Uint8Array;
  readonly shapes: Uint8Array;
  readonly targets: Set<number>;
  /** Caches the wanted places of each list of shapes. */
  readonly places: Map<Int32Array, readonly number[]>;
}

/** The samples of a selection. Series `i` has the indexes from `starts[i]` to before `ends[i]`. */
export interface GatheredSamples {
  readonly starts: Int32Array;
  readonly ends: Int32Array;
  /** The values, followed by their timestamps, which begin at `timestampsAt`. */
  readonly memory: SampleMemory;
  readonly timestampsAt: number;
  readonly flags: Uint32Array | undefined;
}

/** Two views of one buffer. Values are copied as words, because a number may lose the payload of a NaN. */
export interface SampleMemory {
  readonly numbers: Float64Array<ArrayBuffer>;
  readonly words: Int32Array;
}

export function createSampleMemory(length: number): SampleMemory {
  const numbers = new Float64Array(length);
  return { numbers, words: new Int32Array(numbers.buffer) };
}

/** Indexing reads every byte, so a longer series counts as the work of several. */
const usualSeriesBytes = 128;

/** Indexes the hosts of one generation. */
export class GenerationIndex {
  readonly shapes: PartNumbers;
  readonly targets: PartNumbers;
  readonly names: ReadonlyMap<string, MetricName>;
  readonly #lists: SeriesLists;
  readonly #layouts = new Layouts();
  readonly #listOfLayout = new WeakMap<Layout, SeriesList>();
  readonly #listOfNumber: (SeriesList | undefined)[] = [];
  readonly #views: DataView[] = [];

  constructor(shapes: PartNumbers, targets: PartNumbers) {
    this.shapes = shapes;
    this.targets = targets;
    this.#lists = new SeriesLists(shapes);
    this.names = this.#lists.names;
  }

  /**
   * Adds the entries of a host that its index lacks. It yields the work that each entry took, in series, so that the caller can
   * let other work run.
   *
   * @param last - the newest entry of the host
   * @param count - only entries below this are added
   */
  *extend(host: HostIndex, entries: GenerationEntries, last: number, count: number): Generator<number, void> {
    const added: number[] = [];
    for (let entry = last; entry > host.lastEntry; entry = entries.previous[entry]!)
      if (entry < count) added.push(entry);
    for (const entry of added.reverse()) {
      // Another query may have added it meanwhile.
      if (entry <= host.lastEntry) continue;
      const known = host.listedSeries;
      this.#addEntry(host, entries, entry);
      host.lastEntry = entry;
      const listed = host.listedSeries - known;
      const bytes = listed === 0 ? 0 : entries.places[placeNumbers * entry + 2]!;
      yield 1 + Math.max(listed, bytes / usualSeriesBytes);
    }
  }

  /** Returns the number of the target that a host has with some target labels. */
  targetOf(host: HostIndex, targetLabels: number): number {
    let target = host.targets.get(targetLabels);
    if (target === undefined) {
      target = this.targets.numberOf(partOf(host.hostId, this.#lists.targetLabels[targetLabels]!));
      host.targets.set(targetLabels, target);
    }
    return target;
  }

  /** Selects series of a host; by default, all of them. */
  select(host: HostIndex, only?: WantedSeries): HeadSelection {
    const series: HeadSeries[] = [];
    // Only another list can repeat a series.
    const indexes = host.lists.length > 1 ? new Map<number, number>() : undefined;
    let hasMixedKinds = false;
    const shapeCount = this.shapes.parts.length;
    const lists = host.lists.map((list) => {
      let wanted: HeadSelection["lists"][number];
      let labels = -1;
      let target = -1;
      for (const place of placesOf(list, only)) {
        const shape = list.shapes[place]!;
        if (list.targetLabels[place] !== labels) {
          labels = list.targetLabels[place]!;
          target = this.targetOf(host, labels);
          if (only?.targets.has(target) === false) target = -1;
        }
        if (target < 0) continue;
        // The array holds only valid kinds.
        const kind = list.kinds[place] as Kind;
        let index = indexes?.get(target * shapeCount + shape);
        if (index === undefined) {
          index = series.push({ shape, target, kind }) - 1;
          indexes?.set(target * shapeCount + shape, index);
        }
        hasMixedKinds ||= kind !== series[index]!.kind;
        if (kind < series[index]!.kind) series[index]!.kind = kind;
        wanted ??= { places: [], series: [] };
        wanted.places.push(place);
        wanted.series.push(index);
      }
      return wanted;
    });
    return { series, hasMixedKinds, lists };
  }

  #addEntry(host: HostIndex, entries: GenerationEntries, entry: number): void {
    const { places, buffers } = entries;
    const timestampMs = entries.timestampsMs[entry]!;
    const buffer = places[placeNumbers * entry]!;
    const offset = places[placeNumbers * entry + 1]!;
    const whole = places[placeNumbers * entry + 3]!;
    this.#views[buffer] ??= viewOf(buffers[buffer]!);
    const view = this.#views[buffer];
    if (isReferenced(whole)) {
      const columns = whole === withColumns ? columnsAt(view, offset) : undefined;
      const stride = columns?.timestampsMs.length ?? 0;
      let column = 0;
      for (const run of runsOf(entries, buffer, offset)) {
        const { list, first } = this.#definitionsOf(host, entries, run);
        const base = run.valuesAt - 8 * first;
        host.addRow({
          entry,
          timestampMs,
          list,
          first,
          end: first + run.count,
          view,
          base,
          offsets: undefined,
          columns: columns && { ...columns, base: stride * (column - first), stride },
        });
        column += run.count;
      }
      return;
    }
    const number = entries.layouts[entry]!;
    let list = this.#listOfNumber[number];
    if (list === undefined) {
      list = this.#listOf(buffers[buffer]!.subarray(whole, whole + places[placeNumbers * entry + 2]!));
      if (number > 0) this.#listOfNumber[number] = list;
    }
    const end = list.shapes.length;
    const offsets =
      (whole === offset ? list.values?.whole : list.values?.alone) ?? new Int32Array(end).fill(-1);
    host.addRow({
      entry,
      timestampMs,
      list: host.indexOf(list),
      first: 0,
      end,
      view,
      base: offset,
      offsets,
      columns: undefined,
    });
  }

  #listOf(fragment: Uint8Array): SeriesList {
    const layout = this.#layouts.of(fragment);
    let list = this.#listOfLayout.get(layout);
    if (list === undefined) {
      list = this.#lists.listOf(fragment);
      this.#listOfLayout.set(layout, list);
    }
    return list;
  }

  /** Finds the list that has the definitions of a run, or makes one. */
  #definitionsOf(host: HostIndex, memory: JournalMemory, run: SampleRun): { list: number; first: number } {
    const { positions, lists, offsets } = host.definitions;
    const next = firstFrom(positions, run.position + 1);
    if (next > 0) {
      const list = lists[next - 1]!;
      const starts = offsets[next - 1]!;
      const offset = run.position - positions[next - 1]!;
      if (offset + run.length <= starts.at(-1)!) return { list, first: firstFrom(starts, offset) };
    }
    const list = host.indexOf(this.#lists.listOf(definitionsOf(memory, run)));
    positions.splice(next, 0, run.position);
    lists.splice(next, 0, list);
    offsets.splice(next, 0, definitionOffsets(memory, run));
    return { list, first: 0 };
  }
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
  /** The numbers of its targets, by the number of their labels. */
  readonly targets: Map<number, number> = new Map();
  lastEntry = -1;
  /** The total length of its lists. */
  listedSeries = 0;
  readonly #indexes = new Map<SeriesList, number>();
  readonly #rows: Row[] = [];
  /** The rows in order of entry, once {@link takeUnhashed} has been called, and how many of them it has returned. */
  #queue: { readonly rows: Row[]; taken: number } | undefined;
  #isSorted = true;
  #hasColumns = false;

  constructor(hostId: string) {
    this.hostId = hostId;
  }

  indexOf(list: SeriesList): number {
    let index = this.#indexes.get(list);
    if (index === undefined) {
      index = this.lists.push(list) - 1;
      this.#indexes.set(list, index);
      this.listedSeries += list.shapes.length;
    }
    return index;
  }

  addRow(row: Row): void {
    if (row.timestampMs < (this.#rows.at(-1)?.timestampMs ?? row.timestampMs)) this.#isSorted = false;
    this.#hasColumns ||= row.columns !== undefined;
    this.#rows.push(row);
    this.#queue?.rows.push(row);
  }

  /** Returns each row once. @param entries - only those below this count */
  takeUnhashed(entries: number): Row | undefined {
    this.#queue ??= { rows: this.#rows.toSorted((a, b) => a.entry - b.entry), taken: 0 };
    const { rows, taken } = this.#queue;
    return taken < rows.length && rows[taken]!.entry < entries ? rows[this.#queue.taken++] : undefined;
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
    const rows = this.#rowsIn(selection, range, entries);
    const starts = countIn(rows, selection);
    let total = 0;
    for (let i = 0; i < starts.length; i++) {
      const count = starts[i]!;
      starts[i] = total;
      total += count;
    }
    const ends = starts.slice();
    const memory =
      scratch !== undefined && scratch.numbers.length >= 2 * total ? scratch : createSampleMemory(2 * total);
    const { numbers, words } = memory;
    const flags = this.lists.some((list) => list.flags !== undefined) ? new Uint32Array(total) : undefined;
    const gathered = { starts, ends, memory, timestampsAt: total, flags };
    for (const row of rows) {
      if (row.columns !== undefined) {
        this.#gatherColumns(row, row.columns, selection, gathered);
        continue;
      }
      const { timestampMs, list, first, end, view, base, offsets } = row;
      const { places, series } = selection.lists[list]!;
      const ownFlags = this.lists[list]!.flags;
      for (let i = firstFrom(places, first); i < places.length && places[i]! < end; i++) {
        const place = places[i]!;
        const offset = offsets === undefined ? 8 * place : offsets[place]!;
        const low = offset < 0 ? 0 : view.getInt32(base + offset, true);
        const high = offset < 0 ? 0 : view.getInt32(base + offset + 4, true);
        const flag = ownFlags === undefined ? 0 : ownFlags[place]!;
        const index = series[i]!;
        let at = ends[index]!;
        if (at > starts[index]! && numbers[total + at - 1] === timestampMs) {
          at--;
          if (compareBits(high, low, flag, words[2 * at + 1]!, words[2 * at]!, flags?.[at] ?? 0) <= 0)
            continue;
        }
        ends[index] = at + 1;
        numbers[total + at] = timestampMs;
        words[2 * at] = low;
        words[2 * at + 1] = high;
        if (flags !== undefined) flags[at] = flag;
      }
    }
    // Rows are sorted by their first timestamp, so only columns can overlap the rows that follow them.
    if (this.#hasColumns) for (let index = 0; index < starts.length; index++) sortAndFold(gathered, index);
    return gathered;
  }

  #gatherColumns(
    { list, first, end }: Row,
    { timestampsMs, values, base, stride }: RowColumns,
    selection: HeadSelection,
    { ends, memory, timestampsAt, flags }: GatheredSamples,
  ): void {
    const { places, series } = selection.lists[list]!;
    const { length } = timestampsMs;
    for (let i = firstFrom(places, first); i < places.length && places[i]! < end; i++) {
      const from = base + stride * places[i]!;
      const at = ends[series[i]!]!;
      memory.numbers.set(values.subarray(from, from + length), at);
      memory.numbers.set(timestampsMs, timestampsAt + at);
      flags?.fill(this.lists[list]!.flags?.[places[i]!] ?? 0, at, at + length);
      ends[series[i]!] = at + length;
    }
  }

  /** Lists the blocks that have rows, ascending. */
  blocks(): TimeRange[] {
    const starts = new Set(this.#rows.map(({ timestampMs }) => blockStart(this.hostId, timestampMs)));
    return [...starts].sort((a, b) => a - b).map((startMs) => ({ startMs, endMs: blockEnd(startMs) }));
  }

  /** Returns the smallest kind that each selected series has in a range. */
  kinds(selection: HeadSelection, range: TimeRange, entries: number): (Kind | undefined)[] {
    const kinds: (Kind | undefined)[] = [];
    for (const { list, first, end } of this.#rowsIn(selection, range, entries)) {
      const { places, series } = selection.lists[list]!;
      for (let i = firstFrom(places, first); i < places.length && places[i]! < end; i++) {
        // The array holds only valid kinds.
        const kind = this.lists[list]!.kinds[places[i]!] as Kind;
        if (kind <= (kinds[series[i]!] ?? kind)) kinds[series[i]!] = kind;
      }
    }
    return kinds;
  }

  #rowsIn({ lists }: HeadSelection, { startMs, endMs }: TimeRange, entries: number): Row[] {
    if (!this.#isSorted) this.#rows.sort((a, b) => a.timestampMs - b.timestampMs);
    this.#isSorted = true;
    const rows = this.#hasColumns ? this.#rows.map((row) => clipped(row, startMs, endMs)) : this.#rows;
    return rows.filter(
      ({ timestampMs, entry, list }) =>
        timestampMs >= startMs && timestampMs <= endMs && entry < entries && lists[list] !== undefined,
    );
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

/** Lists the places of the wanted shapes, ascending. It skips the series of other metrics. */
function placesOf(
  { shapes, names, nameStarts }: SeriesList,
  only: WantedSeries | undefined,
): readonly number[] {
  const known = only?.places.get(shapes);
  if (known !== undefined) return known;
  const places: number[] = [];
  only?.places.set(shapes, places);
  for (let i = 0; i < names.length; i++) {
    if (only !== undefined && only.names[names[i]!] !== 1) continue;
    for (let place = nameStarts[i]!; place < nameStarts[i + 1]!; place++)
      if (only === undefined || only.shapes[shapes[place]!] === 1) places.push(place);
  }
  return places;
}

function countIn(rows: readonly Row[], selection: HeadSelection): Int32Array {
  const counts = new Int32Array(selection.series.length);
  for (const { list, first, end, columns } of rows) {
    const samples = columns === undefined ? 1 : columns.timestampsMs.length;
    const { places, series } = selection.lists[list]!;
    for (let i = firstFrom(places, first); i < places.length && places[i]! < end; i++)
      counts[series[i]!]! += samples;
  }
  return counts;
}

/** Sorts the gathered samples of a series and folds those of equal timestamps (R4), unless they already ascend. */
function sortAndFold({ starts, ends, memory, timestampsAt, flags }: GatheredSamples, index: number): void {
  const start = starts[index]!;
  const times = memory.numbers.subarray(timestampsAt + start, timestampsAt + ends[index]!);
  if (ascendingEnd(times, 0, Number.POSITIVE_INFINITY) >= times.length) return;
  const timestampsMs = times.slice();
  const words = memory.words.slice(2 * start, 2 * ends[index]!);
  const ownFlags = flags?.slice(start, ends[index]) ?? new Uint32Array(times.length);
  const order = [...times.keys()].sort(
    (a, b) =>
      timestampsMs[a]! - timestampsMs[b]! ||
      compareBits(
        words[2 * b + 1]!,
        words[2 * b]!,
        ownFlags[b]!,
        words[2 * a + 1]!,
        words[2 * a]!,
        ownFlags[a]!,
      ),
  );
  let at = start;
  for (const from of order) {
    if (at > start && times[at - start - 1] === timestampsMs[from]) continue;
    times[at - start] = timestampsMs[from]!;
    memory.words[2 * at] = words[2 * from]!;
    memory.words[2 * at + 1] = words[2 * from + 1]!;
    if (flags !== undefined) flags[at] = ownFlags[from]!;
    at++;
  }
  ends[index] = at;
}
