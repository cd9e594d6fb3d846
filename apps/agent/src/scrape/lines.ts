import { isUtf8 } from "node:buffer";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type MetricFamily, TextFormat } from "@mon/base/internal";
import { DecimalReader } from "./decimal.ts";
import type { Scrape } from "./scrape.ts";
import type { Line, SeriesCache } from "./series-cache.ts";

const lineBytesMax = 1_048_576;
/** A body is read in parts of about this size, whose strings fit in V8's young generation. Other work runs between them. */
const partBytes = 100_000;
/** Further comments with metadata are validated, but not cached. */
const commentsMax = 100_000;

const newline = 0x0a;
const space = 0x20;

/**
 * A target's first response takes many times as long as later ones, so only one begins in each turn of the event loop. Otherwise a
 * thousand new targets would delay the loop until responses that have long arrived time out.
 */
let firstResponseTurn: Promise<void> = Promise.resolve();

/**
 * Reads the lines of one response into a scrape. For a line that the cache has predicted, only the numbers are parsed. Every other line,
 * and every unusual way to write a value, goes to {@link TextFormat}.
 */
export class LineReader {
  /** Whether the response has a comment with metadata that was not cached. */
  hasNewMetadata = false;
  readonly #scrape: Scrape;
  readonly #cache: SeriesCache;
  readonly #isOpenMetrics: boolean;
  readonly #format: TextFormat;
  readonly #decimal = new DecimalReader();
  /** The last `# TYPE` of the response, and the last one that `#format` has read. */
  #type = "";
  #typeOfFormat = "";
  #comments = 0;
  #hasEnded = false;

  constructor(scrape: Scrape, cache: SeriesCache, isOpenMetrics: boolean) {
    this.#scrape = scrape;
    this.#cache = cache;
    this.#isOpenMetrics = isOpenMetrics;
    this.#format = new TextFormat(isOpenMetrics);
  }

  /** @throws {RangeError} if the body is invalid */
  async read(body: Buffer): Promise<void> {
    if (this.#cache.lines.length === 0) {
      firstResponseTurn = firstResponseTurn.then(() => nextTurn());
      await firstResponseTurn;
    }
    // The format expects `# EOF` only if it has read a line.
    if (body.length > 0) this.#format.read("");
    for (let start = 0; start < body.length; ) {
      if (start > 0) await nextTurn();
      const end = body.indexOf(newline, start + partBytes) + 1 || body.length;
      this.#readPart(body.subarray(start, end));
      start = end;
    }
    this.#format.end();
  }

  /** Returns the metadata of the response. Call this after the scrape has ended. */
  families(): MetricFamily[] {
    const format = new TextFormat(this.#isOpenMetrics);
    for (const { is, text } of this.#cache.lines) if (is !== "sample") format.read(decode(text));
    return [...format.families.values()];
  }

  #readPart(bytes: Buffer): void {
    const text = bytes.toString("latin1");
    for (let start = 0; start < bytes.length; ) {
      let end = this.#readPredicted(bytes, text, start);
      if (end < 0) {
        end = text.indexOf("\n", start);
        if (end < 0) end = bytes.length;
        this.#parse(bytes, start, end);
      }
      start = end + 1;
    }
  }

  /** @returns the end of the line, or -1 if it has to be parsed */
  #readPredicted(bytes: Buffer, text: string, start: number): number {
    const line = this.#cache.predicted;
    if (line === undefined || this.#hasEnded) return -1;
    const end = start + line.text.length;
    // V8 compares a slice with memcmp, whereas `startsWith` compares one character at a time.
    if (end >= bytes.length || text.slice(start, end) !== line.text) return -1;
    if (line.is === "sample")
      return bytes[end] === space && line.type === this.#type ? this.#readNumbers(line, bytes, end + 1) : -1;
    if (bytes[end] !== newline) return -1;
    if (line.is === "type") this.#type = line.text;
    this.#comments++;
    this.#cache.confirm();
    return end;
  }

  /** Reads the value and the timestamp of a predicted sample. @returns the same as `#readPredicted` */
  #readNumbers(line: Line, bytes: Buffer, start: number): number {
    const decimal = this.#decimal;
    const value = decimal.read(bytes, start);
    if (!Number.isFinite(value)) return -1;
    let timestampMs: number | undefined;
    if (bytes[decimal.end] === space) {
      timestampMs = this.#isOpenMetrics
        ? Math.trunc(decimal.read(bytes, decimal.end + 1) * 1_000)
        : decimal.readDigits(bytes, decimal.end + 1);
      if (!Number.isSafeInteger(timestampMs)) return -1;
    }
    if (bytes[decimal.end] !== newline) return -1;
    this.#cache.confirm();
    this.#scrape.add(line, value, timestampMs);
    return decimal.end;
  }

  #parse(bytes: Buffer, start: number, end: number): void {
    if (end - start > lineBytesMax) throw new RangeError(`a line is longer than ${lineBytesMax} bytes`);
    const printed = bytes.toString("utf8", start, end);
    // With replacement characters, different label values would become one series.
    if (printed.includes("\ufffd") && !printed.startsWith("#") && !isUtf8(bytes.subarray(start, end)))
      throw new RangeError(`expected UTF-8, got ${printed.slice(0, 200)}`);
    if (this.#typeOfFormat !== this.#type) this.#format.read(decode(this.#type));
    const sample = this.#format.read(printed);
    if (sample === undefined) this.#addComment(printed, bytes.toString("latin1", start, end));
    else {
      const text = bytes.toString("latin1", start, start + Buffer.byteLength(sample.series));
      const line = this.#scrape.addParsed(text, sample);
      if (line !== undefined) line.type = this.#type;
    }
    this.#typeOfFormat = this.#type;
  }

  #addComment(printed: string, text: string): void {
    if (this.#isOpenMetrics && printed.trimEnd() === "# EOF") this.#hasEnded = true;
    const keyword = /^\s*#\s+(HELP|TYPE|UNIT)\s/.exec(printed)?.[1];
    if (keyword === undefined) return;
    let line: Line | undefined;
    if (++this.#comments <= commentsMax) {
      line = this.#cache.find(text);
      this.hasNewMetadata ||= line === undefined;
      line ??= this.#cache.add(text, keyword === "TYPE" ? "type" : "metadata", undefined);
    }
    if (keyword === "TYPE") this.#type = line?.text ?? text;
  }
}

/** Decodes a {@link Line.text} as UTF-8. */
function decode(text: string): string {
  return /[\x80-\xff]/.test(text) ? Buffer.from(text, "latin1").toString() : text;
}
