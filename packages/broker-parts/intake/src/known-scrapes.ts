/**
 * Prometheus sends the same series of a host in the same order at every scrape, and validating and sorting them takes a quarter of
 * the time of a write. A layout cannot save that work, because it holds the text of its series, and every host has its own.
 *
 * This cache holds no text. It identifies a list of series by a digest of the samples without their values, and keeps only the
 * list's canonical order. Senders must not be able to cause a collision, because a report with a known digest is not validated again.
 */
import { hash } from "node:crypto";
import { copyWords } from "@mon/base";
import { fieldEnd, isSameBytes, tag, varintEnd } from "@mon/store/driver";
import type { BatchBuffers } from "./batch-buffers.ts";
import { isKeptValueAt } from "./check-sample.ts";
import type { CheckedSamples } from "./known-layouts.ts";
import { reorderSamples, viewOf } from "./reorder-samples.ts";
import type { IntakeRules } from "./rules.ts";

/** A report whose series have passed every rule before. */
export interface RecognisedScrape extends CheckedSamples {
  /** See `Fragment.seriesIdentity`. */
  readonly seriesIdentity: object;
}

/** Returns a collision-resistant digest of bytes, with one character for each byte of the digest. */
export type Digest = (bytes: Uint8Array) => string;

const sha256: Digest = (bytes) => hash("sha256", bytes, "binary");

/** Smaller reports are validated faster than they are hashed and looked up. */
const scrapeBytesMin = 2_048;
/** The index of a sample has 16 bits. */
const samplesMax = 65_536;
/** The approximate memory of an entry without its order, including what a store remembers for its identity. */
const entryBytes = 512;
/** The size of a value with its tag. */
const valueBytes = 9;
/** A sample's tag and length, which take at least two bytes, are replaced by a length of this size. */
const lengthBytes = 4;

/** Recognises reports whose series are those of an earlier, valid report. The rules must have no range rules. */
export class KnownScrapes {
  readonly #rules: IntakeRules;
  readonly #digest: Digest;
  readonly #bytesMax: number;
  /** Maps a digest to the report's index of each sample in canonical order. */
  readonly #orders = new Map<string, Uint16Array>();
  #bytes = 0;
  /**
   * Prefixes of the digests that were seen once. Senders split some scrapes at arbitrary points, and these lists never repeat, so
   * only a list that is seen again gets an entry.
   */
  #seen: Int32Array | undefined;
  /** The samples of the last report without their values. */
  #series = new DataView(new ArrayBuffer(0));
  /** The offset of each sample in the last report, followed by its length. */
  readonly #starts: number[] = [0];
  /** The digest of the last report, if it should be cached. */
  #candidate: string | undefined;

  /** @param bytesMax - the approximate size at which the cache is cleared; 0 disables it */
  constructor(bytesMax: number, rules: IntakeRules, digest: Digest = sha256) {
    this.#digest = digest;
    this.#bytesMax = bytesMax;
    this.#rules = rules;
  }

  /** Returns undefined unless the series are known and all values are valid. The bytes may be malformed. O(bytes). */
  find(sent: Uint8Array, pool: BatchBuffers): RecognisedScrape | undefined {
    this.#candidate = undefined;
    const length = sent.length < scrapeBytesMin || this.#bytesMax === 0 ? 0 : this.#copySeries(sent);
    if (length === 0) return undefined;
    const digest = this.#digest(new Uint8Array(this.#series.buffer, 0, length));
    const order = this.#orders.get(digest);
    if (order === undefined) {
      if (this.#wasSeen(digest)) this.#candidate = digest;
      return undefined;
    }
    const places = new Array<number>(order.length);
    for (let i = 0; i < order.length; i++) places[i] = order[i]!;
    const canonical = reorderSamples(sent, this.#starts, places, pool.take(sent.length));
    return { sent, canonical, samples: places.length, places, seriesIdentity: order };
  }

  /** Caches the report that {@link find} has just missed and that then passed every rule, unless cleaning has changed a sample. */
  learn({ sent, canonical, places }: Required<CheckedSamples>): void {
    if (this.#candidate === undefined || canonical.length !== sent.length) return;
    reorderSamples(sent, this.#starts, places, new Uint8Array(this.#series.buffer));
    if (!isSameBytes(this.#series, 0, viewOf(canonical), 0, sent.length)) return;
    if (this.#bytes >= this.#bytesMax) {
      this.#orders.clear();
      this.#bytes = 0;
    }
    const order = new Uint16Array(places);
    this.#orders.set(this.#candidate, order);
    this.#bytes += entryBytes + order.byteLength;
  }

  /**
   * Copies the samples without their values, each preceded by its remaining length.
   *
   * @returns the size of the copy, or 0 if a field is not a sample, or has a value that cannot be stored as it is
   */
  #copySeries(sent: Uint8Array): number {
    const { length } = sent;
    const sizeMax = length + Math.min(length, lengthBytes * samplesMax) + 8;
    if (this.#series.byteLength < sizeMax) this.#series = new DataView(new ArrayBuffer(2 * sizeMax));
    const read = viewOf(sent);
    const written = this.#series;
    const starts = this.#starts;
    let to = 0;
    for (let at = 0, count = 1; at < length; count++) {
      const end = fieldEnd(sent, at);
      const name = varintEnd(sent, at + 1);
      const nameEnd = fieldEnd(sent, name);
      const hasValue = nameEnd < end && sent[nameEnd] === tag.value;
      const rest = hasValue ? nameEnd + valueBytes : nameEnd;
      if (sent[at] !== tag.samples || end > length || rest > end || count > samplesMax) return 0;
      if (hasValue && !isKeptValueAt(sent, nameEnd + 1, this.#rules)) return 0;
      written.setInt32(to, nameEnd - name + end - rest, true);
      to = copy(read, name, nameEnd, written, to + lengthBytes, length);
      to = copy(read, rest, end, written, to, length);
      starts[count] = end;
      at = end;
    }
    return to;
  }

  /** Records a digest, and returns whether it was probably recorded before. */
  #wasSeen(digest: string): boolean {
    this.#seen ??= new Int32Array(Math.ceil(this.#bytesMax / entryBytes));
    let prefix = 0;
    for (let i = 0; i < 4; i++) prefix = (prefix << 8) | digest.charCodeAt(i);
    // Two digests that share a slot would displace each other forever, so each has two slots.
    const first = (prefix >>> 0) % this.#seen.length;
    const second = (prefix >>> 11) % this.#seen.length;
    const wasSeen = this.#seen[first] === prefix || this.#seen[second] === prefix;
    this.#seen[first] = this.#seen[second] = prefix;
    return wasSeen;
  }
}

/** Copies a range, in words unless they would pass `limit`. @returns its end in the target */
function copy(
  read: DataView,
  start: number,
  end: number,
  written: DataView,
  to: number,
  limit: number,
): number {
  if (end + 7 <= limit) copyWords(read, start, written, to, end - start);
  else for (let i = 0; i < end - start; i++) written.setUint8(to + i, read.getUint8(start + i));
  return to + end - start;
}
