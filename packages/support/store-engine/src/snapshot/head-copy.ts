import type { Kind, Label } from "@mon/store";
import { type PackedRuns, unpackRuns } from "@mon/store/internal";
import { viewOf } from "../database/key.ts";
import type { HeadHosts, HeadSeries, HostInHead, SeriesVisitor } from "../head/entries.ts";
import type { HeadPart } from "../head/head-index.ts";
import { NumberTable } from "../segments/number-table.ts";
import type { Samples } from "../segments/page.ts";
import { ShapeList } from "../segments/shape-list.ts";
import { targetFromKey } from "../segments/target-keys.ts";

/** The selected samples of the head, for another thread. Flags are not copied. */
export interface HeadCopy {
  /** The name and the value of each distinct label. */
  readonly labels: readonly string[];
  readonly shapes: Pick<ShapeList, "numbers" | "starts">;
  /** The keys of the targets as UTF-8, and the offset of each, followed by the end of the last. */
  readonly targets: { readonly bytes: Uint8Array<ArrayBuffer>; readonly starts: Uint32Array<ArrayBuffer> };
  readonly batches: readonly CopiedBatch[];
}

/** The samples of some hosts. */
export interface CopiedBatch {
  /** The shape, the target and the kind of each run. The runs of a host follow each other. */
  readonly series: Uint32Array<ArrayBuffer>;
  readonly runs: PackedRuns;
}

/** Returns a part of the head that reads from a copy. It must be read with the range that was copied. */
export function headPartOf(copy: HeadCopy): HeadPart {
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
    *select({ filter, numbers, hold }, found) {
      const shapes = new Int32Array(list.length);
      for (let index = 0; index < list.length; index++) {
        const shape = list.at(index);
        shapes[index] = filter.wantsShape(shape) ? numbers.shapes.numberOf(shape) : unwanted;
        yield 1;
      }
      const { bytes, starts } = copy.targets;
      const text = Buffer.from(bytes.buffer);
      const view = viewOf(bytes);
      const targets = new Int32Array(starts.length - 1);
      for (let index = 0; index < targets.length; index++) {
        const start = starts[index]!;
        const end = starts[index + 1]!;
        const target = filter.takesAllTargets
          ? undefined
          : targetFromKey(text.toString(undefined, start, end));
        const isWanted =
          target === undefined || (filter.wantsHost(target.name) && filter.wantsTarget(target));
        targets[index] = isWanted ? numbers.targets.keys.numberOf(view, start, end) : unwanted;
        if (index % 64 === 63) yield 64;
      }
      const hosts = new CopiedHosts({ batches: copy.batches, shapes, targets }, hold);
      for (const [index, { series }] of copy.batches.entries()) {
        hosts.find(index, found);
        yield series.length / 3;
      }
    },
  };
}

const unwanted = -1;

/** The batches of a copy, with the reader's number for each of its shapes and targets. */
interface NumberedCopy extends Pick<HeadCopy, "batches"> {
  readonly shapes: Int32Array;
  readonly targets: Int32Array;
}

const ofSelection = { batch: 0, first: 1, end: 2 } as const;

/** Each selection is a range of consecutive wanted runs with the same target. Those are usually all runs of a host. */
class CopiedHosts implements HeadHosts {
  readonly #copy: NumberedCopy;
  readonly #selections: NumberTable;

  constructor(copy: NumberedCopy, hold: ((bytes: number) => void) | undefined) {
    this.#copy = copy;
    this.#selections = new NumberTable(Object.keys(ofSelection).length, hold);
  }

  find(batch: number, found: (hosts: HeadHosts, id: number) => void): void {
    const { batches, shapes, targets } = this.#copy;
    const { series } = batches[batch]!;
    for (let run = 0, first = 0; 3 * run < series.length; run++) {
      const target = series[3 * run + 1]!;
      if (shapes[series[3 * run]!] !== unwanted && targets[target] !== unwanted) {
        const next = 3 * run + 3;
        if (next < series.length && series[next + 1] === target && shapes[series[next]!] !== unwanted)
          continue;
        const id = this.#selections.add();
        this.#selections.set(id, ofSelection.batch, batch);
        this.#selections.set(id, ofSelection.first, first);
        this.#selections.set(id, ofSelection.end, run + 1);
        found(this, id);
      }
      first = run + 1;
    }
  }

  at(id: number): CopiedRuns {
    const selections = this.#selections;
    const batch = this.#copy.batches[selections.get(id, ofSelection.batch)]!;
    return new CopiedRuns(
      this.#copy,
      batch,
      selections.get(id, ofSelection.first),
      selections.get(id, ofSelection.end),
    );
  }

  visitSeries(id: number, visit: SeriesVisitor): number {
    const selections = this.#selections;
    const { batches, shapes, targets } = this.#copy;
    const { series } = batches[selections.get(id, ofSelection.batch)]!;
    const first = selections.get(id, ofSelection.first);
    const target = targets[series[3 * first + 1]!]!;
    for (let run = first; run < selections.get(id, ofSelection.end); run++)
      visit(target, shapes[series[3 * run]!]!);
    return target;
  }

  clear(): void {
    this.#selections.size = 0;
  }
}

/** Consecutive runs of one target. */
class CopiedRuns implements HostInHead {
  readonly series: readonly HeadSeries[];
  readonly #runs: PackedRuns;
  readonly #first: number;

  constructor(
    { shapes, targets }: NumberedCopy,
    { series: numbers, runs }: CopiedBatch,
    first: number,
    end: number,
  ) {
    const series = new Array<HeadSeries>(end - first);
    // The array holds only valid kinds.
    for (let i = 0, at = 3 * first; i < series.length; i++, at += 3)
      series[i] = {
        shape: shapes[numbers[at]!]!,
        target: targets[numbers[at + 1]!]!,
        kind: numbers[at + 2] as Kind,
      };
    this.series = series;
    this.#runs = runs;
    this.#first = first;
  }

  kinds(): Kind[] {
    return this.series.map(({ kind }) => kind);
  }

  samples(): Samples[] {
    return unpackRuns(this.#runs, this.#first, this.#first + this.series.length).map(
      ({ timestampsMs, values }) => ({
        timestampsMs,
        values,
        flags: undefined,
      }),
    );
  }
}
