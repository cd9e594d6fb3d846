import type { Kind, TimeRange } from "@mon/store";
import { type PackedRuns, packRuns, unpackRuns } from "@mon/store/internal";
import type { HeadSeries } from "../head/generation-index.ts";
import type { HeadPart, HostInHead } from "../head/head-index.ts";
import type { Samples } from "../segments/page.ts";
import { PartNumbers, partFromKey, type SeriesPart, StoredTarget } from "../segments/series-parts.ts";

/** The selected samples of some hosts in the head, for another thread. Flags are not copied. */
export interface HeadCopy {
  /** The keys of the parts. */
  readonly shapes: readonly string[];
  readonly targets: readonly string[];
  /** The shape, the target and the kind of each run. The runs of a host follow each other. */
  readonly series: Uint32Array<ArrayBuffer>;
  readonly runs: PackedRuns;
}

/** A copy is full when it has this many samples, which take about a millisecond. Each series counts as `perSeries` more. */
const copySize = { samples: 65_536, perSeries: 64 } as const;

export class HeadCopyBuilder {
  readonly #shapes = new PartNumbers();
  readonly #targets = new PartNumbers();
  readonly #series: number[] = [];
  readonly #runs: Samples[] = [];
  #size = 0;

  get isFull(): boolean {
    return this.#size >= copySize.samples;
  }

  add(host: HostInHead, range: TimeRange): void {
    const samples = host.samples(range);
    const kinds = host.kinds(range);
    for (let i = 0; i < samples.length; i++) {
      this.#size += copySize.perSeries + samples[i]!.values.length;
      if (kinds[i] === undefined) continue;
      const { shape, target } = host.series[i]!;
      this.#series.push(
        this.#shapes.numberOf(host.shapes[shape]!),
        this.#targets.numberOf(host.targets[target]!),
        kinds[i]!,
      );
      this.#runs.push(samples[i]!);
    }
  }

  finish(beforeAllocating: (bytes: number) => void): HeadCopy {
    return {
      shapes: this.#shapes.parts.map(({ key }) => key),
      targets: this.#targets.parts.map(({ key }) => key),
      series: new Uint32Array(this.#series),
      runs: packRuns(this.#runs, beforeAllocating),
    };
  }
}

/** Returns a part of the head that reads from a copy. It must be read with the range that was copied. */
export function headPartOf({ series, runs, ...keys }: HeadCopy): HeadPart {
  return {
    update: () => [],
    *select(filter, found) {
      const shapes = keys.shapes.map(partFromKey);
      // A host id has no character that JSON escapes.
      const targets = keys.targets.map((key) => new StoredTarget(key, key.slice(2, key.indexOf('"', 2))));
      const wantedShapes = shapes.map((shape) => filter.wantsShape(shape));
      const wantedTargets = targets.map(
        (target) => filter.wantsHost(target.name) && filter.wantsTarget(target),
      );
      const hosts: CopiedHost[] = [];
      for (let run = 0; 3 * run < series.length; run++) {
        const shape = series[3 * run]!;
        const target = series[3 * run + 1]!;
        if (!wantedShapes[shape] || !wantedTargets[target]) continue;
        const hostId = targets[target]!.name;
        if (hosts.at(-1)?.hostId !== hostId) hosts.push(new CopiedHost(hostId, shapes, targets, runs));
        // The array holds only valid kinds.
        hosts.at(-1)!.series.push({ shape, target, kind: series[3 * run + 2] as Kind, run });
      }
      for (const host of hosts) found(host);
      yield series.length / 3;
    },
  };
}

class CopiedHost implements HostInHead {
  readonly hostId: string;
  readonly series: (HeadSeries & { readonly run: number })[] = [];
  readonly shapes: readonly SeriesPart[];
  readonly targets: readonly SeriesPart[];
  readonly #runs: PackedRuns;

  constructor(
    hostId: string,
    shapes: readonly SeriesPart[],
    targets: readonly SeriesPart[],
    runs: PackedRuns,
  ) {
    this.hostId = hostId;
    this.shapes = shapes;
    this.targets = targets;
    this.#runs = runs;
  }

  kinds(): Kind[] {
    return this.series.map(({ kind }) => kind);
  }

  samples(): Samples[] {
    const first = this.series[0]!.run;
    const runs = unpackRuns(this.#runs, first, this.series.at(-1)!.run + 1);
    return this.series.map(({ run }) => {
      const { timestampsMs, values } = runs[run - first]!;
      return { timestampsMs, values, flags: undefined };
    });
  }
}
