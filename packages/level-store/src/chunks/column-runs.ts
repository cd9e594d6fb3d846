import { mergeColumns, type Series, type SeriesColumn } from "@mon/store";

/**
 * Collects the columns of one series in one set of arrays. A block has hundreds of chunks with a sample or two of each series, and
 * the objects of such a column take ten times the memory of its samples.
 */
export class ColumnRuns {
  #series: Series;
  #length = 0;
  #timestampsMs = new Float64Array(0);
  #values = new Float64Array(0);
  #flags = new Uint32Array(0);

  constructor(series: Series) {
    this.#series = series;
  }

  /** Columns may come in any order, and overlap. */
  add({ series, timestampsMs, values, flags }: SeriesColumn): void {
    if (series.kind < this.#series.kind) this.#series = series;
    const start = this.#length;
    this.#length += timestampsMs.length;
    if (this.#length > this.#flags.length) {
      const capacity = Math.max(this.#length, 2 * start);
      this.#timestampsMs = copied(this.#timestampsMs, new Float64Array(capacity));
      this.#values = copied(this.#values, new Float64Array(capacity));
      this.#flags = copied(this.#flags, new Uint32Array(capacity));
    }
    this.#timestampsMs.set(timestampsMs, start);
    this.#values.set(values, start);
    this.#flags.set(flags, start);
  }

  /** All of them as one column (R4). */
  merge(): SeriesColumn {
    const timestampsMs = this.#timestampsMs;
    const runs: SeriesColumn[] = [];
    for (let start = 0, end = 1; end <= this.#length; end++) {
      if (end < this.#length && timestampsMs[end]! > timestampsMs[end - 1]!) continue;
      runs.push({
        series: this.#series,
        timestampsMs: timestampsMs.subarray(start, end),
        values: this.#values.subarray(start, end),
        flags: this.#flags.subarray(start, end),
      });
      start = end;
    }
    return runs.length === 1 ? runs[0]! : mergeColumns(runs).column;
  }
}

function copied<T extends Float64Array | Uint32Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
