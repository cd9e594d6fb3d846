import { type Series, type SeriesRun, seriesKey } from "@mon/store";
import { SeriesBuffer, type SeriesSlice } from "./series-buffer.ts";
import type { SeriesEvaluator } from "./series-evaluator.ts";

/** The bytes of one value with its timestamp. */
const valueBytes = 16;

/** One series under evaluation. */
interface SeriesState {
  readonly key: string;
  readonly buffer: SeriesBuffer;
  /** Absent for samples as stored. */
  readonly evaluator: SeriesEvaluator | undefined;
}

/** Series of one host that are evaluated together, and their values that wait to be taken. */
export class SeriesPass {
  readonly #states: Map<string, SeriesState> = new Map();
  /** The same states by series object, as stores use the same object in each result. */
  readonly #statesByObject: WeakMap<Series, SeriesState> = new WeakMap();
  readonly #hostId: string;
  readonly #createEvaluator: (() => SeriesEvaluator) | undefined;
  #buffered = 0;

  /** @param createEvaluator - absent for samples as stored */
  constructor(hostId: string, createEvaluator: (() => SeriesEvaluator) | undefined) {
    this.#hostId = hostId;
    this.#createEvaluator = createEvaluator;
  }

  /** The number of buffered values. */
  get buffered(): number {
    return this.#buffered;
  }

  /** Series that have had values taken. */
  get answered(): number {
    let answered = 0;
    for (const { buffer } of this.#states.values()) if (buffer.hasAnswered) answered++;
    return answered;
  }

  /** Adds the next samples of a series. The run is not kept. */
  add(run: SeriesRun): void {
    const { buffer, evaluator } = this.#stateOf(run.series);
    const before = buffer.length;
    if (evaluator === undefined) buffer.pushRun(run);
    else evaluator.add(run, buffer);
    this.#buffered += buffer.length - before;
  }

  #stateOf(series: Series): SeriesState {
    const known = this.#statesByObject.get(series);
    if (known !== undefined) return known;
    const key = seriesKey(series);
    const state = this.#states.get(key) ?? {
      key,
      buffer: new SeriesBuffer(this.#hostId, series),
      evaluator: this.#createEvaluator?.(),
    };
    this.#states.set(key, state);
    this.#statesByObject.set(series, state);
    return state;
  }

  /** Finishes series one after the other. Yields how many values each had left. */
  *finish(): Generator<number, void, void> {
    for (const { buffer, evaluator } of this.#states.values()) {
      const before = buffer.length;
      evaluator?.finish(buffer);
      const left = buffer.length - before;
      this.#buffered += left;
      yield left;
    }
  }

  /**
   * Yields all buffered values, in order of series key, in batches of about `batchBytesMax`. A value counts as 16 bytes, and a
   * character of a series' name and labels as 1.
   */
  *take(
    batchBytesMax: number,
  ): Generator<{ readonly slices: SeriesSlice[]; readonly bytes: number }, void, void> {
    let batch: SeriesSlice[] = [];
    let room = batchBytesMax;
    const filled = [...this.#states.values()].filter(({ buffer }) => buffer.length > 0);
    for (const { buffer } of filled.sort((a, b) => (a.key < b.key ? -1 : 1))) {
      while (buffer.length > 0) {
        const fitting = Math.floor((room - buffer.identitySize) / valueBytes);
        if (fitting < 1 && batch.length > 0) {
          yield { slices: batch, bytes: batchBytesMax - room };
          batch = [];
          room = batchBytesMax;
          continue;
        }
        const slice = buffer.shift(Math.max(1, fitting));
        this.#buffered -= slice.values.length;
        batch.push(slice);
        room -= buffer.identitySize + slice.values.length * valueBytes;
      }
    }
    if (batch.length > 0) yield { slices: batch, bytes: batchBytesMax - room };
  }
}
