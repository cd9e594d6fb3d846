import type { TimeRange } from "@mon/store";
import { createSampleMemory, type GatheredSamples, type SampleMemory } from "../head/generation-index.ts";
import type { SelectedHost } from "../head/head-index.ts";
import { PartNumbers } from "../segments/series-parts.ts";
import type { HeadCopy } from "./head-copy.ts";

/** The length of a copy in numbers, unless one host needs more. From 256 KiB on, glibc maps new pages for each allocation. */
const copyLength = { min: 1_024, max: 30_000 } as const;
/** The work of copying a series and a host, in samples. */
const seriesWork = 8;
const hostWork = 100;

let scratch: SampleMemory | undefined;

/** Copies hosts out of the head. It runs on the main thread, so it creates no object for each series. */
export class HeadCopier {
  readonly #range: TimeRange;
  readonly #hold: (bytes: number) => void;
  readonly #copies: HeadCopy[] = [];
  readonly #shapes = new PartNumbers();
  /** The number of shapes whose keys are in closed copies. */
  #shapesSent = 0;
  #open: OpenCopy | undefined;

  /** @param hold - called before memory is allocated */
  constructor(range: TimeRange, hold: (bytes: number) => void) {
    this.#range = range;
    this.#hold = hold;
  }

  /** @returns the work that it took, in samples */
  readonly add = (host: SelectedHost): number => {
    scratch ??= createSampleMemory(copyLength.max);
    const samples = host.gather(this.#range, scratch);
    const kinds = host.hasMixedKinds ? host.kinds(this.#range) : undefined;
    const copy = this.#withRoomFor(2 * samples.timestampsAt);
    for (let i = 0; i < host.series.length; i++) {
      if (samples.starts[i] === samples.ends[i]) continue;
      const { shape, target, kind } = host.series[i]!;
      copy.series.push(
        this.#shapes.numberOf(host.shapes[shape]!),
        copy.targets.numberOf(host.targets[target]!),
        kinds?.[i] ?? kind,
      );
      appendRun(copy, samples, i);
    }
    return hostWork + seriesWork * host.series.length + samples.timestampsAt;
  };

  finish(): HeadCopy[] {
    this.#close();
    return this.#copies;
  }

  #withRoomFor(length: number): OpenCopy {
    const capacity = this.#open?.memory.numbers.length ?? 0;
    if (this.#open !== undefined && this.#open.used + length <= capacity) return this.#open;
    this.#close();
    const grown = Math.max(length, copyLength.min, Math.min(8 * capacity, copyLength.max));
    this.#hold(Float64Array.BYTES_PER_ELEMENT * grown);
    const memory = createSampleMemory(grown);
    this.#open = {
      targets: new PartNumbers(),
      series: [],
      layout: [],
      memory,
      used: 0,
    };
    return this.#open;
  }

  #close(): void {
    if (this.#open === undefined) return;
    const { targets, series, layout, memory } = this.#open;
    this.#open = undefined;
    this.#copies.push({
      newShapes: this.#shapes.parts.slice(this.#shapesSent).map(({ key }) => key),
      targets: targets.parts.map(({ key }) => key),
      series: new Uint32Array(series),
      runs: { numbers: memory.numbers, layout: new Int32Array(layout) },
    });
    this.#shapesSent = this.#shapes.parts.length;
  }
}

interface OpenCopy {
  readonly targets: PartNumbers;
  readonly series: number[];
  /** As in `PackedRuns`. */
  readonly layout: number[];
  readonly memory: SampleMemory;
  used: number;
}

/** Appends the samples of a series. It shares the timestamps of the run before, if they are equal. */
function appendRun(
  copy: OpenCopy,
  { starts, ends, memory: source, timestampsAt }: GatheredSamples,
  series: number,
): void {
  const { layout } = copy;
  const { numbers, words } = copy.memory;
  const start = starts[series]!;
  const length = ends[series]! - start;
  let timesAt = layout.at(-3) ?? 0;
  let isShared = layout.at(-4) === length;
  for (let i = 0; isShared && i < length; i++)
    isShared = numbers[timesAt + i] === source.numbers[timestampsAt + start + i];
  if (!isShared) {
    timesAt = copy.used;
    for (let i = 0; i < length; i++) numbers[timesAt + i] = source.numbers[timestampsAt + start + i]!;
    copy.used += length;
  }
  const valuesAt = copy.used;
  for (let i = 0; i < 2 * length; i++) words[2 * valuesAt + i] = source.words[2 * start + i]!;
  copy.used += length;
  layout.push(length, timesAt, valuesAt, -1);
}
