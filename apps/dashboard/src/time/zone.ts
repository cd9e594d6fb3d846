/** What a calendar and a clock show in some time zone. Months count from 1. */
export interface WallClock {
  readonly year: number;
  readonly month: number;
  readonly day: number;
  readonly hour: number;
  readonly minute: number;
  readonly second: number;
}

const DAY_MS = 86_400_000;

/** Creating a formatter is slow, and the page uses one zone at a time, so the last one is cached. */
let cached: { readonly zone: string; readonly formatter: Intl.DateTimeFormat } | undefined;

function formatterOf(zone: string): Intl.DateTimeFormat {
  if (cached?.zone !== zone) {
    const date = { year: "numeric", month: "numeric", day: "numeric" } as const;
    const time = { hour: "numeric", minute: "numeric", second: "numeric", hourCycle: "h23" } as const;
    cached = { zone, formatter: new Intl.DateTimeFormat("en-US", { timeZone: zone, ...date, ...time }) };
  }
  return cached.formatter;
}

/** Returns whether the browser knows a time zone by this name. */
export function isZone(name: string): boolean {
  try {
    formatterOf(name);
    return true;
  } catch {
    return false;
  }
}

/** Returns the IANA name of the browser's time zone. */
export function browserZone(): string {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return isZone(timeZone) ? timeZone : "UTC";
}

/** Returns the date and time in a zone at a timestamp. */
export function wallClockAt(atMs: number, zone: string): WallClock {
  const parts = formatterOf(zone).formatToParts(atMs);
  const part = (type: keyof WallClock): number => Number(parts.find((each) => each.type === type)?.value);
  return {
    year: part("year"),
    month: part("month"),
    day: part("day"),
    hour: part("hour"),
    minute: part("minute"),
    second: part("second"),
  };
}

function asUtc({ year, month, day, hour, minute, second }: WallClock): number {
  return Date.UTC(year, month - 1, day, hour, minute, second);
}

function offsetMsAt(atMs: number, zone: string): number {
  return asUtc(wallClockAt(atMs, zone)) - Math.floor(atMs / 1_000) * 1_000;
}

/**
 * Returns the timestamp at which the clocks of a zone show a time. Fields may overflow: day 0 is the last day of the month before.
 * As in Temporal, a time that daylight saving repeats is its first occurrence, and a skipped time moves forward.
 */
export function timestampOf(wall: WallClock, zone: string): number {
  const utcMs = asUtc(wall);
  const before = utcMs - offsetMsAt(utcMs - DAY_MS, zone);
  const after = utcMs - offsetMsAt(utcMs + DAY_MS, zone);
  return [before, after].find((atMs) => atMs + offsetMsAt(atMs, zone) === utcMs) ?? before;
}

/** Returns a zone's offset at a timestamp: `UTC`, `UTC+8`, `UTC−3:30`. */
export function offsetName(zone: string, atMs: number): string {
  const minutes = Math.round(offsetMsAt(atMs, zone) / 60_000);
  if (minutes === 0) return "UTC";
  const rest = Math.abs(minutes) % 60;
  const hours = Math.floor(Math.abs(minutes) / 60);
  return `UTC${minutes > 0 ? "+" : "−"}${hours}${rest === 0 ? "" : `:${String(rest).padStart(2, "0")}`}`;
}

/** Moves a time back by calendar months. A day that the month does not have becomes its last. */
export function monthsBefore(atMs: number, months: number, zone: string): number {
  const wall = wallClockAt(atMs, zone);
  const month = wall.month - months;
  const lastDay = new Date(Date.UTC(wall.year, month, 0)).getUTCDate();
  return timestampOf({ ...wall, month, day: Math.min(wall.day, lastDay) }, zone);
}
