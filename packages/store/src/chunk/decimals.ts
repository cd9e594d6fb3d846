import type { ByteWriter } from "../bytes/byte-writer.ts";
import { type ByteReader, chunkInvalid } from "./byte-reader.ts";

/** The largest power of ten that is tried. */
const exponentMax = 15;

/** The largest mantissa. With it, a zigzag-encoded delta of deltas still fits in 53 bits. */
const mantissaMax = 2 ** 50;

/** Adding and subtracting this constant rounds a number below 2^51 to an integer, because the sum's last bit is worth 1. */
const rounder = 1.5 * 2 ** 52;

// These are literals because exponentiation may round.
const powersOfTen = Float64Array.of(
  ...[1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15],
);

/**
 * Represents values as integers over a common power of ten: 0.25 and 1.5 become 25 and 150 over 100. A double counts as a
 * decimal if dividing the integer by the power restores it bit for bit. Both operands are exact and division is correctly
 * rounded, so every machine gets the same result. Other values, such as NaN, -0 or 1/3, are exceptions and are stored as raw
 * bits.
 */
export class Decimals {
  exponent = 0;
  /** One mantissa for each value. An exception repeats the previous mantissa. */
  mantissas: Float64Array = new Float64Array(64);
  /** Indices of exceptions, rising. */
  readonly exceptions: number[] = [];

  /**
   * Finds the exponent, the mantissas and the exceptions. O(values); an exception costs up to {@link exponentMax} attempts.
   *
   * @param values - a view of the same memory as `words`
   * @returns false if there are more than `exceptionsMax` exceptions
   */
  find(values: Float64Array, words: Uint32Array, length: number, exceptionsMax: number): boolean {
    if (this.mantissas.length < length) this.mantissas = new Float64Array(2 ** Math.ceil(Math.log2(length)));
    const mantissas = this.mantissas;
    const exceptions = this.exceptions;
    exceptions.length = 0;
    let exponent = 0;
    let power = 1;
    let largest = 0;
    for (let i = 0; i < length; i++) {
      const value = values[i]!;
      let mantissa = value * power + rounder - rounder;
      if (
        // Most columns are of integers: no need to divide.
        (power === 1 ? mantissa : mantissa / power) !== value ||
        mantissa > mantissaMax ||
        mantissa < -mantissaMax ||
        (mantissa === 0 && words[2 * i + 1] !== 0)
      ) {
        const found = exponentOf(value, words[2 * i + 1]!, exponent + 1);
        const scale = found < 0 ? Number.POSITIVE_INFINITY : powersOfTen[found - exponent]!;
        if (largest * scale > mantissaMax || found < 0) {
          if (exceptions.length === exceptionsMax) return false;
          exceptions.push(i);
          mantissa = i === 0 ? 0 : mantissas[i - 1]!;
        } else {
          for (let j = 0; j < i; j++) mantissas[j]! *= scale;
          largest *= scale;
          exponent = found;
          power = powersOfTen[found]!;
          mantissa = value * power + rounder - rounder;
        }
      }
      mantissas[i] = mantissa;
      const magnitude = Math.abs(mantissa);
      if (magnitude > largest) largest = magnitude;
    }
    this.exponent = exponent;
    return true;
  }

  /** Writes where the exceptions are and their bits. */
  writeExceptions(out: ByteWriter, words: Uint32Array): void {
    out.varint(this.exceptions.length);
    let next = 0;
    for (const index of this.exceptions) {
      out.varint(index - next);
      out.word(words[2 * index]!);
      out.word(words[2 * index + 1]!);
      next = index + 1;
    }
  }
}

/** The smallest power of ten, from `from` on, over which a value is an integer; -1 when there is none. */
function exponentOf(value: number, high: number, from: number): number {
  if (value === 0 && high !== 0) return -1;
  for (let exponent = from; exponent <= exponentMax; exponent++) {
    const power = powersOfTen[exponent]!;
    const mantissa = value * power + rounder - rounder;
    // The negated form also returns for NaN.
    if (!(mantissa <= mantissaMax && mantissa >= -mantissaMax)) return -1;
    if (mantissa / power === value) return exponent;
  }
  return -1;
}

/** The decoded exceptions of a column: their indexes and their bits. */
export interface Exceptions {
  readonly indices: readonly number[];
  /** Two words for each, the lower first. */
  readonly words: readonly number[];
}

/** Reads what {@link Decimals.writeExceptions} wrote. @param length - of the column */
export function readExceptions(reader: ByteReader, length: number): Exceptions {
  const count = reader.count(9);
  const indices: number[] = [];
  const words: number[] = [];
  let next = 0;
  for (let i = 0; i < count; i++) {
    const index = next + reader.varint();
    if (index >= length) throw chunkInvalid(`expected an index below ${length}, got ${index}`);
    indices.push(index);
    words.push(reader.word(), reader.word());
    next = index + 1;
  }
  return { indices, words };
}

/**
 * Divides the mantissas in [`from`, `to`) by a power of ten.
 *
 * @param values - receives the results, from index 0
 */
export function valuesFromMantissas(
  mantissas: Float64Array,
  exponent: number,
  from: number,
  to: number,
  values: Float64Array,
): void {
  if (exponent === 0) {
    for (let i = from; i < to; i++) values[i - from] = mantissas[i]!;
    return;
  }
  const power = powersOfTen[exponent]!;
  for (let i = from; i < to; i++) values[i - from] = mantissas[i]! / power;
}

/** Returns 10 to the power of an exponent from 0 to 15, exactly. */
export function powerOfTen(exponent: number): number {
  return powersOfTen[exponent]!;
}
