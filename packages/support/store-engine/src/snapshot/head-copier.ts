import type { TimeRange } from "@mon/store";
import { createSampleMemory, type GatheredSamples, type SampleMemory } from "../head/gathered-samples.ts";
import type { SeriesNumbers } from "../head/head-selector.ts";
import type { SelectedHost } from "../head/selected-host.ts";
import { ShapeNumbers } from "../segments/shape-numbers.ts";
import { TargetTable } from "../segments/target-table.ts";
import type { CopiedBatch, HeadCopy } from "./head-copy.ts";

/** The length of a copy in numbers, unless one host needs more. From 256 KiB on, glibc maps new pages for each allocation. */
const copyLength = { min: 1_024, max: 30_000 } as const;
/** The work of copying a series and a host, in samples. */
const seriesWork = 8;
const hostWork = 100;
/** The approximate memory of a label in the other thread, without its text. */
const copiedLabelBytes = 100;

let scratch: SampleMemory | undefined;

/** Copies hosts out of the head. It runs on the main thread, so it creates no object for each series. */
export class HeadCopier implements SeriesNumbers {
  readonly shapes: ShapeNumbers = new ShapeNumbers();
  readonly targets: TargetTable;
  readonly #range: TimeRange;
  readonly #hold: (bytes: number) => void;
  readonly #batches: CopiedBatch[] = [];
  #open: OpenCopy | undefined;

  /** @param hold - called before memory is allocated */
  constructor(range: TimeRange, hold: (bytes: number) => void) {
    this.#range = range;
    this.#hold = hold;
    this.targets = new TargetTable(hold);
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
      copy.series.push(shape, target, kinds?.[i] ?? kind);
      appendRun(copy, samples, i);
    }
    return hostWork + seriesWork * host.series.length + samples.timestampsAt;
  };

  finish(): HeadCopy {
    this.#close();
    const labels: string[] = [];
    let textBytes = 0;
    for (const { name, value } of this.shapes.labels) {
      labels.push(name, value);
      textBytes += copiedLabelBytes + name.length + value.length;
    }
    const { keys } = this.targets;
    const { numbers, starts } = this.shapes.list();
    this.#hold(textBytes + numbers.byteLength + starts.byteLength);
    return {
      labels,
      shapes: { numbers: numbers.slice(), starts },
      targets: {
        bytes: keys.bytes,
        starts: new Uint32Array(keys.size + 1).map((_, number) => keys.startOf(number)),
      },
      batches: this.#batches,
    };
  }

  #withRoomFor(length: number): OpenCopy {
    const capacity = this.#open?.numbers.length ?? 0;
    if (this.#open !== undefined && this.#open.used + length <= capacity) return this.#open;
    this.#close();
    const grown = Math.max(length, copyLength.min, Math.min(8 * capacity, copyLength.max));
    this.#hold(Float64Array.BYTES_PER_ELEMENT * grown);
    const numbers = new Float64Array(grown);
    this.#open = {
      series: [],
      layout: [],
      numbers,
      words: new Int32Array(numbers.buffer),
      used: 0,
    };
    return this.#open;
  }

  #close(): void {
    if (this.#open === undefined) return;
    const { series, layout, numbers } = this.#open;
    this.#open = undefined;
    this.#hold(Int32Array.BYTES_PER_ELEMENT * (series.length + layout.length));
    this.#batches.push({
      series: new Uint32Array(series),
      runs: { numbers, layout: new Int32Array(layout) },
    });
  }
}

interface OpenCopy {
  readonly series: number[];
  /** As in `PackedRuns`. */
  readonly layout: number[];
  readonly numbers: Float64Array<ArrayBuffer>;
  readonly words: Int32Array;
  used: number;
}

/** Appends the samples of a series. It shares the timestamps of the run before, if they are equal. */
function appendRun(
  copy: OpenCopy,
  { starts, ends, memory: source, timestampsAt }: GatheredSamples,
  series: number,
): void {
  const { layout } = copy;
  const { numbers, words } = copy;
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
