/**
 * The journal stores samples report by report. This index finds those of single series in a generation, for queries and for the flush.
 * It is built when it is needed, so that acknowledgements never wait for it.
 */

import { type Catalogue, type Layout, Layouts } from "@mon/store/internal";
import { viewOf } from "../database/key.ts";
import { definitionPositions, definitionsOf, runsOf, type SampleRun } from "../journal/referenced-samples.ts";
import { isReferenced, placeNumbers } from "../journal/written-fragment.ts";
import { partOf, type SeriesPart } from "../segments/series-parts.ts";
import { Definitions } from "./definitions.ts";
import type { GenerationEntries } from "./entries.ts";
import type { HostIndex, ViewedEntries } from "./host-index.ts";
import { type SeriesList, SeriesLists } from "./series-lists.ts";

/** A host's definitions are gathered in lists of at least this many. Senders may define as few as one in a fragment. */
const listSeriesMin = 64;
/** Indexing reads every byte, so a longer series counts as the work of several. */
const usualSeriesBytes = 128;
/** The work of a row, in series. */
const rowWork = 1 / 2;
/** The approximate memory of a host, of each of its lists, of each of its entries in the postings, and of a row. */
const indexBytes = { host: 1_200, list: 50, posting: 10, row: 36 } as const;

/** Is told when a host gains a metric name or a target. A name may be repeated. */
export interface HostListener {
  addName(host: HostIndex, name: number): void;
  addTarget(host: HostIndex, target: SeriesPart): void;
}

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
  readonly #listener: HostListener | undefined;
  #hostBytes = 0;
  /** The work of the series that the current entry has added. */
  #work = 0;

  /** @param catalogue - has the series that need not be decoded */
  constructor(entries: GenerationEntries, catalogue?: Catalogue, listener?: HostListener) {
    this.#listener = listener;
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
    const { previous } = this.entries;
    const added: number[] = [];
    for (let entry = last; entry > host.lastEntry; entry = previous[entry]!)
      if (entry < count) added.push(entry);
    for (const entry of added.reverse()) {
      // Another query may have added it meanwhile.
      if (entry <= host.lastEntry) continue;
      const rows = host.rowCount;
      this.#work = 0;
      this.#addEntry(host, entry);
      this.#hostBytes += (rows === 0 ? indexBytes.host : 0) + indexBytes.row * (host.rowCount - rows);
      host.lastEntry = entry;
      yield this.#work + rowWork * (1 + host.rowCount - rows);
    }
  }

  #addEntry(host: HostIndex, entry: number): void {
    const { places, buffers, layouts } = this.entries;
    const buffer = places[placeNumbers * entry]!;
    const offset = places[placeNumbers * entry + 1]!;
    const whole = places[placeNumbers * entry + 3]!;
    if (isReferenced(whole)) {
      this.#addRuns(host, entry, runsOf(this.entries, buffer, offset, this.viewOf(buffer)));
      return;
    }
    const number = layouts[entry]!;
    let list = this.#listOfNumber[number];
    if (list === undefined) {
      list = this.#listOf(buffers[buffer]!.subarray(whole, whole + places[placeNumbers * entry + 2]!));
      if (number > 0) this.#listOfNumber[number] = list;
    }
    const known = host.lists.length;
    const index = host.indexOf(list);
    if (index === known) this.#announce(host, list, 0);
    host.addRow({ entry, list: index, first: 0, end: list.series.length, base: offset, column: 0 });
  }

  #listOf(fragment: Uint8Array): SeriesList {
    const layout = this.#layouts.of(fragment);
    let list = this.#listOfLayout.get(layout);
    if (list === undefined) {
      list = this.#lists.sharedListOf(fragment);
      this.#listOfLayout.set(layout, list);
      this.#work += Math.max(list.series.length, fragment.length / usualSeriesBytes);
    }
    return list;
  }

  #addRuns(host: HostIndex, entry: number, runs: readonly SampleRun[]): void {
    host.definitions ??= new Definitions();
    const { definitions } = host;
    // A later run may span all definitions of this entry, so they go into one list.
    let open = definitions.lastList;
    if (open !== undefined && host.lists[open]!.series.length >= listSeriesMin) open = undefined;
    let column = 0;
    for (const run of runs) {
      if (definitions.isNew(run)) {
        open = this.#define(host, open, run);
        definitions.add(open, definitionPositions(this.entries, run));
      }
      // A run is not found only if it refers to an entry that was left out when a damaged journal was recovered.
      const { list, first } = definitions.find(run) ?? { list: this.#define(host, undefined, run), first: 0 };
      host.addRow({ entry, list, first, end: first + run.count, base: run.valuesAt - 8 * first, column });
      column += run.count;
    }
  }

  /** Appends the series of a run to a list of a host, or to a new one. @returns the index of that list */
  #define(host: HostIndex, open: number | undefined, run: SampleRun): number {
    const index = open ?? host.indexOf(this.#lists.createOwn());
    const list = host.lists[index]!;
    const first = list.series.length;
    const bytes = definitionsOf(this.entries, run);
    this.#lists.define(list, bytes, host.hostId);
    this.#announce(host, list, first);
    this.#work += Math.max(run.count, bytes.length / usualSeriesBytes);
    return index;
  }

  /** Records the names and the targets that a list of a host has from a place on. */
  #announce(host: HostIndex, list: SeriesList, first: number): void {
    const { names, targetLabels } = list;
    if (first === 0) this.#hostBytes += indexBytes.list;
    for (let i = names.length - 2; i >= 0 && names[i + 1]! > first; i -= 2) {
      this.#listener?.addName(host, names[i]!);
      this.#hostBytes += indexBytes.posting;
      this.#work += 1 / 8;
    }
    for (const number of typeof targetLabels === "number" ? [targetLabels] : targetLabels.slice(first)) {
      if (host.targets.has(number)) continue;
      const target = partOf(host.hostId, this.#lists.targetLabels.parts[number]!.labels);
      host.targets.set(number, target);
      this.#listener?.addTarget(host, target);
    }
  }
}
