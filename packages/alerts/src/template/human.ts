import { Duration } from "./duration.ts";
import { floatText } from "./float-text.ts";
import { textOfValue } from "./format-value.ts";
import { typed } from "./signature.ts";
import { fail } from "./template-error.ts";
import { Time } from "./time.ts";
import { type Functions, typeName, type Value } from "./value.ts";

/** The template functions that present a number as a quantity, a duration or a time. */
export const humanFunctions: Functions = {
  humanize: typed([asFloat], scaled),
  humanize1024: typed([asFloat], scaled1024),
  humanizeDuration: typed([asFloat], duration),
  humanizePercentage: typed([asFloat], (ratio) => `${short(ratio * 100)}%`),
  humanizeTimestamp: typed([asFloat], (seconds) =>
    Number.isFinite(seconds) ? textOfValue(timeOf(seconds)) : short(seconds),
  ),
  toTime: typed([asFloat], timeOf),
  toDuration: typed([asFloat], (seconds) => new Duration(nanosecondsOf(seconds))),
};

function asFloat(value: Value): number {
  if (typeof value === "number" || typeof value === "bigint") return Number(value);
  if (value instanceof Duration) return value.seconds;
  if (typeof value !== "string") fail(`can't convert ${typeName(value)} to float`);
  if (/^[+-]?inf(?:inity)?$/i.test(value)) return Number(`${value.startsWith("-") ? "-" : ""}Infinity`);
  if (/^(?:[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|nan)$/i.test(value)) return Number(value);
  return fail(`strconv.ParseFloat: parsing ${JSON.stringify(value)}: invalid syntax`);
}

function nanosecondsOf(seconds: number): bigint {
  if (!Number.isFinite(seconds)) fail("value is NaN or Inf");
  const ns = Math.trunc(seconds * 1e9);
  if (Math.abs(ns) > 2 ** 63) fail(`${textOfValue(seconds)} cannot be represented in nanoseconds`);
  return BigInt(ns);
}

/** Prometheus truncates a time to milliseconds. */
function timeOf(seconds: number): Time {
  return Time.fromMs(Number(nanosecondsOf(seconds) / 1_000_000n));
}

/** Formats a number with four significant digits. */
function short(value: number): string {
  return floatText(value, "g", 4);
}

function isPlain(value: number): boolean {
  return value === 0 || !Number.isFinite(value);
}

function scaled(value: number): string {
  if (isPlain(value)) return short(value);
  return Math.abs(value) >= 1
    ? larger(value, 1_000, ["k", "M", "G", "T", "P", "E", "Z", "Y"])
    : smaller(value);
}

function scaled1024(value: number): string {
  if (Math.abs(value) <= 1 || isPlain(value)) return short(value);
  return larger(value, 1_024, ["ki", "Mi", "Gi", "Ti", "Pi", "Ei", "Zi", "Yi"]);
}

function larger(value: number, factor: number, prefixes: readonly string[]): string {
  let rest = value;
  let prefix = "";
  for (const next of prefixes) {
    if (Math.abs(rest) < factor) break;
    prefix = next;
    rest /= factor;
  }
  return short(rest) + prefix;
}

function smaller(value: number): string {
  let rest = value;
  let prefix = "";
  for (const next of ["m", "u", "n", "p", "f", "a", "z", "y"]) {
    if (Math.abs(rest) >= 1) break;
    prefix = next;
    rest *= 1_000;
  }
  return short(rest) + prefix;
}

function duration(seconds: number): string {
  if (!Number.isFinite(seconds)) return short(seconds);
  if (seconds === 0) return "0s";
  if (Math.abs(seconds) < 1) return `${smaller(seconds)}s`;
  const sign = seconds < 0 ? "-" : "";
  const size = Math.abs(seconds);
  if (size < 60) return `${sign}${short(size)}s`;
  const whole = Math.trunc(size);
  const parts = [
    [Math.trunc(whole / 86_400), "d"],
    [Math.trunc(whole / 3_600) % 24, "h"],
    [Math.trunc(whole / 60) % 60, "m"],
    [whole % 60, "s"],
  ] as const;
  const first = parts.findIndex(([count]) => count > 0);
  return (
    sign +
    parts
      .slice(first)
      .map(([count, unit]) => `${count}${unit}`)
      .join(" ")
  );
}
