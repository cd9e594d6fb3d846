/** An array of timestamps as it is written, and as numbers. */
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
 * Remembers parsed arrays of timestamps by their text. They are three quarters of a JSON line, and the same for all series of a scrape
 * target. A full cache starts again empty.
 */
export class TimestampCache {
  readonly #entries = new Map<string, CachedTimestamps>();
  #bytes = 0;

  /** The numbers of a text that was added before. The caller must not change them. */
  find(text: Buffer): Float64Array | undefined {
    const entry = text.length < textBytesMin ? undefined : this.#entries.get(keyOf(text));
    return entry?.text.equals(text) === true ? entry.timestampsMs : undefined;
  }

  /** Copies a text and its numbers. */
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
