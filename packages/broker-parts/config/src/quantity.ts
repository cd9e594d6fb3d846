/** A unit and its size in base units, the largest first. */
export type Units = readonly (readonly [name: string, size: number])[];

/** A number with its unit, such as `1.5h` or `128 MB`. */
const term = /(\d{1,16})(?:\.(\d{1,9}))? ?([A-Za-z]{1,3})/g;
const terms = new RegExp(`^${term.source}(?: ?${term.source}){0,6}$`);

/**
 * Reads a whole number of base units, or the sum of up to `termsMax` numbers with ever smaller units.
 *
 * @returns the number in base units, or undefined when `text` is none, or no safe whole number of them
 */
export function parseQuantity(text: string, units: Units, termsMax: number): number | undefined {
  if (/^\d{1,16}$/.test(text)) return safe(BigInt(text));
  const found = terms.test(text) ? [...text.matchAll(term)] : [];
  if (found.length === 0 || found.length > termsMax) return undefined;
  let sum = 0n;
  let previousSize = Number.POSITIVE_INFINITY;
  for (const [, whole = "", fraction = "", unit] of found) {
    const size = units.find(([name]) => name === unit)?.[1];
    if (size === undefined || size >= previousSize) return undefined;
    // In integers, since 1.1 × 1000 is not 1100 in floating point.
    const scaled = BigInt(whole + fraction) * BigInt(size);
    const scale = 10n ** BigInt(fraction.length);
    if (scaled % scale !== 0n) return undefined;
    sum += scaled / scale;
    previousSize = size;
  }
  return safe(sum);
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
