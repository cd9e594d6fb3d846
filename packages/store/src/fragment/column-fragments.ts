import { murmur3 } from "../bytes/murmur3.ts";
import type { SeriesColumn } from "../read/columns.ts";
import { SampleEncoder, type SampleValue } from "../sample/encode-samples.ts";
import type { Fragment } from "./fragment.ts";

/**
 * Converts a host's columns back into fragments, one for each timestamp in order, to export packed data. O(timestamps ×
 * columns).
 *
 * @param columns - of different series
 */
export function* fragmentsOfColumns(hostId: string, columns: readonly SeriesColumn[]): Generator<Fragment> {
  const encoder = new SampleEncoder(columns.map(({ series }) => series));
  const cursors = columns.map((column) => new Cursor(column));
  for (;;) {
    let timestampMs = Number.POSITIVE_INFINITY;
    for (const cursor of cursors) timestampMs = Math.min(timestampMs, cursor.timestampMs);
    if (timestampMs === Number.POSITIVE_INFINITY) return;
    const bytes = encoder.encode((place) => cursors[place]!.take(timestampMs));
    const { high, low } = murmur3(bytes);
    yield { hostId, timestampMs, idHigh: high, idLow: low, bytes };
  }
}

/** Goes through the samples of a column. */
class Cursor implements SampleValue {
  /** The timestamp of the next sample; ∞ at the end. */
  timestampMs: number;
  high = 0;
  low = 0;
  flags = 0;
  #next = 0;
  readonly #column: SeriesColumn;
  /** The values' bits, the lower half first: a number may lose the payload of a NaN. */
  readonly #bits: Uint32Array;

  constructor(column: SeriesColumn) {
    const { timestampsMs, values } = column;
    this.#column = column;
    this.#bits = new Uint32Array(values.buffer, values.byteOffset, 2 * values.length);
    this.timestampMs = timestampsMs[0] ?? Number.POSITIVE_INFINITY;
  }

  /** Consumes the next sample if it has this timestamp. The result is valid until the next call. */
  take(timestampMs: number): SampleValue | undefined {
    if (this.timestampMs !== timestampMs) return undefined;
    const index = this.#next++;
    this.low = this.#bits[2 * index]!;
    this.high = this.#bits[2 * index + 1]!;
    this.flags = this.#column.flags[index]!;
    this.timestampMs = this.#column.timestampsMs[this.#next] ?? Number.POSITIVE_INFINITY;
    return this;
  }
}
