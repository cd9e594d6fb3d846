import { blockStart } from "@mon/store";
import type { Hash64 } from "@mon/store/internal";
import type { Row } from "../head/entries.ts";
import { type GenerationIndex, none } from "../head/generation-index.ts";
import { NumberTable } from "../segments/number-table.ts";
import { haveSameTarget, shapeOf, targetOf } from "../segments/series-parts.ts";
import { ShapeNumbers } from "../segments/shape-numbers.ts";
import { hashOfPart, SampleSum } from "./sample-sum.ts";

/** The hashes of this many shapes are cached between lists, which is enough for the hosts of a uniform fleet. */
const cachedShapesMax = 16_384;
/** The work of hashing a shape or a target, in samples. */
const partWork = 100;

/** The two halves of a hash, which are 0 until it is computed. */
const ofHash = { low: 0, high: 1 } as const;

/** Computes the checksums of a generation's partitions when they are first needed, and later only adds the new rows. */
export class HeadHasher {
  readonly #index: GenerationIndex;
  /** The hash of the shape at each place. */
  readonly #shapeHashes = new NumberTable(2);
  /** The hash of the target of each link whose list has one target. */
  readonly #targetHashes = new NumberTable(2);
  /** For the other links, the hash of the target at each place of the list. */
  readonly #targetsOfLink = new Map<number, Hash64[]>();
  #cached = { shapes: new ShapeNumbers(), hashes: [] as Hash64[] };
  /** For each host, the checksums of its blocks. */
  readonly #sums: (SampleSum[] | undefined)[] = [];
  /** For each host, its first row that is neither in its checksums nor in {@link #queues}. */
  readonly #nextRows = new NumberTable(1);
  /** The rows that some hosts have yet to add, each with its link, the oldest last. */
  readonly #queues = new Map<number, { readonly link: number; readonly row: number }[]>();
  #work = 0;

  constructor(index: GenerationIndex) {
    this.#index = index;
  }

  checksums(host: number): Iterable<SampleSum> {
    return this.#sums[host] ?? [];
  }

  /** Adds the next row of a host, if its entry is below `entries`. @returns the work in samples, or 0 if there is no such row */
  hashNext(host: number, entries: number): number {
    const index = this.#index;
    const queue = this.#queues.get(host) ?? this.#newRowsOf(host);
    const next = queue.at(-1);
    if (next === undefined) return 0;
    this.#queues.set(host, queue);
    if (index.entryOf(next.row) >= entries) return 0;
    queue.pop();
    if (queue.length === 0) this.#queues.delete(host);
    const row = index.rowAt(next.link, next.row, 0);
    this.#work = 1 + (row.end - row.first) * (row.columns?.timestampsMs.length ?? 1);
    this.#addRow(this.#sumOf(host, blockStart(index.hostIds[host]!, row.timestampMs)), host, next.link, row);
    return this.#work;
  }

  #newRowsOf(host: number): { link: number; row: number }[] {
    const index = this.#index;
    while (this.#nextRows.size <= host) this.#nextRows.add();
    const first = this.#nextRows.get(host, 0);
    const rows: { link: number; row: number }[] = [];
    for (let link = index.firstLinkOf(host); link !== none; link = index.nextLink(link))
      for (let row = index.lastRowOf(link); row >= first; row = index.previousRow(row))
        rows.push({ link, row });
    rows.sort((a, b) => b.row - a.row);
    if (rows.length > 0) this.#nextRows.set(host, 0, rows[0]!.row + 1);
    return rows;
  }

  #sumOf(host: number, blockStartMs: number): SampleSum {
    while (this.#sums.length <= host) this.#sums.push(undefined);
    const sums = this.#sums[host];
    const known = sums?.findLast((sum) => sum.blockStartMs === blockStartMs);
    if (known !== undefined) return known;
    const sum = new SampleSum(blockStartMs);
    if (sums === undefined) this.#sums[host] = [sum];
    else sums.push(sum);
    return sum;
  }

  #hashShape(place: number): Hash64 {
    if (this.#cached.shapes.size > cachedShapesMax) this.#cached = { shapes: new ShapeNumbers(), hashes: [] };
    const { shapes, hashes } = this.#cached;
    const series = this.#index.lists.series[place]!;
    const shape = shapes.numberOf(series);
    this.#work += hashes[shape] === undefined ? partWork : 4;
    hashes[shape] ??= hashOfPart(shapeOf(series));
    return hashes[shape];
  }

  #hashTarget(host: number, place: number): Hash64 {
    this.#work += partWork;
    return hashOfPart(targetOf(this.#index.hostIds[host]!, this.#index.lists.series[place]!.labels));
  }

  /** Returns the hashes of the targets of a list that has several, from its first place to `end`. */
  #targetsOf(host: number, link: number, end: number): Hash64[] {
    const { lists } = this.#index;
    const first = lists.firstPlaceOf(this.#index.listOf(link));
    const hashes = this.#targetsOfLink.get(link) ?? [];
    this.#targetsOfLink.set(link, hashes);
    for (let place = first + hashes.length; place < end; place++) {
      const isSame =
        place > first && haveSameTarget(lists.series[place]!.labels, lists.series[place - 1]!.labels);
      hashes.push(isSame ? hashes.at(-1)! : this.#hashTarget(host, place));
    }
    return hashes;
  }

  #addRow(sum: SampleSum, host: number, link: number, row: Row): void {
    const { first, end, timestampMs, view, base, offsets, columns } = row;
    const { lists } = this.#index;
    const list = this.#index.listOf(link);
    const firstOfList = lists.firstPlaceOf(list);
    const flags = lists.flags.size === 0 ? undefined : lists.flags;
    const shape = { low: 0, high: 0 };
    const target = { low: 0, high: 0 };
    const targets = lists.hasOneTarget(list) ? undefined : this.#targetsOf(host, link, end);
    if (targets === undefined && !load(this.#targetHashes, link, target))
      store(this.#targetHashes, link, Object.assign(target, this.#hashTarget(host, first)));
    const words =
      columns && new Int32Array(columns.values.buffer, columns.values.byteOffset, 2 * columns.values.length);
    for (let place = first; place < end; place++) {
      if (!load(this.#shapeHashes, place, shape))
        store(this.#shapeHashes, place, Object.assign(shape, this.#hashShape(place)));
      sum.beginSeries(shape, targets === undefined ? target : targets[place - firstOfList]!);
      const flag = flags?.get(place) ?? 0;
      if (columns !== undefined) {
        const { timestampsMs } = columns;
        for (
          let i = 0, at = 2 * (columns.base + columns.stride * place);
          i < timestampsMs.length;
          i++, at += 2
        )
          sum.add(timestampsMs[i]!, words![at]!, words![at + 1]!, flag);
        continue;
      }
      const offset = offsets === undefined ? 8 * (place - first) : offsets[place - first]!;
      if (offset < 0) sum.add(timestampMs, 0, 0, flag);
      else
        sum.add(
          timestampMs,
          view.getInt32(base + offset, true),
          view.getInt32(base + offset + 4, true),
          flag,
        );
    }
  }
}

/** Copies a hash out of a table. @returns whether it was known */
function load(table: NumberTable, row: number, hash: { low: number; high: number }): boolean {
  if (row >= table.size) return false;
  hash.low = table.get(row, ofHash.low);
  hash.high = table.get(row, ofHash.high);
  return (hash.low | hash.high) !== 0;
}

function store(table: NumberTable, row: number, { low, high }: Hash64): void {
  while (table.size <= row) table.add();
  table.set(row, ofHash.low, low);
  table.set(row, ofHash.high, high);
}
