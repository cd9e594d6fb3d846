import type { Kind, Label } from "@mon/store";
import { type PackedRuns, unpackRuns } from "@mon/store/internal";
import type { HeadSeries } from "../head/entries.ts";
import type { HeadPart, HostInHead } from "../head/head-index.ts";
import type { Samples } from "../segments/page.ts";
import type { SeriesPart } from "../segments/series-parts.ts";
import { ShapeList } from "../segments/shape-list.ts";

/** The selected samples of the head, for another thread. Flags are not copied. */
export interface HeadCopy {
  /** The name and the value of each distinct label. */
  readonly labels: readonly string[];
  readonly shapes: Pick<ShapeList, "numbers" | "starts">;
  /** The keys of the targets. */
  readonly targets: readonly string[];
  readonly batches: readonly CopiedBatch[];
}

/** The samples of some hosts. */
export interface CopiedBatch {
  /** The shape, the target and the kind of each run. The runs of a host follow each other. */
  readonly series: Uint32Array<ArrayBuffer>;
  readonly runs: PackedRuns;
}

/** Returns a part of the head that reads from a copy. It must be read with the range that was copied. */
export function headPartOf(copy: HeadCopy, partOf: (key: string) => SeriesPart): HeadPart {
  const labels: Label[] = [];
  for (let i = 0; i < copy.labels.length; i += 2)
    labels.push({ name: copy.labels[i]!, value: copy.labels[i + 1]! });
  const list = new ShapeList(
    { labelAt: (number) => labels[number]! },
    copy.shapes.numbers,
    copy.shapes.starts,
  );
  return {
    update: () => [],
    *select({ filter, numbers }, found) {
      const shapes = new Int32Array(list.length);
      for (let index = 0; index < list.length; index++) {
        const shape = list.at(index);
        shapes[index] = filter.wantsShape(shape) ? numbers.shapes.numberOf(shape) : unwanted;
        yield 1;
      }
      const parts = copy.targets.map(partOf);
      const targets = Int32Array.from(parts, (target) =>
        filter.wantsHost(target.name) && filter.wantsTarget(target)
          ? numbers.targets.numberOf(target)
          : unwanted,
      );
      for (const batch of copy.batches) {
        findRuns({ ...batch, shapes, targets, parts }, found);
        yield batch.series.length / 3;
      }
    },
  };
}

const unwanted = -1;

function findRuns(batch: NumberedBatch, found: (host: HostInHead) => void): void {
  const { series, shapes, targets } = batch;
  let first = 0;
  // Consecutive wanted runs with the same target are found together. Those are usually all runs of a host.
  for (let run = 0; 3 * run < series.length; run++) {
    const target = series[3 * run + 1]!;
    if (shapes[series[3 * run]!] !== unwanted && targets[target] !== unwanted) {
      const next = 3 * run + 3;
      if (next < series.length && series[next + 1] === target && shapes[series[next]!] !== unwanted) continue;
      found(new CopiedRuns(batch, first, run + 1));
    }
    first = run + 1;
  }
}

/** A batch, with the reader's number for each shape and target of the copy. */
interface NumberedBatch extends CopiedBatch {
  readonly shapes: Int32Array;
  readonly targets: Int32Array;
  readonly parts: readonly SeriesPart[];
}

/** Consecutive runs of one target. It lives as long as the query, so it creates the objects of its series only when they are needed. */
class CopiedRuns implements HostInHead {
  readonly hostId: string;
  readonly #batch: NumberedBatch;
  readonly #first: number;
  readonly #end: number;

  constructor(batch: NumberedBatch, first: number, end: number) {
    this.hostId = batch.parts[batch.series[3 * first + 1]!]!.name;
    this.#batch = batch;
    this.#first = first;
    this.#end = end;
  }

  get series(): HeadSeries[] {
    const { series: numbers, shapes, targets } = this.#batch;
    const series = new Array<HeadSeries>(this.#end - this.#first);
    // The array holds only valid kinds.
    for (let i = 0, at = 3 * this.#first; i < series.length; i++, at += 3)
      series[i] = {
        shape: shapes[numbers[at]!]!,
        target: targets[numbers[at + 1]!]!,
        kind: numbers[at + 2] as Kind,
      };
    return series;
  }

  kinds(): Kind[] {
    return this.series.map(({ kind }) => kind);
  }

  samples(): Samples[] {
    return unpackRuns(this.#batch.runs, this.#first, this.#end).map(({ timestampsMs, values }) => ({
      timestampsMs,
      values,
      flags: undefined,
    }));
  }
}
