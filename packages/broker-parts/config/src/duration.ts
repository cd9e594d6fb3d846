import { durationUnits, parseDuration as parseWithUnits } from "@mon/base/internal";
import { formatQuantity, parseWholeNumber } from "./quantity.ts";

/** Weeks and years are read, but never written. */
const writtenUnits = durationUnits.filter(([name]) => name !== "y" && name !== "w");

/**
 * Reads a duration: numbers with `y`, `w`, `d`, `h`, `m`, `s` or `ms`, the largest unit first (`36h30m`, `1.5h`), or a
 * bare whole number of milliseconds.
 *
 * @returns milliseconds, or undefined if `text` is not a duration, is not whole milliseconds, or exceeds 2⁵³ − 1 ms
 * @example
 * parseDuration("7d") === 604_800_000
 */
export function parseDuration(text: string): number | undefined {
  return parseWholeNumber(text) ?? parseWithUnits(text, { isStrict: true });
}

/** Writes whole milliseconds in the largest unit that divides them: `604_800_000` is `7d`, `1_500` is `1500ms`. */
export function formatDuration(ms: number): string {
  return formatQuantity(ms, writtenUnits);
}
