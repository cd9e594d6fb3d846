/** A unit and its size in base units, the largest first. */
export type Units = readonly (readonly [name: string, size: number])[];

/** A number with its unit, such as `1.5Gi` or `128 MB`. */
const quantityPattern = /^(\d{1,16})(?:\.(\d{1,9}))? ?([A-Za-z]{1,3})$/;

/** Reads a bare number of base units; undefined when `text` is not a safe whole number. */
export function parseWholeNumber(text: string): number | undefined {
  return /^\d{1,16}$/.test(text) ? safe(BigInt(text)) : undefined;
}

/**
 * Reads a whole number of base units, or a number with a unit.
 *
 * @returns the number in base units, or undefined if `text` is invalid or the result is not a safe integer
 */
export function parseQuantity(text: string, units: Units): number | undefined {
  const [, whole = "", fraction = "", unit] = quantityPattern.exec(text) ?? [];
  const size = units.find(([name]) => name === unit)?.[1];
  if (size === undefined) return parseWholeNumber(text);
  // This uses integers, because decimal fractions are not exact in floating point.
  const scaled = BigInt(whole + fraction) * BigInt(size);
  const scale = 10n ** BigInt(fraction.length);
  return scaled % scale === 0n ? safe(scaled / scale) : undefined;
}

/** Writes `value` in the largest unit that divides it; {@link parseQuantity} gives the same number back. */
export function formatQuantity(value: number, units: Units): string {
  if (value === 0) return "0";
  const [name, size] = units.find(([, size]) => value % size === 0) ?? units.at(-1)!;
  return `${value / size}${name}`;
}

function safe(value: bigint): number | undefined {
  return value <= Number.MAX_SAFE_INTEGER ? Number(value) : undefined;
}
