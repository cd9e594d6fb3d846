import { blockMs } from "@mon/store";
import {
  ByteWriter,
  Decimals,
  decodeColumn,
  isReducible,
  nextFall,
  summarize,
  writeColumn,
} from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import type { Page } from "./page.ts";
import { column, defaultOf, notDecimal, periodsMax, summaryHeader, trend } from "./summary.ts";

/**
 * A series gets summaries if it has this many samples in a segment, and on average in a page. Fewer are decoded about as fast as their
 * summaries. The maximum bounds the memory of the writer.
 */
const samples = { min: 256, perPageMin: 20, max: 1_048_576 } as const;
/** Each query reads the shared timelines of its hosts. Beyond this size, a timeline is stored in its summary. */
const sharedBytesMax = 4_096;

/** @param pages - all that a segment has of a series */
export function needsSummaries(pages: readonly Page[]): boolean {
  const count = samplesOf(pages);
  return count >= Math.max(samples.min, samples.perPageMin * pages.length) && count <= samples.max;
}

/** The timelines that the summaries of a host share. Each is identified by its distance from the end of the host's time sets. */
export class SharedTimelines {
  readonly #distances = new Map<string, number>();
  #bytes = 0;

  /** @returns the distance, or 0 when there is no room for another timeline */
  add({ bytes, length }: ByteWriter): number {
    const key = Buffer.from(bytes.buffer, 0, length).toString("latin1");
    const known = this.#distances.get(key);
    if (known !== undefined || this.#bytes + length > sharedBytesMax) return known ?? 0;
    this.#bytes += length;
    this.#distances.set(key, this.#bytes);
    return this.#bytes;
  }

  write(out: ByteWriter): void {
    out.put(Buffer.from([...this.#distances.keys()].reverse().join(""), "latin1"));
  }
}

/** Computes and encodes the summaries of the extents of one segment. */
export class SummaryWriter {
  readonly #windowMs: number;
  readonly #body = new ByteWriter();
  readonly #field = new ByteWriter();
  readonly #decimals = new Decimals();
  readonly #columns = Object.keys(column).map(() => new Float64Array(periodsMax));
  #timestampsMs = new Float64Array(0);
  #values = new Float64Array(0);
  #words = new Uint32Array(0);

  /** @param windowMs - the start of the segment's window */
  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /** @param pages - those of one extent */
  write(out: ByteWriter, pages: readonly Page[], timelines: SharedTimelines): void {
    const body = this.#body;
    const bounds = this.#decode(pages);
    const periods = bounds.length - 1;
    this.#encodeTimeline(bounds);
    const distance = timelines.add(this.#field);
    body.varint(distance);
    if (distance === 0) moveWithSize(this.#field, body);
    this.#field.clear();
    for (let period = 0; period < periods; period++)
      this.#aggregate(period, bounds[period]!, bounds[period + 1]!);
    body.byte(this.#useDecimalSums(bounds) ? this.#decimals.exponent : notDecimal);
    const storedAt = body.length;
    body.byte(0);
    for (const [index, numbers] of this.#columns.entries()) {
      if (this.#hasDefault(index, periods)) continue;
      body.bytes[storedAt]! |= 1 << index;
      writeColumn(this.#field, numbers.subarray(0, periods), undefined, "fast");
      moveWithSize(this.#field, body);
    }
    out.varint(summaryHeader);
    moveWithSize(body, out);
  }

  /** @returns the index of the first sample of each period, followed by the number of samples */
  #decode(pages: readonly Page[]): number[] {
    const count = samplesOf(pages);
    if (count > this.#values.length) {
      this.#timestampsMs = new Float64Array(2 * count);
      this.#values = new Float64Array(2 * count);
      this.#words = new Uint32Array(this.#values.buffer);
    }
    let at = 0;
    for (const { times, memory, start, end } of pages) {
      times.decodeInto(this.#timestampsMs, at);
      decodeColumn(memory, start, end, times.count, this.#values, at);
      at += times.count;
    }
    const timestampsMs = this.#timestampsMs.subarray(0, count);
    const bounds = [0];
    // Like a window of PromQL, a period includes its end.
    for (let next = 0; next < count && bounds.length <= periodsMax; bounds.push(next))
      next = firstFrom(timestampsMs, Math.ceil(timestampsMs[next]! / blockMs) * blockMs + 1);
    return bounds;
  }

  #encodeTimeline(bounds: readonly number[]): void {
    const out = this.#field;
    let lastMs = this.#windowMs - 1;
    let previous = { at: 0, count: 0, gapMs: 0, spanMs: 0 };
    for (let period = 1; period < bounds.length; period++) {
      const count = bounds[period]! - bounds[period - 1]!;
      const firstMs = this.#timestampsMs[bounds[period - 1]!]!;
      const gapMs = firstMs - lastMs;
      lastMs = this.#timestampsMs[bounds[period]! - 1]!;
      const spanMs = lastMs - firstMs;
      if (count === previous.count && gapMs === previous.gapMs && spanMs === previous.spanMs) {
        out.bytes[previous.at]!++;
        continue;
      }
      previous = { at: out.length, count, gapMs, spanMs };
      out.byte(1);
      for (const number of [count, gapMs, spanMs]) out.varint(number);
    }
    out.byte(0);
  }

  #aggregate(period: number, start: number, end: number): void {
    const columns = this.#columns;
    const values = this.#values;
    const summary = summarize(values, start, end);
    if (summary === undefined || !isReducible(summary.min) || !isReducible(summary.max)) {
      // The previous value is the cheapest to store in its place.
      values.fill(start === 0 ? 0 : values[start - 1]!, start, end);
      this.#aggregate(period, start, end);
      columns[column.trend]![period] = trend.unknown;
      return;
    }
    const isMonotonic = summary.min === summary.max || nextFall(values, start, end) === end;
    columns[column.trend]![period] = isMonotonic ? trend.monotonic : trend.mixed;
    columns[column.first]![period] = summary.first;
    columns[column.last]![period] = summary.last;
    columns[column.min]![period] = summary.min;
    columns[column.max]![period] = summary.max;
    columns[column.sum]![period] = summary.sum;
    columns[column.rounding]![period] = summary.rounding;
  }

  /**
   * Replaces each sum by that of the mantissas' differences from the period's first one. This integer is exact, and takes about three
   * bytes instead of sixteen.
   *
   * @returns false, without a change, if the values are not decimals or their sums may have more than 53 bits
   */
  #useDecimalSums(bounds: readonly number[]): boolean {
    if (!this.#decimals.find(this.#values, this.#words, bounds.at(-1)!, 0)) return false;
    const { mantissas } = this.#decimals;
    const sums: number[] = [];
    for (let period = 1; period < bounds.length; period++) {
      const start = bounds[period - 1]!;
      const end = bounds[period]!;
      const first = mantissas[start]!;
      let sum = 0;
      let magnitude = Math.abs(first) * (end - start);
      for (let i = start; i < end; i++) {
        sum += mantissas[i]! - first;
        magnitude += Math.abs(mantissas[i]! - first);
      }
      if (magnitude > Number.MAX_SAFE_INTEGER) return false;
      sums.push(sum);
    }
    this.#columns[column.sum]!.set(sums);
    this.#columns[column.rounding]!.fill(0);
    return true;
  }

  #hasDefault(index: number, periods: number): boolean {
    const numbers = this.#columns[index]!;
    const other = defaultOf(index);
    for (let i = 0; i < periods; i++)
      if (!Object.is(numbers[i], other === undefined ? 0 : this.#columns[other]![i])) return false;
    return true;
  }
}

function samplesOf(pages: readonly Page[]): number {
  return pages.reduce((sum, { times }) => sum + times.count, 0);
}

function moveWithSize(from: ByteWriter, to: ByteWriter): void {
  to.varint(from.length);
  to.put(from.bytes.subarray(0, from.length));
  from.clear();
}
