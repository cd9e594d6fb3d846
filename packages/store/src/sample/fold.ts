import type { Sample, ValueBits } from "./sample.ts";

/**
 * Compares two values of the same series and timestamp, of which the greater wins (R4). Numbers rank above NaN, then IEEE 754
 * totalOrder decides, then the flags. The order is total, so every store and broker keeps the same value regardless of arrival
 * order. Values are passed as two 32-bit halves, because JavaScript does not preserve a NaN's payload in a number.
 *
 * @returns negative when `a` loses, positive when it wins, 0 when both are the same to the bit
 */
export function compareBits(
  aHigh: number,
  aLow: number,
  aFlags: number,
  bHigh: number,
  bLow: number,
  bFlags: number,
): number {
  const aIsNaN = isNaNBits(aHigh, aLow);
  if (aIsNaN !== isNaNBits(bHigh, bLow)) return aIsNaN ? -1 : 1;
  const byHigh = orderedHigh(aHigh | 0) - orderedHigh(bHigh | 0);
  if (byHigh !== 0) return byHigh;
  const byLow = (aLow >>> 0) - (bLow >>> 0);
  if (byLow !== 0) return (aHigh | 0) < 0 ? -byLow : byLow;
  return aFlags - bFlags;
}

function isNaNBits(high: number, low: number): boolean {
  const magnitude = high & 0x7fffffff;
  return magnitude > 0x7ff00000 || (magnitude === 0x7ff00000 && low !== 0);
}

/** Maps the signed upper half of a double so that integer order is totalOrder. */
function orderedHigh(high: number): number {
  return high < 0 ? -(high & 0x7fffffff) - 1 : high;
}

const scratch = new DataView(new ArrayBuffer(8));

/** The bits of a sample's value. */
export function valueBits(sample: Pick<Sample, "value" | "nan">): ValueBits {
  if (sample.nan !== undefined) return sample.nan;
  scratch.setFloat64(0, sample.value);
  return { high: scratch.getUint32(0), low: scratch.getUint32(4) };
}

/** `compareBits` of two samples. */
export function compareSamples(
  a: Pick<Sample, "value" | "nan" | "flags">,
  b: Pick<Sample, "value" | "nan" | "flags">,
): number {
  const bitsOfA = valueBits(a);
  const bitsOfB = valueBits(b);
  return compareBits(bitsOfA.high, bitsOfA.low, a.flags, bitsOfB.high, bitsOfB.low, b.flags);
}
