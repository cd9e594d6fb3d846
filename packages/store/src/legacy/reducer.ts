import type { Chunk } from "../chunk/chunk.ts";
import { type Summary, summarize } from "../chunk/summary.ts";
import type { SeriesRun } from "../read/columns.ts";
import { edgeFrom, type Reduction } from "../read/reduction.ts";
import type { TimeRange } from "../sample/time-range.ts";

/** A column after a reduction. */
export type ReducedRun = Omit<SeriesRun, "series">;

/** Reads and reduces the columns of chunks. The caller must ensure that no other chunk or fragment overlaps them. */
export class Reducer {
  readonly #reduction: Reduction;
  #decoded = new Float64Array(0);
  #cells: { readonly timestampsMs?: Float64Array; readonly ends: readonly number[] } = { ends: [] };
  /** The result. */
  #timestampsMs = new Float64Array(0);
  #values = new Float64Array(0);
  #skipped = new Float64Array(0);
  #length = 0;

  constructor(reduction: Reduction) {
    this.#reduction = reduction;
  }

  /** Whether a column is read from the chunk's header alone. @throws {StoreError} STORE_CHUNK_INVALID */
  isSummarized(chunk: Chunk, index: number, { startMs, endMs }: TimeRange): boolean {
    if (this.#reduction.keep === "counter" || !chunk.hasSummary(index)) return false;
    return (
      chunk.startMs >= startMs && chunk.endMs <= Math.min(endMs, edgeFrom(this.#reduction, chunk.startMs))
    );
  }

  /**
   * Returns the entries of a column within a range, as views that are valid until the next call.
   *
   * @throws {StoreError} STORE_CHUNK_INVALID
   */
  read(chunk: Chunk, index: number, range: TimeRange): ReducedRun {
    this.#length = 0;
    if (this.isSummarized(chunk, index, range)) {
      const summary = chunk.summaryOf(index);
      this.#reserve(2);
      this.#addCell(summary.firstMs, summary.lastMs, summary.count, summary);
    } else {
      const timestampsMs = chunk.readInto(index, range, this.#reserve);
      const values = this.#decoded.subarray(0, timestampsMs.length);
      if (!this.#reduce(timestampsMs, values)) return { timestampsMs, values };
    }
    return {
      timestampsMs: this.#timestampsMs.subarray(0, this.#length),
      values: this.#values.subarray(0, this.#length),
      skipped: this.#skipped.subarray(0, this.#length),
    };
  }

  readonly #reserve = (length: number): Float64Array => {
    if (length > this.#decoded.length) {
      this.#decoded = new Float64Array(2 * length);
      this.#timestampsMs = new Float64Array(2 * length);
      this.#values = new Float64Array(2 * length);
      this.#skipped = new Float64Array(2 * length);
    }
    return this.#decoded.subarray(0, length);
  };

  /**
   * @returns whether the samples were reduced. A column with a non-finite value is not, because only a bitwise copy preserves a
   * stale marker.
   */
  #reduce(timestampsMs: Float64Array, values: Float64Array): boolean {
    const { keep } = this.#reduction;
    let start = 0;
    for (const end of this.#cellsOf(timestampsMs)) {
      const count = end - start;
      if (count > 2 && keep !== "ends" && keep !== "counter") {
        const summary = summarize(values, start, end);
        if (summary === undefined) return false;
        this.#addCell(timestampsMs[start]!, timestampsMs[end - 1]!, count, summary);
      } else {
        const falls = fallsIn(values, start, end);
        if (Number.isNaN(falls)) return false;
        if (count > 2 && (keep === "ends" || falls === 0)) {
          this.#add(timestampsMs[start]!, values[start]!, 0);
          this.#add(timestampsMs[end - 1]!, values[end - 1]!, count - 2);
        } else for (let i = start; i < end; i++) this.#add(timestampsMs[i]!, values[i]!, 0);
      }
      start = end;
    }
    return this.#length < values.length;
  }

  /** Returns the end index of each cell. The result is cached, since the columns of a chunk usually share their timestamps. */
  #cellsOf(timestampsMs: Float64Array): readonly number[] {
    if (timestampsMs === this.#cells.timestampsMs) return this.#cells.ends;
    const ends: number[] = [];
    for (let end = 0; end < timestampsMs.length; ends.push(end)) {
      const edgeMs = edgeFrom(this.#reduction, timestampsMs[end++]!);
      while (end < timestampsMs.length && timestampsMs[end]! <= edgeMs) end++;
    }
    this.#cells = { timestampsMs, ends };
    return ends;
  }

  #addCell(firstMs: number, lastMs: number, count: number, summary: Summary): void {
    const { keep } = this.#reduction;
    const isExtreme = keep === "min" || keep === "max";
    this.#add(firstMs, isExtreme ? summary[keep] : keep === "sum" ? summary.rounding : summary.first, 0);
    this.#add(lastMs, isExtreme || keep === "sum" ? summary[keep] : summary.last, count - 2);
  }

  #add(timestampMs: number, value: number, skipped: number): void {
    this.#timestampsMs[this.#length] = timestampMs;
    this.#values[this.#length] = value;
    this.#skipped[this.#length++] = skipped;
  }
}

/** Counts the decreases between consecutive values. Returns NaN if a value is not finite. */
function fallsIn(values: Float64Array, start: number, end: number): number {
  let falls = 0;
  let probe = 0;
  let previous = values[start]!;
  for (let i = start; i < end; i++) {
    const value = values[i]!;
    if (value < previous) falls++;
    probe += value - value;
    previous = value;
  }
  return falls + probe;
}
