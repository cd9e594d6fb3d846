import type { Kind } from "@mon/store";
import { type PackedRuns, unpackRuns } from "@mon/store/internal";
import type { HeadSeries } from "../head/generation-index.ts";
import type { HeadPart, HostInHead } from "../head/head-index.ts";
import type { Samples } from "../segments/page.ts";
import type { SeriesPart } from "../segments/series-parts.ts";

/** The selected samples of some hosts in the head, for another thread. Flags are not copied. */
export interface HeadCopy {
  /** The keys of the shapes that no earlier copy has. Shapes are numbered across all copies of a snapshot. */
  readonly newShapes: readonly string[];
  /** The keys of this copy's targets. */
  readonly targets: readonly string[];
  /** The shape, the target and the kind of each run. The runs of a host follow each other. */
  readonly series: Uint32Array<ArrayBuffer>;
  readonly runs: PackedRuns;
}

/** Returns a part of the head that reads from all copies of a snapshot. It must be read with the range that was copied. */
export function headPartOf(copies: readonly HeadCopy[], partOf: (key: string) => SeriesPart): HeadPart {
  return {
    update: () => [],
    *select(filter, found) {
      const shapes: SeriesPart[] = [];
      const wantedShapes: boolean[] = [];
      for (const { series, runs, ...keys } of copies) {
        for (const shape of keys.newShapes.map(partOf)) {
          shapes.push(shape);
          wantedShapes.push(filter.wantsShape(shape));
        }
        const targets = keys.targets.map(partOf);
        const wantedTargets = targets.map(
          (target) => filter.wantsHost(target.name) && filter.wantsTarget(target),
        );
        findRuns({ series, runs, shapes, targets }, wantedShapes, wantedTargets, found);
        yield series.length / 3;
      }
    },
  };
}

function findRuns(
  copy: DecodedCopy,
  wantedShapes: readonly boolean[],
  wantedTargets: readonly boolean[],
  found: (host: HostInHead) => void,
): void {
  const { series } = copy;
  let first = 0;
  // Consecutive wanted runs with the same target are found together. Those are usually all runs of a host.
  for (let run = 0; 3 * run < series.length; run++) {
    const target = series[3 * run + 1]!;
    if (wantedShapes[series[3 * run]!] && wantedTargets[target]) {
      if (3 * run + 3 < series.length && series[3 * run + 4] === target && wantedShapes[series[3 * run + 3]!])
        continue;
      found(new CopiedRuns(copy, first, run + 1));
    }
    first = run + 1;
  }
}

type DecodedCopy = Pick<HeadCopy, "series" | "runs"> & Pick<HostInHead, "shapes" | "targets">;

/** Consecutive runs of one target. It lives as long as the query, so it creates the objects of its series only when they are needed. */
class CopiedRuns implements HostInHead {
  readonly hostId: string;
  readonly shapes: readonly SeriesPart[];
  readonly targets: readonly SeriesPart[];
  readonly #copy: DecodedCopy;
  readonly #first: number;
  readonly #end: number;

  constructor(copy: DecodedCopy, first: number, end: number) {
    this.hostId = copy.targets[copy.series[3 * first + 1]!]!.name;
    this.shapes = copy.shapes;
    this.targets = copy.targets;
    this.#copy = copy;
    this.#first = first;
    this.#end = end;
  }

  get series(): HeadSeries[] {
    const numbers = this.#copy.series;
    const series = new Array<HeadSeries>(this.#end - this.#first);
    // The array holds only valid kinds.
    for (let i = 0, at = 3 * this.#first; i < series.length; i++, at += 3)
      series[i] = { shape: numbers[at]!, target: numbers[at + 1]!, kind: numbers[at + 2] as Kind };
    return series;
  }

  kinds(): Kind[] {
    return this.series.map(({ kind }) => kind);
  }

  samples(): Samples[] {
    return unpackRuns(this.#copy.runs, this.#first, this.#end).map(({ timestampsMs, values }) => ({
      timestampsMs,
      values,
      flags: undefined,
    }));
  }
}
