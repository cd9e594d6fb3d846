import { type ByteWriter, zigzag } from "../bytes/byte-writer.ts";
import { bitLength } from "./bits.ts";
import { type ByteReader, chunkInvalid, unzigzag } from "./byte-reader.ts";

/**
 * The order of delta encoding: 0 (offsets from the minimum) for numbers that vary around one level, 1 (deltas) for numbers that
 * drift, and 2 (deltas of deltas) for numbers that grow steadily.
 */
export type Order = 0 | 1 | 2;

/**
 * Returns the greatest common divisor of the differences between integers: for example, 4,096 for memory that is counted in
 * pages, or 0 if all are equal. O(numbers).
 */
export function stepOf(numbers: Float64Array, length: number): number {
  let step = 0;
  for (let i = 1; i < length; i++) {
    const difference = Math.abs(numbers[i]! - numbers[i - 1]!);
    if (difference === 0) continue;
    // For operands below 2^52, the quotient is an integer only if the division is exact.
    const quotient = difference / step;
    if (step !== 0 && quotient === Math.floor(quotient)) continue;
    step = greatestCommonDivisor(difference, step);
    if (step === 1) return 1;
  }
  return step;
}

/** Both arguments must be integers up to 2^53. */
function greatestCommonDivisor(a: number, b: number): number {
  let larger = a;
  let smaller = b;
  while (smaller !== 0) {
    // This is faster than %, which is a function call for doubles. The quotient may be rounded up, which the next lines
    // correct.
    const rest = larger - Math.floor(larger / smaller) * smaller;
    larger = smaller;
    smaller = rest < 0 ? rest + larger : rest;
  }
  return larger;
}

/** To choose the order for a long column, this many values are sampled at its start, middle and end. */
const sampleLength = 64;

/**
 * Residuals are summed in groups of this size before their bits are counted. An outlier then affects one sum, and it is faster.
 */
const groupLength = 8;

/** For each order, the total bit length of these sums. */
const bits = new Float64Array(3);

/** Returns the order of delta encoding that needs the fewest bits. Of a long column, only three sections are examined. */
export function cheapestOrder(numbers: Float64Array, length: number): Order {
  bits.fill(0);
  if (length <= 3 * sampleLength) addBits(numbers, 0, length);
  else {
    addBits(numbers, 0, sampleLength);
    const middle = length >>> 1;
    addBits(numbers, middle, middle + sampleLength);
    addBits(numbers, length - sampleLength, length);
  }
  const zeroth = bits[0]!;
  const first = bits[1]!;
  const second = bits[2]!;
  if (second < first && second < zeroth) return 2;
  return first <= zeroth ? 1 : 0;
}

/** Adds the estimated size of the residuals in [`from` + 2, `to`) to {@link bits}, for each order. */
function addBits(numbers: Float64Array, from: number, to: number): void {
  let least = numbers[from]!;
  for (let i = from + 1; i < to; i++) if (numbers[i]! < least) least = numbers[i]!;
  let zeroth = 0;
  let first = 0;
  let second = 0;
  let previous = from + 1 < to ? numbers[from + 1]! - numbers[from]! : 0;
  for (let i = from + 2; i < to; ) {
    const end = Math.min(i + groupLength, to);
    let level = 0;
    let change = 0;
    let bend = 0;
    for (; i < end; i++) {
      const difference = numbers[i]! - numbers[i - 1]!;
      level += numbers[i]! - least;
      change += Math.abs(difference);
      bend += Math.abs(difference - previous);
      previous = difference;
    }
    zeroth += bitLength(level);
    first += bitLength(2 * change);
    second += bitLength(2 * bend);
  }
  bits[0]! += zeroth;
  bits[1]! += first;
  bits[2]! += second;
}

/** Delta-encodes integers as a start value and residuals, which are small and non-negative. */
export class Residuals {
  order: Order = 1;
  step = 1;
  /** The least number with order 0, else the first one. */
  first = 0;
  /** With order 2, the first difference in steps. */
  firstDifference = 0;
  length = 0;
  values: Float64Array = new Float64Array(64);
  /** The largest residual after {@link take}. */
  largest = 0;

  /**
   * Computes the residuals of some integers.
   *
   * @param step - the result of {@link stepOf}, or 1
   * @param length - the number of integers: at least 1, or 2 with order 2
   */
  take(numbers: Float64Array, length: number, order: Order, step: number): void {
    this.order = order;
    this.step = step;
    this.length = length - order;
    this.hold(length);
    const values = this.values;
    let largest = 0;
    if (order === 0) {
      let least = numbers[0]!;
      for (let i = 1; i < length; i++) if (numbers[i]! < least) least = numbers[i]!;
      this.first = least;
      for (let i = 0; i < length; i++) {
        const value = (numbers[i]! - least) / step;
        values[i] = value;
        if (value > largest) largest = value;
      }
    } else if (order === 1) {
      let last = numbers[0]!;
      this.first = last;
      for (let i = 1; i < length; i++) {
        const number = numbers[i]!;
        const value = zigzag((number - last) / step);
        values[i - 1] = value;
        if (value > largest) largest = value;
        last = number;
      }
    } else {
      this.first = numbers[0]!;
      let last = numbers[1]!;
      let difference = (last - this.first) / step;
      this.firstDifference = difference;
      for (let i = 2; i < length; i++) {
        const number = numbers[i]!;
        const next = (number - last) / step;
        const value = zigzag(next - difference);
        values[i - 2] = value;
        if (value > largest) largest = value;
        difference = next;
        last = number;
      }
    }
    this.largest = largest;
  }

  /** Makes room for `length` residuals. */
  hold(length: number): void {
    if (this.values.length < length) this.values = new Float64Array(2 ** Math.ceil(Math.log2(length)));
  }

  /** Writes the start values, preceded by the step if `hasStep` is set. An omitted step is 1. */
  writeHead(out: ByteWriter, hasStep: boolean): void {
    if (hasStep) out.varint(this.step);
    out.signed(this.first);
    if (this.order === 2) out.signed(this.firstDifference);
  }

  /** Reads what {@link writeHead} wrote. @param length - of the numbers */
  readHead(reader: ByteReader, order: Order, hasStep: boolean, length: number): void {
    if (length < order) throw chunkInvalid(`expected at least ${order} values, got ${length}`);
    this.order = order;
    this.step = hasStep ? reader.varint() : 1;
    this.first = reader.signed();
    this.firstDifference = order === 2 ? reader.signed() : 0;
    this.length = length - order;
  }

  /** The inverse of {@link take}, for the first `count` numbers; the residuals must have been read that far. */
  restore(numbers: Float64Array, count: number): void {
    const { values, step, first } = this;
    if (this.order === 0) {
      for (let i = 0; i < count; i++) numbers[i] = first + values[i]! * step;
      return;
    }
    numbers[0] = first;
    let number = first;
    if (this.order === 1) {
      for (let i = 1; i < count; i++) {
        const value = values[i - 1]!;
        number += (value < 0x8000_0000 ? (value >>> 1) ^ -(value & 1) : unzigzag(value)) * step;
        numbers[i] = number;
      }
      return;
    }
    let difference = this.firstDifference * step;
    number += difference;
    numbers[1] = number;
    for (let i = 2; i < count; i++) {
      const value = values[i - 2]!;
      difference += (value < 0x8000_0000 ? (value >>> 1) ^ -(value & 1) : unzigzag(value)) * step;
      number += difference;
      numbers[i] = number;
    }
  }
}
