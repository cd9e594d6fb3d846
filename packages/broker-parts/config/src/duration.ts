import { formatQuantity, parseQuantity, type Units } from "./quantity.ts";

const units: Units = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1_000],
  ["ms", 1],
];

/** Weeks and years, as Prometheus has them, are read and never written. */
const readUnits: Units = [["y", 365 * 86_400_000], ["w", 7 * 86_400_000], ...units];

/**
 * Reads a duration: numbers with `y`, `w`, `d`, `h`, `m`, `s` or `ms`, the largest unit first (`36h30m`, `1.5h`), or a
 * bare whole number of milliseconds.
 *
 * @returns milliseconds, or undefined when `text` is no duration, no whole number of them, or beyond 2⁵³ − 1 ms
 * @example
 * parseDuration("7d") === 604_800_000
 */
export function parseDuration(text: string): number | undefined {
  return parseQuantity(text, readUnits, readUnits.length);
}

/** Writes whole milliseconds in the largest unit that divides them: `604_800_000` is `7d`, `1_500` is `1500ms`. */
export function formatDuration(ms: number): string {
  return formatQuantity(ms, units);
}
