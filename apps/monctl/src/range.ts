import { Aggregation } from "@mon/proto";
import { MonctlError } from "./errors.ts";
import { type IntervalFlags, isDay, type Note, parseInterval } from "./instant.ts";
import { autoStep, formatDuration, parseDuration } from "./time.ts";

/** The options of a range query, as they were typed. */
export interface RangeFlags {
  start?: string;
  end?: string;
  step?: string;
  agg?: AggregationName;
  maxAge?: string;
}

/** The values of `--agg`. */
type AggregationName = "avg" | "min" | "max" | "sum" | "count" | "last" | "first" | "rate" | "increase";

const aggregations: Readonly<Record<AggregationName, Aggregation>> = {
  avg: Aggregation.AVG,
  min: Aggregation.MIN,
  max: Aggregation.MAX,
  sum: Aggregation.SUM,
  count: Aggregation.COUNT,
  last: Aggregation.LAST,
  first: Aggregation.FIRST,
  rate: Aggregation.RATE,
  increase: Aggregation.INCREASE,
};

/** The values of `--agg`, in the order of the help. */
export const aggregationNames: readonly string[] = Object.keys(aggregations);

/** The resolved time range, step and aggregation of a query. */
export interface Range {
  startMs: number;
  endMs: number;
  /** The step; 0 for raw samples. */
  stepMs: number;
  aggregation: Aggregation;
  /** The value of `--agg`, if one was given. */
  aggregationName: AggregationName | undefined;
  /** Maximum staleness of the response; 0 requires the newest data. */
  ageMsMax: number;
}

const rangeMsDefault = 3_600_000;

/** The largest `--max-age` that fits into the request's 32-bit field. */
const ageMsLimit = 0xffff_ffff;

/** Maximum number of steps per series that a broker accepts. */
const stepsMax = 11_000;

/**
 * Resolves the options of a range query. By default it returns the raw samples of the past hour, and allows no staleness. With
 * `--agg`, the default step is `auto`.
 *
 * @param note - receives a note on how a local time was interpreted
 * @throws {MonctlError} MONCTL_USAGE, naming the option and its value
 */
export function resolveRange(flags: RangeFlags, nowMs: number, note: Note): Range {
  const { startMs = nowMs - rangeMsDefault, endMs = nowMs } = parseInterval(flags, nowMs, note);
  assertOrder(startMs, endMs, flags.end);
  const stepMs = resolveStep(flags, endMs - startMs);
  return {
    startMs,
    endMs,
    stepMs,
    aggregation: flags.agg === undefined ? Aggregation.UNSPECIFIED : aggregations[flags.agg],
    aggregationName: flags.agg,
    ageMsMax: flags.maxAge === undefined ? 0 : resolveAge(flags.maxAge),
  };
}

/**
 * Resolves `--start` and `--end` for a request that covers all time by default.
 *
 * @throws {MonctlError} MONCTL_USAGE
 */
export function resolveBounds(
  flags: IntervalFlags,
  nowMs: number,
  note: Note,
): { startMs?: bigint; endMs?: bigint } {
  const { startMs, endMs } = parseInterval(flags, nowMs, note);
  if (endMs !== undefined) assertOrder(startMs ?? 0, endMs, flags.end);
  return {
    ...(startMs !== undefined && { startMs: BigInt(startMs) }),
    ...(endMs !== undefined && { endMs: BigInt(endMs) }),
  };
}

function assertOrder(startMs: number, endMs: number, end = "now"): void {
  if (endMs === startMs && isDay(end)) {
    throw new MonctlError("MONCTL_USAGE", `--start and --end both mean the start of ${end}`, {
      hint: `for all of it write --end "${end} 23:59:59"`,
    });
  }
  if (endMs < startMs) {
    throw new MonctlError(
      "MONCTL_USAGE",
      `expected --end after --start, got ${formatDuration(startMs - endMs)} before`,
    );
  }
}

function resolveAge(text: string): number {
  const ageMs = parseDuration(text, "--max-age");
  if (ageMs <= ageMsLimit) return ageMs;
  throw new MonctlError(
    "MONCTL_USAGE",
    `expected --max-age to be at most ${formatDuration(ageMsLimit)}, got "${text}"`,
  );
}

function resolveStep(flags: RangeFlags, rangeMs: number): number {
  if (flags.step === undefined) return flags.agg === undefined ? 0 : autoStep(rangeMs);
  if (flags.step === "auto") return autoStep(rangeMs);
  const stepMs = parseDuration(flags.step, "--step");
  const values = Math.floor(rangeMs / stepMs) + 1;
  if (values <= stepsMax) return stepMs;
  throw new MonctlError(
    "MONCTL_USAGE",
    `expected at most ${stepsMax} values a series, got ${values} from --step ${flags.step}`,
    {
      hint: `--step auto takes ${formatDuration(autoStep(rangeMs))} for this range`,
    },
  );
}
