import { blockStart } from "@mon/store";
import type { Hash64 } from "@mon/store/internal";
import type { Row } from "../head/entries.ts";
import type { HostIndex } from "../head/host-index.ts";
import { type SeriesList, targetLabelsAt } from "../head/series-lists.ts";
import { type SeriesPart, shapeOf } from "../segments/series-parts.ts";
import { ShapeNumbers } from "../segments/shape-numbers.ts";
import { hashOfPart, SampleSum } from "./sample-sum.ts";

/** The hashes of this many shapes are cached between lists, which is enough for the hosts of a uniform fleet. */
const cachedShapesMax = 16_384;
/** The work of hashing a shape, in samples. */
const shapeWork = 100;

/** Computes the checksums of a generation's partitions when they are first needed, and later only adds the new rows. */
export class HeadHasher {
  /** The two halves of the hash of the shape at each place. */
  readonly #hashesOfList = new Map<SeriesList, Int32Array>();
  readonly #hashOfTarget = new Map<SeriesPart, Hash64>();
  #cached = { shapes: new ShapeNumbers(), hashes: [] as Hash64[] };
  /** By host and by the start of the block. */
  readonly #sums = new Map<string, Map<number, SampleSum>>();
  /** The number of each host's rows that are in its checksums. */
  readonly #hashedRows = new Map<HostIndex, number>();

  checksums(hostId: string): Iterable<SampleSum> {
    return this.#sums.get(hostId)?.values() ?? [];
  }

  /** Adds the next row of a host, if its entry is below `entries`. @returns the work in samples, or 0 if there is no such row */
  hashNext(host: HostIndex, entries: number): number {
    const hashed = this.#hashedRows.get(host) ?? 0;
    const row = hashed < host.rowCount ? host.rowAt(hashed) : undefined;
    if (row === undefined || row.entry >= entries) return 0;
    const list = host.lists[row.list]!;
    if ((this.#hashesOfList.get(list)?.length ?? 0) < 2 * row.end) return this.#hashShapes(list);
    this.#hashedRows.set(host, hashed + 1);
    const blockStartMs = blockStart(host.hostId, row.timestampMs);
    const sums = this.#sums.get(host.hostId) ?? new Map<number, SampleSum>();
    const sum = sums.get(blockStartMs) ?? new SampleSum(blockStartMs);
    this.#sums.set(host.hostId, sums.set(blockStartMs, sum));
    this.#addRow(sum, host, row);
    return 1 + (row.end - row.first) * (row.columns?.timestampsMs.length ?? 1);
  }

  /** @returns the work that it took */
  #hashShapes(list: SeriesList): number {
    if (this.#cached.shapes.size > cachedShapesMax) this.#cached = { shapes: new ShapeNumbers(), hashes: [] };
    const { shapes, hashes } = this.#cached;
    const known = shapes.size;
    const words = new Int32Array(2 * list.series.length);
    // The list may have grown since it was hashed.
    const hashed = this.#hashesOfList.get(list) ?? [];
    words.set(hashed);
    for (let place = hashed.length / 2; place < list.series.length; place++) {
      const series = list.series[place]!;
      const shape = shapes.numberOf(series);
      hashes[shape] ??= hashOfPart(shapeOf(series));
      words[2 * place] = hashes[shape].low;
      words[2 * place + 1] = hashes[shape].high;
    }
    this.#hashesOfList.set(list, words);
    return 1 + 2 * (words.length - hashed.length) + shapeWork * (shapes.size - known);
  }

  #targetHash(target: SeriesPart): Hash64 {
    if (!this.#hashOfTarget.has(target)) this.#hashOfTarget.set(target, hashOfPart(target));
    return this.#hashOfTarget.get(target)!;
  }

  #addRow(
    sum: SampleSum,
    host: HostIndex,
    { list, first, end, timestampMs, view, base, offsets, columns }: Row,
  ): void {
    const own = host.lists[list]!;
    const { flags } = own;
    const hashes = this.#hashesOfList.get(own)!;
    const shape = { low: 0, high: 0 };
    const words =
      columns && new Int32Array(columns.values.buffer, columns.values.byteOffset, 2 * columns.values.length);
    let target: Hash64 | undefined;
    for (let place = first; place < end; place++) {
      if (target === undefined || targetLabelsAt(own, place) !== targetLabelsAt(own, place - 1))
        target = this.#targetHash(host.targets.get(targetLabelsAt(own, place))!);
      shape.low = hashes[2 * place]!;
      shape.high = hashes[2 * place + 1]!;
      sum.beginSeries(shape, target);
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
      const offset = offsets === undefined ? 8 * place : offsets[place]!;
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
