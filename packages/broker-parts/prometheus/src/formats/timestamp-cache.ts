/** A JSON array of timestamps, as text and parsed. */
interface CachedTimestamps {
  readonly text: Buffer;
  readonly timestampsMs: Float64Array;
}

const bytesMax = 8 * 1_048_576;
const entryBytes = 400;
/** Shorter arrays are parsed faster than they are looked up. */
const textBytesMin = 256;
/** The bytes at each end of an array that are part of its key. */
const keyBytes = 32;

/**
 * Caches parsed arrays of timestamps by their text. They make up three quarters of a JSON line, and are the same for all series
 * of a scrape target. The cache is cleared when it is full.
 */
export class TimestampCache {
  readonly #entries = new Map<string, CachedTimestamps>();
  #bytes = 0;

  /** Returns the cached timestamps for a text. The caller must not change them. */
  find(text: Buffer): Float64Array | undefined {
    const entry = text.length < textBytesMin ? undefined : this.#entries.get(keyOf(text));
    return entry?.text.equals(text) === true ? entry.timestampsMs : undefined;
  }

  /** Caches copies of a text and its timestamps. */
  add(text: Buffer, timestampsMs: Float64Array): void {
    const bytes = entryBytes + text.length + timestampsMs.byteLength;
    if (text.length < textBytesMin || bytes > bytesMax / 8) return;
    if (this.#bytes + bytes > bytesMax) {
      this.#entries.clear();
      this.#bytes = 0;
    }
    this.#entries.set(keyOf(text), { text: Buffer.from(text), timestampsMs: timestampsMs.slice() });
    this.#bytes += bytes;
  }
}

function keyOf(text: Buffer): string {
  return text.toString("latin1", 0, keyBytes) + text.toString("latin1", text.length - keyBytes);
}
