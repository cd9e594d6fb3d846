import { monthsBefore, timestampOf, wallClockAt } from "./zone.ts";

/** A span of time, in milliseconds since the Unix epoch. */
export interface Interval {
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * A time range as the URL has it and as people type it. Each end is `now`, `now-1h`, a time of day such as `03:00`, a date with an
 * optional time in the page's zone, an RFC 3339 timestamp, or Unix seconds or milliseconds.
 */
export interface TimeRange {
  readonly from: string;
  readonly to: string;
}

/** Why a range is invalid: the end that cannot be read, or that it does not start before it ends. */
export type RangeProblem = "from" | "to" | "order";

export const DEFAULT_RANGE: TimeRange = { from: "now-1h", to: "now" };

const UNITS_MS = { w: 604_800_000, d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 } as const;
const RELATIVE = /^now(?:\s*-\s*((?:\d+[ywdhms])+))?$/i;
const TIME_OF_DAY = /^([01]?\d|2[0-3]|24(?=:00$)):([0-5]\d)(?::([0-5]\d))?$/;
const LOCAL_DATE = /^(\d{4})[-/](\d\d?)[-/](\d\d?)(?:[ T]+(.+))?$/;
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/;
/** Zooming out stops at about ten years. */
const SPAN_MS_MAX = 3_650 * UNITS_MS.d;

/** Splits a relative time into calendar months and the rest. As in Grafana, `M` is a month and `m` a minute. */
function distanceOf(text: string): { months: number; restMs: number } | null {
  const match = RELATIVE.exec(text);
  if (match === null) return null;
  const distance = { months: 0, restMs: 0 };
  for (const [, count, unit = ""] of (match[1] ?? "").matchAll(/(\d+)(\D)/g)) {
    if (/[MyY]/.test(unit)) distance.months += Number(count) * (unit === "M" ? 1 : 12);
    else distance.restMs += Number(count) * UNITS_MS[unit.toLowerCase() as keyof typeof UNITS_MS];
  }
  return distance;
}

/** Returns how long before now a relative time is, with 30 days for a month, or null if the time is not relative. */
export function relativeMs(text: string): number | null {
  const distance = distanceOf(text);
  return distance && 30 * distance.months * UNITS_MS.d + distance.restMs;
}

/** Returns the timestamp of a time of day, `days` after the day of `dayMs`. */
function onDay(time: string, dayMs: number, days: number, zone: string): number {
  const [hour = 0, minute = 0, second = 0] = time.split(":").map(Number);
  const wall = wallClockAt(dayMs, zone);
  return timestampOf({ ...wall, day: wall.day + days, hour, minute, second }, zone);
}

function latestUntil(time: string, limitMs: number, zone: string): number {
  const sameDayMs = onDay(time, limitMs, 0, zone);
  return sameDayMs <= limitMs ? sameDayMs : onDay(time, limitMs, -1, zone);
}

function firstAfter(time: string, limitMs: number, zone: string): number {
  const sameDayMs = onDay(time, limitMs, 0, zone);
  return sameDayMs > limitMs ? sameDayMs : onDay(time, limitMs, 1, zone);
}

function localTimestamp(text: string, zone: string): number {
  const match = LOCAL_DATE.exec(text);
  const time = match?.[4] ?? "0:00";
  if (match === null || !TIME_OF_DAY.test(time)) return Number.NaN;
  const [year, month, day] = [Number(match[1]), Number(match[2]), Number(match[3])];
  const noonMs = timestampOf({ year, month, day, hour: 12, minute: 0, second: 0 }, zone);
  // February 30 would overflow into March.
  return wallClockAt(noonMs, zone).month === month ? onDay(time, noonMs, 0, zone) : Number.NaN;
}

/** Reads any time except a time of day. Returns null if it is invalid, or not between the years 1970 and 9999. */
export function timestampFromText(text: string, nowMs: number, zone: string): number | null {
  const ago = distanceOf(text);
  if ((relativeMs(text) ?? 0) > nowMs) return null;
  let atMs: number;
  if (ago !== null) atMs = (ago.months === 0 ? nowMs : monthsBefore(nowMs, ago.months, zone)) - ago.restMs;
  else if (/^\d{9,14}$/.test(text)) atMs = Number(text) * (text.length <= 10 ? 1_000 : 1);
  else atMs = RFC_3339.test(text) ? Date.parse(text) : localTimestamp(text, zone);
  return atMs >= 0 && atMs < Date.UTC(9999, 0) ? atMs : null;
}

/** Resolves a range. Two times of day, such as `03:00` and `04:00`, are the most recent such interval that has begun. */
export function resolveRange({ from, to }: TimeRange, nowMs: number, zone: string): Interval | RangeProblem {
  const fixedEndMs = timestampFromText(to, nowMs, zone);
  const startMs = TIME_OF_DAY.test(from)
    ? latestUntil(from, (fixedEndMs ?? nowMs) - 1, zone)
    : timestampFromText(from, nowMs, zone);
  if (startMs === null) return "from";
  const endMs = TIME_OF_DAY.test(to) ? firstAfter(to, startMs, zone) : fixedEndMs;
  if (endMs === null) return "to";
  return startMs < endMs ? { startMs, endMs } : "order";
}

/** Returns whether a range moves with the clock, so that its data must be refreshed. */
export function isLive({ to }: TimeRange): boolean {
  return relativeMs(to) !== null;
}

/** Returns a timestamp in RFC 3339, to the second. */
export function timestampText(atMs: number): string {
  return `${new Date(atMs).toISOString().slice(0, 19)}Z`;
}

/** Returns the absolute range that covers an interval, in whole seconds. */
export function rangeFromInterval({ startMs, endMs }: Interval): TimeRange {
  return { from: timestampText(Math.max(0, startMs)), to: timestampText(Math.ceil(endMs / 1_000) * 1_000) };
}

/**
 * Reads the two fields of the time picker. The first may hold both ends, as in `03:00-04:00`. Relative times stay relative. All
 * others become absolute, so that the URL means the same tomorrow and in another zone.
 */
export function rangeFromInput(input: TimeRange, nowMs: number, zone: string): TimeRange | RangeProblem {
  // A Chinese input method types full-width digits and colons.
  const [first = "", second = ""] = [input.from, input.to].map((text) => text.normalize("NFKC").trim());
  const both = /^(.+?)\s*(?:\sto\s|[–~到至]|\s-\s(?=now|\d+[-:/])|(?<=:\d\d)-(?=\d\d?:\d\d$))\s*(.+)$/.exec(
    first,
  );
  const isPair = both !== null && !RFC_3339.test(first);
  const typed = isPair ? { from: both[1]!, to: both[2]! } : { from: first, to: second || "now" };
  const interval = resolveRange(typed, nowMs, zone);
  if (typeof interval === "string") return interval;
  const absolute = rangeFromInterval(interval);
  if (!isLive(typed)) return absolute;
  return { from: relativeMs(typed.from) === null ? absolute.from : typed.from, to: typed.to };
}

/** Returns the range that ends now and lasts so long. */
export function lastRange(spanMs: number): TimeRange {
  const roundedMs = Math.ceil(spanMs / 1_000) * 1_000;
  const [unit, unitMs] = Object.entries(UNITS_MS).find(([name, ms]) => name !== "w" && roundedMs % ms === 0)!;
  return { from: `now-${roundedMs / unitMs}${unit}`, to: "now" };
}

/** Returns a range of twice the length around the same centre. If that reaches the present, it ends now. */
export function zoomedOut({ startMs, endMs }: Interval, nowMs: number): TimeRange {
  const spanMs = Math.min(SPAN_MS_MAX, 2 * (endMs - startMs));
  const nextEndMs = endMs + spanMs / 4;
  if (nextEndMs >= nowMs) return lastRange(spanMs);
  return rangeFromInterval({ startMs: nextEndMs - spanMs, endMs: nextEndMs });
}

/** Returns a range that is earlier or later by half its length. If that reaches the present, it ends now. */
export function shifted({ startMs, endMs }: Interval, direction: -1 | 1, nowMs: number): TimeRange {
  const spanMs = endMs - startMs;
  const nextEndMs = Math.floor((endMs + (direction * spanMs) / 2) / 1_000) * 1_000;
  if (direction === 1 && nextEndMs >= nowMs) return lastRange(spanMs);
  return rangeFromInterval({ startMs: nextEndMs - spanMs, endMs: Math.max(spanMs, nextEndMs) });
}

/** A range that is defined by the calendar. */
export type NamedRange = "today" | "yesterday" | "lastNight";

/** Returns a named range. A night lasts from 22:00 to 08:00, and the last night is the latest that has passed midnight. */
export function namedRange(name: NamedRange, nowMs: number, zone: string): TimeRange {
  const at = (time: string, days: number): number => onDay(time, nowMs, days, zone);
  switch (name) {
    case "today":
      return { from: timestampText(at("0:00", 0)), to: "now" };
    case "yesterday":
      return rangeFromInterval({ startMs: at("0:00", -1), endMs: at("0:00", 0) });
    case "lastNight":
      return rangeFromInterval({ startMs: at("22:00", -1), endMs: Math.min(nowMs, at("8:00", 0)) });
  }
}
