import type { Spread } from "./results.ts";

/** Formats a median and its range as `median [min–max]`. */
export function ranged({ median, min, max }: Spread, format: (value: number) => string): string {
  if (min === max) return format(median);
  return `${format(median)} [${format(min)}–${format(max)}]`;
}

export function whole(value: number): string {
  return Math.round(value).toLocaleString("en");
}

export function twoDigits(value: number): string {
  return value.toFixed(2);
}

/** A replacer for `JSON.stringify` that keeps three significant digits of a fraction. */
export function roundFractions(_key: string, value: unknown): unknown {
  return typeof value === "number" && !Number.isInteger(value) ? Number(value.toPrecision(3)) : value;
}
