/**
 * The journal stores samples report by report. This index finds those of single series in a generation, for queries and for the flush.
 * It is built when it is needed, so that acknowledgements never wait for it.
 */
import type { Label } from "@mon/store";
import { type Catalogue, type Layout, Layouts } from "@mon/store/internal";
import { viewOf } from "../database/key.ts";
import { definitionPositions, definitionsOf, runsOf, type SampleRun } from "../journal/referenced-samples.ts";
import { columnsAt } from "../journal/written-columns.ts";
import { isReferenced, placeNumbers, withColumns } from "../journal/written-fragment.ts";
import { NumberTable } from "../segments/number-table.ts";
import { haveSameTarget } from "../segments/series-parts.ts";
import type { GenerationEntries, Row } from "./entries.ts";
import { SeriesLists } from "./series-lists.ts";

/** A host's definitions are gathered in lists of at least this many. Senders may define as few as one in a fragment. */
const listSeriesMin = 64;
/** Indexing reads every byte, so a longer series counts as the work of several. */
const usualSeriesBytes = 128;
/** The work of a row, in series. */
const rowWork = 1 / 2;
/** The memory of a host's element in an array, with its share of the spare capacity. */
const elementBytes = 10;

/** Ends a linked list. */
export const none = -1;

/** The columns of a host. `hasOneTarget` is 1 while all its series have the same target labels. */
const ofHost = { firstLink: 0, lastLink: 1, hasOneTarget: 2 } as const;
/** A link joins a host to one of its lists, and has the host's rows of that list. `next` is the host's next link. */
const ofLink = { list: 0, next: 1, lastRow: 2 } as const;
/** The columns of a {@link Row}. In an entry with columns, `base` counts the series that precede the row. */
const ofRow = { entry: 0, first: 1, end: 2, base: 3, previous: 4 } as const;

/** Is told when a host gains a metric name or a target. Either may be repeated. */
export interface HostListener {
  addName(host: number, name: number): void;
  /** @param labels - those of a series */
  addTarget(host: number, labels: readonly Label[]): void;
}

/** Indexes the hosts of one generation. Hosts, links and rows are numbers, so a host takes no object. */
export class GenerationIndex {
  readonly entries: GenerationEntries;
  readonly lists: SeriesLists;
  /** By the number of a host. */
  readonly hostIds: string[] = [];
  readonly #hosts = new NumberTable(Object.keys(ofHost).length);
  readonly #links = new NumberTable(Object.keys(ofLink).length);
  /** Where each container has its own timestamps, a row has only a few samples. Those of a host ascend with their entries. */
  readonly #rows = new NumberTable(Object.keys(ofRow).length);
  /** For each entry that is indexed, the number of its host plus 1. */
  readonly #hostOfEntry = new NumberTable(1);
  readonly #layouts = new Layouts();
  readonly #listOfLayout = new WeakMap<Layout, number>();
  readonly #listOfNumber: (number | undefined)[] = [];
  readonly #views: DataView[] = [];
  readonly #listener: HostListener | undefined;
  /** The host that got the last entry, its links to shared lists by list, and its other links in order of position. */
  #current = none;
  readonly #sharedLinks = new Map<number, number>();
  readonly #ownLinks: number[] = [];
  #ownCount = 0;
  /** The work of the series that the current entry has added. */
  #work = 0;

  /** @param catalogue - has the series that need not be decoded */
  constructor(entries: GenerationEntries, catalogue?: Catalogue, listener?: HostListener) {
    this.#listener = listener;
    this.entries = entries;
    this.lists = new SeriesLists(catalogue);
  }

  /** The approximate memory, without the catalogue's series. */
  get memoryBytes(): number {
    const ofHosts = this.#hosts.memoryBytes + this.#links.memoryBytes + elementBytes * this.hostIds.length;
    return this.lists.memoryBytes + ofHosts + this.#rows.memoryBytes + this.#hostOfEntry.memoryBytes;
  }

  /** Returns the number of a host, or {@link none} if none of its entries is indexed. @param last - its newest entry */
  hostOf(last: number): number {
    const { previous } = this.entries;
    let entry = last;
    while (entry !== none && !this.has(entry)) entry = previous[entry]!;
    return entry === none ? none : this.#hostOfEntry.get(entry, 0) - 1;
  }

  /** Whether an entry is indexed. */
  has(entry: number): boolean {
    return entry < this.#hostOfEntry.size && this.#hostOfEntry.get(entry, 0) !== 0;
  }

  /** Lists the entries of a host that are below `count` and not indexed, newest first. */
  pending(last: number, count: number): number[] {
    const { previous } = this.entries;
    const pending: number[] = [];
    for (let entry = last; entry !== none && !this.has(entry); entry = previous[entry]!)
      if (entry < count) pending.push(entry);
    return pending;
  }

  /** Adds an entry, unless another query has done so. The host's earlier ones must be indexed. @returns the work, in series */
  add(hostId: string, entry: number): number {
    if (this.has(entry)) return 0;
    const before = this.entries.previous[entry]!;
    const host = before === none ? this.#addHost(hostId) : this.#hostOfEntry.get(before, 0) - 1;
    const rows = this.#rows.size;
    this.#work = 0;
    if (host !== this.#current) this.#moveTo(host);
    this.#addEntry(host, entry);
    while (this.#hostOfEntry.size <= entry) this.#hostOfEntry.add();
    this.#hostOfEntry.set(entry, 0, host + 1);
    return this.#work + rowWork * (1 + this.#rows.size - rows);
  }

  /** Frees the hosts so far, for a reader that visits each once. */
  clearHosts(): void {
    this.hostIds.length = this.#hosts.size = this.#links.size = this.#rows.size = 0;
    this.#current = none;
    this.lists.removeOwn();
  }

  /** Whether all series of a host have the same target labels. */
  hasOneTarget(host: number): boolean {
    return this.#hosts.get(host, ofHost.hasOneTarget) === 1;
  }

  firstLinkOf(host: number): number {
    return this.#hosts.get(host, ofHost.firstLink);
  }

  nextLink(link: number): number {
    return this.#links.get(link, ofLink.next);
  }

  listOf(link: number): number {
    return this.#links.get(link, ofLink.list);
  }

  lastRowOf(link: number): number {
    return this.#links.get(link, ofLink.lastRow);
  }

  previousRow(row: number): number {
    return this.#rows.get(row, ofRow.previous);
  }

  entryOf(row: number): number {
    return this.#rows.get(row, ofRow.entry);
  }

  firstPlaceOf(row: number): number {
    return this.#rows.get(row, ofRow.first);
  }

  endPlaceOf(row: number): number {
    return this.#rows.get(row, ofRow.end);
  }

  hasColumns(entry: number): boolean {
    return this.entries.places[placeNumbers * entry + 3] === withColumns;
  }

  /** Returns a new object for a row of a link. @param list - becomes `Row.list` */
  rowAt(link: number, row: number, list: number): Row {
    const entry = this.entryOf(row);
    const first = this.firstPlaceOf(row);
    const end = this.endPlaceOf(row);
    const base = this.#rows.get(row, ofRow.base);
    const { places, timestampsMs } = this.entries;
    const view = this.#viewOf(places[placeNumbers * entry]!);
    const offset = places[placeNumbers * entry + 1]!;
    const whole = places[placeNumbers * entry + 3]!;
    let offsets: Row["offsets"];
    let columns: Row["columns"];
    if (whole === withColumns) {
      const own = columnsAt(view, offset);
      const stride = own.timestampsMs.length;
      columns = { timestampsMs: own.timestampsMs, values: own.values, base: stride * (base - first), stride };
    } else if (!isReferenced(whole)) {
      const values = this.lists.valuesOf(this.listOf(link));
      offsets = whole === offset ? values.whole : values.alone;
    }
    return { timestampMs: timestampsMs[entry]!, list, first, end, view, base, offsets, columns };
  }

  #viewOf(buffer: number): DataView {
    this.#views[buffer] ??= viewOf(this.entries.buffers[buffer]!);
    return this.#views[buffer];
  }

  #addHost(hostId: string): number {
    const host = this.#hosts.add();
    this.hostIds.push(hostId);
    this.#hosts.set(host, ofHost.firstLink, none);
    this.#hosts.set(host, ofHost.lastLink, none);
    this.#hosts.set(host, ofHost.hasOneTarget, 1);
    return host;
  }

  #moveTo(host: number): void {
    this.#current = host;
    if (this.#sharedLinks.size > 0) this.#sharedLinks.clear();
    this.#ownCount = 0;
    for (let link = this.firstLinkOf(host); link !== none; link = this.nextLink(link)) {
      this.#remember(link);
      this.#work += 1 / 16;
    }
  }

  #remember(link: number): void {
    const list = this.listOf(link);
    const last = this.#ownCount === 0 ? none : this.#ownLinks[this.#ownCount - 1]!;
    if (this.lists.isShared(list)) this.#sharedLinks.set(list, link);
    // A list that repeats earlier definitions is not searched.
    else if (last === none || this.#firstPositionOf(link) > this.#lastPositionOf(last))
      this.#ownLinks[this.#ownCount++] = link;
  }

  #firstPositionOf(link: number): number {
    return this.lists.positionOf(this.lists.firstPlaceOf(this.listOf(link)));
  }

  #lastPositionOf(link: number): number {
    return this.lists.positionOf(this.lists.firstPlaceOf(this.listOf(link) + 1) - 1);
  }

  #addEntry(host: number, entry: number): void {
    const { places, layouts } = this.entries;
    const buffer = places[placeNumbers * entry]!;
    const offset = places[placeNumbers * entry + 1]!;
    const whole = places[placeNumbers * entry + 3]!;
    if (isReferenced(whole)) {
      const runs = runsOf(this.entries, buffer, offset, this.#viewOf(buffer));
      this.#addRuns(host, entry, runs, whole === withColumns);
      return;
    }
    const number = layouts[entry]!;
    let list = this.#listOfNumber[number];
    if (list === undefined) {
      list = this.#sharedListOf(
        this.entries.buffers[buffer]!.subarray(whole, whole + places[placeNumbers * entry + 2]!),
      );
      if (number > 0) this.#listOfNumber[number] = list;
    }
    const first = this.lists.firstPlaceOf(list);
    const end = this.lists.firstPlaceOf(list + 1);
    if (first === end) return;
    let link = this.#sharedLinks.get(list);
    if (link === undefined) {
      link = this.#addLink(host, list);
      this.#remember(link);
      this.#announce(host, list, first);
    }
    this.#addRow(link, entry, first, end, offset);
  }

  #sharedListOf(fragment: Uint8Array): number {
    const layout = this.#layouts.of(fragment);
    let list = this.#listOfLayout.get(layout);
    if (list === undefined) {
      list = this.lists.addShared(fragment);
      this.#listOfLayout.set(layout, list);
      const count = this.lists.series.length - this.lists.firstPlaceOf(list);
      this.#work += Math.max(count, fragment.length / usualSeriesBytes);
    }
    return list;
  }

  #addRuns(host: number, entry: number, runs: readonly SampleRun[], hasColumns: boolean): void {
    const { lists } = this;
    // A later run may span all definitions of this entry, so they go into one list.
    let open = this.#ownCount === 0 ? none : this.#ownLinks[this.#ownCount - 1]!;
    if (open !== none && lists.series.length - lists.firstPlaceOf(this.listOf(open)) >= listSeriesMin)
      open = none;
    let column = 0;
    for (let i = 0; i < runs.length; i++) {
      const run = runs[i]!;
      const isNew =
        this.#ownCount === 0 || run.position > this.#lastPositionOf(this.#ownLinks[this.#ownCount - 1]!);
      let link = isNew ? none : this.#linkAt(run.position);
      let first = link === none ? none : this.#placeIn(this.listOf(link), run);
      if (first === none) {
        // A known position is not found only if the run refers to an entry that was left out when a damaged journal was recovered.
        const canGrow = isNew && open !== none && this.listOf(open) === lists.size - 1;
        first = lists.series.length;
        link = this.#define(host, canGrow ? open : none, run);
        if (isNew) open = link;
      }
      this.#addRow(link, entry, first, first + run.count, hasColumns ? column : run.valuesAt);
      column += run.count;
    }
  }

  /** Returns the last link of the current host whose definitions begin at or before a position. */
  #linkAt(position: number): number {
    let low = 0;
    for (let high = this.#ownCount; low < high; ) {
      const middle = (low + high) >>> 1;
      if (this.#firstPositionOf(this.#ownLinks[middle]!) <= position) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? none : this.#ownLinks[low - 1]!;
  }

  /** Returns the place of a run's first definition, if a list has all of them. */
  #placeIn(list: number, { position, length, count }: SampleRun): number {
    const { lists } = this;
    const end = lists.firstPlaceOf(list + 1);
    let low = lists.firstPlaceOf(list);
    for (let high = end; low < high; ) {
      const middle = (low + high) >>> 1;
      if (lists.positionOf(middle) < position) low = middle + 1;
      else high = middle;
    }
    if (low + count > end || lists.positionOf(low) !== position) return none;
    return lists.positionOf(low + count - 1) < position + length ? low : none;
  }

  /** Appends the series of a run to the list of a link, or to a new list. @returns the link */
  #define(host: number, open: number, run: SampleRun): number {
    const { lists } = this;
    const link = open === none ? this.#addLink(host, lists.addOwn()) : open;
    const first = lists.series.length;
    const bytes = definitionsOf(this.entries, run);
    lists.define(bytes, definitionPositions(this.entries, run), this.hostIds[host]!);
    if (open === none) this.#remember(link);
    this.#announce(host, this.listOf(link), first);
    this.#work += Math.max(run.count, bytes.length / usualSeriesBytes);
    return link;
  }

  #addLink(host: number, list: number): number {
    const link = this.#links.add();
    const last = this.#hosts.get(host, ofHost.lastLink);
    this.#links.set(link, ofLink.list, list);
    this.#links.set(link, ofLink.next, none);
    this.#links.set(link, ofLink.lastRow, none);
    if (last === none) this.#hosts.set(host, ofHost.firstLink, link);
    else this.#links.set(last, ofLink.next, link);
    this.#hosts.set(host, ofHost.lastLink, link);
    return link;
  }

  #addRow(link: number, entry: number, first: number, end: number, base: number): void {
    const rows = this.#rows;
    const row = rows.add();
    rows.set(row, ofRow.entry, entry);
    rows.set(row, ofRow.first, first);
    rows.set(row, ofRow.end, end);
    rows.set(row, ofRow.base, base);
    rows.set(row, ofRow.previous, this.lastRowOf(link));
    this.#links.set(link, ofLink.lastRow, row);
  }

  /** Records the names and the targets that a list of a host has from a place on. */
  #announce(host: number, list: number, first: number): void {
    const { lists } = this;
    const listener = this.#listener;
    const firstRun = lists.firstRunOf(list);
    for (let run = lists.firstRunOf(list + 1) - 1; run >= firstRun && lists.endOf(run) > first; run--) {
      listener?.addName(host, lists.nameOf(run));
      this.#work += 1 / 8;
    }
    const ofHostsFirst = lists.firstPlaceOf(this.listOf(this.firstLinkOf(host)));
    let { labels } = lists.series[ofHostsFirst]!;
    if (first === ofHostsFirst) listener?.addTarget(host, labels);
    const end = lists.hasOneTarget(list) ? first + 1 : lists.firstPlaceOf(list + 1);
    for (let place = first; place < end; place++) {
      const own = lists.series[place]!.labels;
      if (haveSameTarget(own, labels)) continue;
      labels = own;
      this.#hosts.set(host, ofHost.hasOneTarget, 0);
      listener?.addTarget(host, labels);
    }
  }
}
