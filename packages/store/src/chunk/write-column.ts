import { zstdCompressSync } from "node:zlib";
import { ByteWriter } from "../bytes/byte-writer.ts";
import { bitLength } from "./bits.ts";
import { columnFlag, decimalsHead, type Effort, method, zstdMagic, zstdOptions } from "./column-format.ts";
import { scratch } from "./column-scratch.ts";
import { hasMarks, writeMarks } from "./marks.ts";
import { writePlanes } from "./planes.ts";
import { preparePrefixed, writePrefixed } from "./prefix-coder.ts";
import { packedSize, varintsSize, writePacked, writeVarints } from "./residual-coders.ts";
import { cheapestOrder, type Order, stepOf } from "./residuals.ts";
import { writeXor } from "./xor.ts";

/** zstd never shrinks a body that is shorter than this. */
const zstdBytesMin = 48;

/** Fewer residuals than this are not worth a prefix code, whose table takes a dozen bytes and some microseconds. */
const prefixedLengthMin = { fast: 128, small: 48 };

/** Buffers for the encoding that is being tried, and for the smallest one so far. */
let trial = new ByteWriter();
let best = new ByteWriter();

/**
 * Writes a column losslessly: a byte that names the encoding, followed by the body. It writes nothing if all values are +0 and
 * have no flags.
 *
 * @param values - at least one
 * @param flags - as many, or undefined for none
 */
export function writeColumn(
  out: ByteWriter,
  values: Float64Array,
  flags: Uint32Array | undefined,
  effort: Effort,
): void {
  const { length } = values;
  scratch.hold(length);
  // `set` copies bit for bit, which preserves NaN payloads.
  scratch.values.set(values);
  const marks = flags !== undefined && hasMarks(flags) ? flags : undefined;
  if (isConstant(length)) writeConstant(out, marks);
  else if (effort === "fast") writeFast(out, length, marks);
  else writeSmall(out, length, marks);
}

function isConstant(length: number): boolean {
  const { words } = scratch;
  const low = words[0]!;
  const high = words[1]!;
  for (let i = 1; i < length; i++) if (words[2 * i] !== low || words[2 * i + 1] !== high) return false;
  return true;
}

function writeConstant(out: ByteWriter, marks: Uint32Array | undefined): void {
  const { words, values, decimals } = scratch;
  if (words[0] === 0 && words[1] === 0 && marks === undefined) return;
  if (decimals.find(values, words, 1, 0)) {
    begin(out, method.constantDecimal, marks);
    out.byte(decimals.exponent);
    out.signed(decimals.mantissas[0]!);
  } else {
    begin(out, method.constantBits, marks);
    out.word(words[0]!);
    out.word(words[1]!);
  }
}

/** Writes the first byte and the marks. */
function begin(out: ByteWriter, chosen: number, marks: Uint32Array | undefined): void {
  out.byte(marks === undefined ? chosen : chosen | columnFlag.marked);
  if (marks !== undefined) writeMarks(out, marks);
}

function writeFast(out: ByteWriter, length: number, marks: Uint32Array | undefined): void {
  const start = out.length;
  const chosen = findDecimals(length) ? cheapestCoder("fast") : method.xor;
  begin(out, chosen, marks);
  const valuesStart = out.length;
  if (chosen === method.xor) writeXor(out, scratch.words, length);
  else writeDecimals(out, chosen);
  if (out.length - valuesStart <= 8 * length) return;
  out.length = start;
  writeBits(out, length, marks);
}

/** Converts the values to decimals and computes their residuals. @returns false if too many are not decimals */
function findDecimals(length: number): boolean {
  const { values, words, decimals, residuals } = scratch;
  if (!decimals.find(values, words, length, exceptionsMax(length))) return false;
  const { mantissas } = decimals;
  residuals.take(mantissas, length, cheapestOrder(mantissas, length), Math.max(1, stepOf(mantissas, length)));
  return true;
}

/** The maximum number of exceptions in a decimal column. Each takes at least nine bytes. */
function exceptionsMax(length: number): number {
  return 1 + (length >>> 4);
}

/** Returns the method that encodes the current residuals in the fewest bytes. If that is a prefix code, it is prepared. */
function cheapestCoder(effort: Effort): number {
  const { values, length, largest } = scratch.residuals;
  const packed = packedSize(bitLength(largest), length);
  if (length < prefixedLengthMin[effort]) {
    // A varint takes a byte at least.
    return packed < length || packed < varintsSize(values, length) ? method.packed : method.varints;
  }
  return packed < preparePrefixed(values, length) ? method.packed : method.prefixed;
}

/** Writes the current decimals and residuals; a prefix code must be the one just prepared. */
function writeDecimals(out: ByteWriter, chosen: number): void {
  const { words, decimals, residuals } = scratch;
  const hasStep = residuals.step !== 1;
  const hasExceptions = decimals.exceptions.length > 0;
  out.byte(
    decimals.exponent |
      (residuals.order << decimalsHead.orderShift) |
      (hasStep ? decimalsHead.hasStep : 0) |
      (hasExceptions ? decimalsHead.hasExceptions : 0),
  );
  residuals.writeHead(out, hasStep);
  if (hasExceptions) decimals.writeExceptions(out, words);
  const { values, length, largest } = residuals;
  if (chosen === method.varints) writeVarints(out, values, length);
  else if (chosen === method.packed) writePacked(out, values, length, bitLength(largest));
  else writePrefixed(out);
}

function writeBits(out: ByteWriter, length: number, marks: Uint32Array | undefined): void {
  begin(out, method.bits, marks);
  out.put(scratch.bytes.subarray(0, 8 * length));
}

/** Tries every encoding of a column and writes the smallest. */
function writeSmall(out: ByteWriter, length: number, marks: Uint32Array | undefined): void {
  const { values, words, bytes, decimals, residuals } = scratch;
  best.clear();
  writeBits(best, length, marks);
  if (decimals.find(values, words, length, exceptionsMax(length))) {
    const { mantissas } = decimals;
    const step = Math.max(1, stepOf(mantissas, length));
    for (let order = 0; order <= 2 && order <= length; order++) {
      residuals.take(mantissas, length, order as Order, step);
      const chosen = cheapestCoder("small");
      tryBody(chosen, marks, () => writeDecimals(trial, chosen));
      tryZstd(method.varints, marks, () => writeDecimals(trial, method.varints));
    }
  } else {
    tryZstd(method.planes, marks, () => writePlanes(trial, bytes, length));
    tryZstd(method.bits, marks, () => trial.put(bytes.subarray(0, 8 * length)));
  }
  tryBody(method.xor, marks, () => writeXor(trial, words, length));
  out.put(best.bytes.subarray(0, best.length));
  best.clear();
  trial.clear();
}

function tryBody(chosen: number, marks: Uint32Array | undefined, write: () => void): void {
  trial.clear();
  begin(trial, chosen, marks);
  write();
  keepSmaller();
}

function tryZstd(chosen: number, marks: Uint32Array | undefined, write: () => void): void {
  trial.clear();
  begin(trial, chosen, marks);
  write();
  if (trial.length < zstdBytesMin) return;
  const first = trial.bytes[0]! | columnFlag.zstd;
  const plainLength = trial.length - 1;
  const frame = zstdCompressSync(trial.bytes.subarray(1, trial.length), zstdOptions);
  trial.clear();
  trial.byte(first);
  trial.varint(plainLength);
  trial.put(frame.subarray(zstdMagic.length));
  keepSmaller();
}

function keepSmaller(): void {
  if (trial.length < best.length) [best, trial] = [trial, best];
}
