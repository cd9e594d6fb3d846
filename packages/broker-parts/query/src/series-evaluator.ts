import {
  lastValue,
  lookBackMs,
  type SampleRun,
  Window,
  type WindowFunction,
  withoutStaleMarkers,
} from "@mon/promql/internal";
import type { Instants } from "./instants.ts";
import { free } from "./memory.ts";
import { reduce, reducedEntriesMax } from "./reduce.ts";

/** Where the values of one series go, in order of time. */
export interface ValueSink {
  push(timestampMs: number, value: number): void;
}

/**
 * Turns the samples of one series into a value for each step. It receives consecutive runs of samples, which may be split
 * anywhere, and carries a few entries over from one run to the next.
 */
export class SeriesEvaluator {
  readonly #instants: Instants;
  readonly #function: WindowFunction | undefined;
  /** The index of the first instant that is not evaluated yet. */
  #next = 0;
  /** The samples of earlier runs that the next step still needs. */
  #kept: SampleRun | undefined;

  /** @param windowFunction - of (instant − step, instant]; undefined for the last value of (instant − 5 min, instant] */
  constructor(instants: Instants, windowFunction: WindowFunction | undefined) {
    this.#instants = instants;
    this.#function = windowFunction;
  }

  /** Takes the next samples, and gives the values that no later sample can change. The run is not kept. */
  add(run: SampleRun, sink: ValueSink): void {
    const added = this.#function === undefined ? run : withoutStaleMarkers(run);
    if (added.values.length === 0) return;
    const samples = this.#kept === undefined ? added : joined(this.#kept, added);
    const open = Math.min(this.#instants.indexFor(samples.timestampsMs.at(-1)! + 1), this.#instants.count);
    const window = this.#evaluate(samples, open, sink);
    this.#kept = window.moveTo(this.#instants.at(open)) ? this.#keep(window, samples) : undefined;
    if (samples !== added) for (const column of Object.values(samples)) free(column!);
  }

  /** Gives the values that are left. */
  finish(sink: ValueSink): void {
    if (this.#kept !== undefined) this.#evaluate(this.#kept, this.#instants.count, sink);
  }

  /** Evaluates the instants before an index. */
  #evaluate(samples: SampleRun, before: number, sink: ValueSink): Window {
    const instants = this.#instants;
    const apply = this.#function?.apply ?? lastValue;
    const window = new Window(samples, this.#function === undefined ? lookBackMs : instants.stepMs);
    for (let i = this.#next; i < before; ) {
      const value = window.moveTo(instants.at(i)) ? apply(window) : undefined;
      if (value !== undefined) sink.push(instants.at(i++), value);
      // The following windows are empty too, so skip to the step of the next sample.
      else i = instants.indexFor(samples.timestampsMs[window.end] ?? Number.POSITIVE_INFINITY);
    }
    this.#next = before;
    return window;
  }

  #keep(window: Window, samples: SampleRun): SampleRun {
    const { start, end } = window;
    if (this.#function === undefined) return copied(samples, end - 1, end);
    const reduced = end - start > reducedEntriesMax ? reduce(window, this.#function.keep) : undefined;
    return reduced ?? copied(samples, start, end);
  }
}

function copied({ timestampsMs, values, skipped }: SampleRun, start: number, end: number): SampleRun {
  return {
    timestampsMs: timestampsMs.slice(start, end),
    values: values.slice(start, end),
    skipped: skipped?.slice(start, end),
  };
}

function joined(first: SampleRun, second: SampleRun): SampleRun {
  const join = (name: keyof SampleRun): Float64Array => {
    const column = new Float64Array(first.values.length + second.values.length);
    column.set(first[name] ?? []);
    column.set(second[name] ?? [], first.values.length);
    return column;
  };
  const plain = { timestampsMs: join("timestampsMs"), values: join("values") };
  return (first.skipped ?? second.skipped) === undefined ? plain : { ...plain, skipped: join("skipped") };
}
