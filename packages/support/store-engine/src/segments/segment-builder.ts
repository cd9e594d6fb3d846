import { blockMs, type Kind } from "@mon/store";
import type { BlobAddress, WorkerBlobs } from "../blobs/blobs.ts";
import { firstFrom } from "../chunks/block-walk.ts";
import { HostBlocks } from "../host-blocks.ts";
import { type SegmentInfo, windowOf } from "./format.ts";
import type { Samples } from "./page.ts";
import { PageTable } from "./page-table.ts";
import { SegmentWriter } from "./segment-writer.ts";
import type { SeriesPart } from "./series-parts.ts";
import { ShapeKeys } from "./shape-keys.ts";
import { ShapeNumbers } from "./shape-numbers.ts";
import { TargetTable } from "./target-table.ts";

/** Where new segments go. */
export interface SegmentOutput {
  readonly blobs: BlobAddress;
  /** Digits that no other job has. They start the names of the files. */
  readonly job: string;
  readonly windowHours: number;
  /** A segment gets a label index if it has more shapes than this. By default, the option's default applies. */
  readonly unindexedShapesMax?: number | undefined;
}

/** The part of a series' samples that lies in one block. */
interface Cut {
  readonly from: number;
  readonly to: number;
  /** The time set in the table. */
  readonly times: number;
  readonly table: PageTable;
}

export function segmentName(job: string, startHour: number): string {
  return `${job}_${startHour}.seg`;
}

/**
 * Makes segments from samples that come host by host. Pages are encoded as they come, while a host's samples are in the processor's
 * cache, and are sorted by series when the files are written.
 */
export class SegmentBuilder {
  readonly shapes: ShapeNumbers = new ShapeNumbers();
  readonly targets: TargetTable = new TargetTable();
  readonly #blobs: WorkerBlobs;
  readonly #output: SegmentOutput;
  /** The pages of each window, keyed by the window's first hour. */
  readonly #tables = new Map<number, PageTable>();
  #last:
    | { readonly hostId: string; readonly timestampsMs: Float64Array; readonly cuts: readonly Cut[] }
    | undefined;

  constructor(blobs: WorkerBlobs, output: SegmentOutput) {
    this.#blobs = blobs;
    this.#output = output;
  }

  /**
   * Adds samples of a series. Further samples of the same series must be in later blocks.
   *
   * @param shape - a number of {@link SegmentBuilder.shapes}
   * @param target - a number of {@link SegmentBuilder.targets}
   */
  add(shape: number, target: number, kind: Kind, { timestampsMs, values, flags }: Samples): void {
    for (const { from, to, times, table } of this.#cutsOf(this.targets.hostIdAt(target), timestampsMs)) {
      const isWhole = to - from === values.length;
      table.add(
        shape,
        target,
        kind,
        times,
        isWhole ? values : values.subarray(from, to),
        flags?.subarray(from, to),
      );
    }
  }

  /** Writes one segment for each window that has samples. The builder cannot be used afterwards. */
  write(): SegmentInfo[] {
    const keys = new ShapeKeys(this.shapes);
    const targetRanks = this.targets.ranks();
    return [...this.#tables].flatMap(
      ([startHour, table]) => this.#writeWindow(startHour, table, keys, targetRanks) ?? [],
    );
  }

  #cutsOf(hostId: string, timestampsMs: Float64Array): readonly Cut[] {
    const last = this.#last;
    if (last?.hostId === hostId && areEqual(last.timestampsMs, timestampsMs)) return last.cuts;
    const blocks = new HostBlocks(hostId);
    const cuts: Cut[] = [];
    for (let from = 0, to = 0; from < timestampsMs.length; from = to) {
      const blockStartMs = blocks.startOf(timestampsMs[from]!);
      to = firstFrom(timestampsMs, blockStartMs + blockMs);
      const table = this.#tableOf(blockStartMs);
      cuts.push({ from, to, times: table.addTimes(blockStartMs, timestampsMs, from, to), table });
    }
    this.#last = { hostId, timestampsMs, cuts };
    return cuts;
  }

  #tableOf(blockStartMs: number): PageTable {
    const { startHour } = windowOf(blockStartMs, this.#output.windowHours);
    let table = this.#tables.get(startHour);
    if (table === undefined) {
      table = new PageTable();
      this.#tables.set(startHour, table);
    }
    return table;
  }

  #writeWindow(
    startHour: number,
    table: PageTable,
    keys: ShapeKeys,
    targetRanks: Int32Array,
  ): SegmentInfo | undefined {
    using pages = table;
    const byRank = new Int32Array(targetRanks.length).fill(-1);
    for (const target of pages.targets) byRank[targetRanks[target]!] = target;
    const used = byRank.filter((target) => target >= 0);
    const indexes = new Int32Array(targetRanks.length);
    for (const [index, target] of used.entries()) indexes[target] = index;
    const { job, windowHours: hours, unindexedShapesMax } = this.#output;
    using writer = new SegmentWriter(this.#blobs, {
      name: segmentName(job, startHour),
      startHour,
      hours,
      level: 0,
      unindexedShapesMax,
      targetKeys: Array.from(used, (target) => this.targets.keyAt(target)),
    });
    let last: { readonly shape: number; readonly part: SeriesPart } | undefined;
    pages.forEachSeries(keys.ranks, targetRanks, (shape, target, own) => {
      if (last?.shape !== shape) last = { shape, part: keys.partOf(shape) };
      writer.addSeries(last.part, indexes[target]!, own);
    });
    return writer.finish();
  }
}

export function areEqual(a: Float64Array, b: Float64Array): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
