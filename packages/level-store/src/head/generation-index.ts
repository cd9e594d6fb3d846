/**
 * The journal stores samples report by report. This index finds those of single series in a generation, for queries and for the flush.
 * It is built when it is needed, so that acknowledgements never wait for it.
 */

import { type Catalogue, type Layout, Layouts } from "@mon/store/driver";
import { firstFrom } from "../chunks/block-walk.ts";
import { viewOf } from "../database/key.ts";
import { definitionOffsets, definitionsOf, runsOf, type SampleRun } from "../journal/referenced-samples.ts";
import { isReferenced, placeNumbers } from "../journal/written-fragment.ts";
import { partOf } from "../segments/series-parts.ts";
import type { GenerationEntries } from "./entries.ts";
import type { HostIndex, ViewedEntries } from "./host-index.ts";
import { type SeriesList, SeriesLists } from "./series-lists.ts";

/** Indexing reads every byte, so a longer series counts as the work of several. */
const usualSeriesBytes = 128;
/** The approximate memory of a host, of each of its lists, of each name in the postings of such a list, and of a row. */
const indexBytes = { host: 1_200, list: 40, name: 8, row: 32 } as const;

/** Indexes the hosts of one generation. */
export class GenerationIndex implements ViewedEntries {
  readonly entries: GenerationEntries;
  /** The numbers of the metric names. */
  readonly names: ReadonlyMap<string, number>;
  readonly #lists: SeriesLists;
  readonly #layouts = new Layouts();
  readonly #listOfLayout = new WeakMap<Layout, SeriesList>();
  readonly #listOfNumber: (SeriesList | undefined)[] = [];
  readonly #views: DataView[] = [];
  #hostBytes = 0;

  /** @param catalogue - has the series that need not be decoded */
  constructor(entries: GenerationEntries, catalogue?: Catalogue) {
    this.entries = entries;
    this.#lists = new SeriesLists(catalogue);
    this.names = this.#lists.names;
  }

  /** The approximate memory of the lists and of the hosts' indexes, without the catalogue's series. */
  get memoryBytes(): number {
    return this.#lists.memoryBytes + this.#hostBytes;
  }

  viewOf(buffer: number): DataView {
    this.#views[buffer] ??= viewOf(this.entries.buffers[buffer]!);
    return this.#views[buffer];
  }

  /**
   * Adds the entries of a host that its index lacks. It yields the work that each entry took, in series, so that the caller can
   * let other work run.
   *
   * @param last - the newest entry of the host
   * @param count - only entries below this are added
   */
  *extend(host: HostIndex, last: number, count: number): Generator<number, void> {
    const { entries } = this;
    const added: number[] = [];
    for (let entry = last; entry > host.lastEntry; entry = entries.previous[entry]!)
      if (entry < count) added.push(entry);
    for (const entry of added.reverse()) {
      // Another query may have added it meanwhile.
      if (entry <= host.lastEntry) continue;
      const known = host.listedSeries;
      const rows = host.rowCount;
      this.#addEntry(host, entry);
      this.#hostBytes += (rows === 0 ? indexBytes.host : 0) + indexBytes.row * (host.rowCount - rows);
      host.lastEntry = entry;
      const listed = host.listedSeries - known;
      const bytes = listed === 0 ? 0 : entries.places[placeNumbers * entry + 2]!;
      yield 1 + Math.max(listed, bytes / usualSeriesBytes);
    }
  }

  #addEntry(host: HostIndex, entry: number): void {
    const { places, buffers, layouts } = this.entries;
    const buffer = places[placeNumbers * entry]!;
    const offset = places[placeNumbers * entry + 1]!;
    const whole = places[placeNumbers * entry + 3]!;
    if (isReferenced(whole)) {
      let column = 0;
      for (const run of runsOf(this.entries, buffer, offset)) {
        const { list, first } = this.#definitionsOf(host, run);
        host.addRow({ entry, list, first, end: first + run.count, base: run.valuesAt - 8 * first, column });
        column += run.count;
      }
      return;
    }
    const number = layouts[entry]!;
    let list = this.#listOfNumber[number];
    if (list === undefined) {
      list = this.#listOf(buffers[buffer]!.subarray(whole, whole + places[placeNumbers * entry + 2]!));
      if (number > 0) this.#listOfNumber[number] = list;
    }
    const end = list.series.length;
    host.addRow({ entry, list: this.#indexIn(host, list), first: 0, end, base: offset, column: 0 });
  }

  /** Returns the index of a list in a host. If the list is new there, it is added with its targets. */
  #indexIn(host: HostIndex, list: SeriesList): number {
    const known = host.lists.length;
    const index = host.indexOf(list);
    if (index < known) return index;
    this.#hostBytes += indexBytes.list + (indexBytes.name * list.names.length) / 2;
    const { targetLabels } = list;
    for (const number of typeof targetLabels === "number" ? [targetLabels] : targetLabels) {
      if (host.targets.has(number)) continue;
      const target = partOf(host.hostId, this.#lists.targetLabels.parts[number]!.labels);
      host.targets.set(number, target);
      host.targetList.push(target);
    }
    return index;
  }

  #listOf(fragment: Uint8Array): SeriesList {
    const layout = this.#layouts.of(fragment);
    let list = this.#listOfLayout.get(layout);
    if (list === undefined) {
      list = this.#lists.listOf(fragment, undefined);
      this.#listOfLayout.set(layout, list);
    }
    return list;
  }

  /** Finds the list that has the definitions of a run, or makes one. */
  #definitionsOf(host: HostIndex, run: SampleRun): { list: number; first: number } {
    const { positions, lists, offsets } = host.definitions;
    const next = firstFrom(positions, run.position + 1);
    if (next > 0) {
      const list = lists[next - 1]!;
      const starts = offsets[next - 1]!;
      const offset = run.position - positions[next - 1]!;
      if (offset + run.length <= starts.at(-1)!) return { list, first: firstFrom(starts, offset) };
    }
    const list = this.#indexIn(host, this.#lists.listOf(definitionsOf(this.entries, run), host.hostId));
    positions.splice(next, 0, run.position);
    lists.splice(next, 0, list);
    offsets.splice(next, 0, definitionOffsets(this.entries, run));
    return { list, first: 0 };
  }
}
