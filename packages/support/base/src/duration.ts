/** The units of a duration, largest first, each with its length in milliseconds. As in Prometheus, a year has 365 days. */
export const durationUnits: readonly (readonly [name: string, ms: number])[] = [
  ["y", 365 * 86_400_000],
  ["w", 7 * 86_400_000],
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1_000],
  ["ms", 1],
];

export interface DurationOptions {
  /** Refuses what is probably a typing error: units that repeat or ascend, and fractions of a millisecond. Default: false. */
  readonly isStrict?: boolean;
}

const unitsMs = new Map(durationUnits);
const termPattern = /(\d+)(?:\.(\d+))? ?(ms|[ywdhms])/g;
const durationPattern = new RegExp(`^${termPattern.source}(?: ?${termPattern.source})*$`);
/** Limits the cost of the arithmetic on a hostile input. */
const lengthMax = 256;

/**
 * Parses a sum of numbers with the units `y`, `w`, `d`, `h`, `m`, `s` and `ms`, such as `500ms`, `1.5h` or `1h 30m`.
 *
 * @returns milliseconds, rounded to an integer; undefined if `text` is not a duration or is beyond 2⁵³ − 1 ms
 */
export function parseDuration(text: string, { isStrict = false }: DurationOptions = {}): number | undefined {
  if (text.length > lengthMax || !durationPattern.test(text)) return undefined;
  let wholeMs = 0n;
  let fractionMs = 0;
  let previousUnitMs = Number.POSITIVE_INFINITY;
  for (const [, whole = "", fraction = "", unit = ""] of text.matchAll(termPattern)) {
    const unitMs = unitsMs.get(unit)!;
    // This is computed in integers, because 1.1 × 1000 is not 1100 in floating point.
    const scaled = BigInt(whole + fraction) * BigInt(unitMs);
    const scale = 10n ** BigInt(fraction.length);
    wholeMs += scaled / scale;
    fractionMs += Number(scaled % scale) / Number(scale);
    if (isStrict && (unitMs >= previousUnitMs || fractionMs > 0)) return undefined;
    previousUnitMs = unitMs;
  }
  const ms = Number(wholeMs) + Math.round(fractionMs);
  return Number.isSafeInteger(ms) ? ms : undefined;
}

/** Writes a duration as Prometheus does: `1h30m`, with the largest units first. */
export function formatDuration(durationMs: number): string {
  if (durationMs === 0) return "0s";
  // Weeks and years are used only if they divide the duration evenly, because `90d` is easier to read than `12w6d`.
  let rest = Math.abs(durationMs);
  let text = durationMs < 0 ? "-" : "";
  for (const [unit, unitMs] of durationUnits) {
    if ((unit === "y" || unit === "w") && rest % unitMs !== 0) continue;
    const count = Math.floor(rest / unitMs);
    if (count > 0) text += `${count}${unit}`;
    rest -= count * unitMs;
  }
  return text;
}
