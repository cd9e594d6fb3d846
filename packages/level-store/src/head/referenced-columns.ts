import { decodeSamples, mergeColumns, type Sample, type SeriesColumn, seriesKey } from "@mon/store";
import { fieldEnd } from "@mon/store/driver";
import { viewOf } from "../database/key.ts";
import { definitionsOf, type JournalMemory, runsOf, type SampleRun } from "../journal/referenced-samples.ts";

/** Series that are decoded at a time, and go into one chunk: a source may have a million. */
const seriesAtOnce = 8_192;

/** A fragment, and for each of its samples the column that it goes to. */
interface Row {
  readonly timestampMs: number;
  readonly buffer: number;
  readonly valuesAt: number;
  readonly columns: Int32Array;
}

/**
 * Gathers the fragments of one block of one host that refer to their series, added in order of time, and turns them into columns.
 * A series is decoded once, however its sender has cut it into fragments.
 */
export class ReferencedColumns {
  readonly #memory: JournalMemory;
  readonly #rows: Row[] = [];
  /** By the position of a definition. */
  readonly #columns = new Map<number, number>();
  /** These four are by column. */
  readonly #positions: number[] = [];
  readonly #lengths: number[] = [];
  readonly #counts: number[] = [];
  readonly #lastMs: number[] = [];

  constructor(memory: JournalMemory) {
    this.#memory = memory;
  }

  get fragments(): number {
    return this.#rows.length;
  }

  /** Adds the fragment that begins at `offset` of a buffer. */
  add(timestampMs: number, buffer: number, offset: number): void {
    const runs = runsOf(this.#memory, buffer, offset);
    const columns = new Int32Array(runs.reduce((sum, { count }) => sum + count, 0));
    let place = 0;
    for (const run of runs) {
      this.#addRun(run, timestampMs, columns, place);
      place += run.count;
    }
    this.#rows.push({ timestampMs, buffer, valuesAt: runs[0]!.valuesAt, columns });
  }

  #addRun(run: SampleRun, timestampMs: number, columns: Int32Array, first: number): void {
    const definitions = definitionsOf(this.#memory, run);
    for (let at = 0, place = first, column = -1; at < run.length; at += this.#lengths[column]!) {
      const position = run.position + at;
      const known = this.#positions[column + 1] === position ? column + 1 : this.#columns.get(position);
      // A second value of an instant begins another column, which is folded with the first.
      if (known !== undefined && this.#lastMs[known]! < timestampMs) column = known;
      else {
        column = this.#positions.push(position) - 1;
        this.#lengths.push(fieldEnd(definitions, at) - at);
        this.#counts.push(0);
        this.#columns.set(position, column);
      }
      this.#counts[column]!++;
      this.#lastMs[column] = timestampMs;
      columns[place++] = column;
    }
  }

  /** The columns of what was added, some thousand at a time. Those of one list are of different series. */
  *columns(): Generator<SeriesColumn[]> {
    const { ends, rows, words } = this.#sorted();
    let instants: { timestampsMs: Float64Array; unmarked: Uint32Array; start: number } | undefined;
    for (let first = 0; first < ends.length; first += seriesAtOnce) {
      const runs = this.#decode(first, Math.min(first + seriesAtOnce, ends.length));
      const columns = runs.flat().map((sample, index): SeriesColumn => {
        const count = this.#counts[first + index]!;
        const start = ends[first + index]! - count;
        if (instants?.unmarked.length !== count || !isRepeated(rows, instants.start, start, count)) {
          const timestampsMs = new Float64Array(count).map(
            (_, i) => this.#rows[rows[start + i]!]!.timestampMs,
          );
          instants = { timestampsMs, unmarked: new Uint32Array(count), start };
        }
        return {
          series: sample,
          timestampsMs: instants.timestampsMs,
          values: new Float64Array(words.buffer, 8 * start, count),
          flags: sample.flags === 0 ? instants.unmarked : new Uint32Array(count).fill(sample.flags),
        };
      });
      // A run is canonical, so it has no series twice.
      yield runs.length === 1 ? columns : merged(columns);
    }
  }

  /** The series of the columns from one to before another, in runs whose definitions follow each other. */
  #decode(from: number, to: number): Sample[][] {
    const runs: Sample[][] = [];
    for (let column = from; column < to; ) {
      const position = this.#positions[column]!;
      let length = 0;
      while (column < to && this.#positions[column] === position + length) length += this.#lengths[column++]!;
      runs.push(decodeSamples(definitionsOf(this.#memory, { position, length })));
    }
    return runs;
  }

  /** All samples column by column: their rows, and the bits of their values. */
  #sorted(): { ends: Int32Array; rows: Int32Array; words: Int32Array } {
    const ends = new Int32Array(this.#counts.length);
    let samples = 0;
    for (const [column, count] of this.#counts.entries()) {
      ends[column] = samples;
      samples += count;
    }
    const rows = new Int32Array(samples);
    const words = new Int32Array(2 * samples);
    for (const [row, { buffer, valuesAt, columns }] of this.#rows.entries()) {
      const view = viewOf(this.#memory.buffers[buffer]!);
      for (let i = 0; i < columns.length; i++) {
        const to = ends[columns[i]!]!++;
        rows[to] = row;
        words[2 * to] = view.getInt32(valuesAt + 8 * i, true);
        words[2 * to + 1] = view.getInt32(valuesAt + 8 * i + 4, true);
      }
    }
    return { ends, rows, words };
  }
}

/** One column for each series. */
function merged(columns: readonly SeriesColumn[]): SeriesColumn[] {
  const bySeries = new Map<string, SeriesColumn>();
  for (const column of columns) {
    const key = seriesKey(column.series);
    const other = bySeries.get(key);
    bySeries.set(key, other === undefined ? column : mergeColumns([other, column]).column);
  }
  return [...bySeries.values()];
}

function isRepeated(numbers: Int32Array, a: number, b: number, count: number): boolean {
  for (let i = 0; i < count; i++) if (numbers[a + i] !== numbers[b + i]) return false;
  return true;
}
