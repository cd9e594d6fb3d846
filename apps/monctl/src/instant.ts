import { parseDuration } from "@mon/base/internal";
import { instantFromRfc3339 } from "@mon/proto/internal";
import { MonctlError } from "./errors.ts";

/** Receives a note on how an ambiguous time was interpreted. */
export type Note = (message: string) => void;

/** The ends of an interval, as they were typed. */
export interface IntervalFlags {
  readonly start?: string | undefined;
  readonly end?: string | undefined;
}

const dayMs = 86_400_000;
const minuteMs = 60_000;

/** The unit of a Unix timestamp in nanoseconds, by its number of digits. Present-day timestamps have 10, 13, 16 or 19. */
const epochUnitNs: ReadonlyMap<number, bigint> = new Map([
  [10, 1_000_000_000n],
  [13, 1_000_000n],
  [16, 1_000n],
  [19, 1n],
]);

/** Matches YYYYMMDDHH. A string such as 2026122403 is ambiguous, because it is also a Unix timestamp in 2034. */
const compactHour = /^20\d{2}(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])(?:[01]\d|2[0-3])$/;

/** Matches a day with an optional time and UTC offset. */
const dated =
  /^(?:(?<word>today|yesterday)|(?<date>\d{4}-\d{2}-\d{2}))(?:[T ](?<hour>\d{1,2})(?<rest>:\d{2}(?::\d{2}(?:\.\d+)?)?)(?: ?(?<zone>Z|UTC|[+-]\d{2}(?::?\d{2})?))?)?$/i;

const timeOfDay = /^(?<hour>\d{1,2}):(?<minute>\d{2})(?::(?<second>\d{2}))?$/;

/** Decides the day of a bare time of day: it is the latest such time up to `atMs`, or the first one after it. */
interface Anchor {
  readonly side: "until" | "after";
  readonly atMs: number;
}

/**
 * Parses a time from the command line into milliseconds since the Unix epoch. It accepts:
 *
 * - `now`, and durations back from now: `now-1h`, `1h`, `-15m`, `2h ago`; `now+5m` and `+5m` are ahead;
 * - a time of day, `03:00`, which is the most recent such time;
 * - a day, which stands for its start, or a time of it: `yesterday`, `2026-12-24`, `"2026-12-24 03:00"`;
 * - RFC 3339, and `+0200`;
 * - a Unix timestamp in seconds, milliseconds, microseconds or nanoseconds, depending on its number of digits.
 *
 * A time without a UTC offset is local. Ambiguous input is rejected.
 *
 * @param field - the name to use in messages, for example `--start`
 * @throws {MonctlError} MONCTL_USAGE if the string has none of these forms
 */
export function parseInstant(text: string, nowMs: number, field: string, note: Note): number {
  return parseAnchored(text, nowMs, field, note, { side: "until", atMs: nowMs });
}

/**
 * Reads both ends of an interval, each as {@link parseInstant} does. An end that was not given is absent, and the order is not checked.
 *
 * As in the console, a time of day is near the other end: the start is the latest such time before the end, and the end is the first
 * one after the start. So `23:00` to `01:00` is the most recent such interval that has begun.
 */
export function parseInterval(
  { start, end }: IntervalFlags,
  nowMs: number,
  note: Note,
  fields: { readonly start: string; readonly end: string } = { start: "--start", end: "--end" },
): { readonly startMs?: number; readonly endMs?: number } {
  if (start === undefined)
    return end === undefined ? {} : { endMs: parseInstant(end, nowMs, fields.end, note) };
  if (end !== undefined && timeOfDay.test(start) && !timeOfDay.test(end)) {
    const endMs = parseInstant(end, nowMs, fields.end, note);
    const anchor = { side: "until", atMs: Math.min(endMs - 1, nowMs) } as const;
    return { startMs: parseAnchored(start, nowMs, fields.start, note, anchor), endMs };
  }
  const startMs = parseInstant(start, nowMs, fields.start, note);
  if (end === undefined) return { startMs };
  return { startMs, endMs: parseAnchored(end, nowMs, fields.end, note, { side: "after", atMs: startMs }) };
}

function parseAnchored(text: string, nowMs: number, field: string, note: Note, anchor: Anchor): number {
  const instantMs =
    fromDistance(text, nowMs) ?? fromEpoch(text, nowMs) ?? fromCalendar(text, nowMs, field, note, anchor);
  if (instantMs !== undefined && Number.isSafeInteger(instantMs)) return instantMs;
  throw new MonctlError("MONCTL_USAGE", `expected ${field} to be an instant, got "${text}"`, {
    hint: 'write now-1h, 03:00, yesterday, 2026-11-23, "2026-11-23 17:26" (local time) or 2026-11-23T17:26:00Z',
  });
}

/** Whether a string is a day without a time. */
export function isDay(text: string): boolean {
  const groups = dated.exec(text)?.groups;
  return groups !== undefined && groups.hour === undefined;
}

function fromDistance(text: string, nowMs: number): number | undefined {
  if (text.toLowerCase() === "now") return nowMs;
  const [, sign, distance, ago] = /^(?:now(?=[+-]))?([+-]?)(\S+)( ago)?$/i.exec(text) ?? [];
  const distanceMs = parseDuration(distance ?? "");
  if (distanceMs === undefined || (sign !== "" && ago !== undefined)) return undefined;
  return sign === "+" ? nowMs + distanceMs : nowMs - distanceMs;
}

function fromEpoch(text: string, nowMs: number): number | undefined {
  if (text === "0") return 0;
  const unitNs = /^\d+$/.test(text) ? epochUnitNs.get(text.length) : undefined;
  if (unitNs === undefined) return undefined;
  const instantMs = Number((BigInt(text) * unitNs) / 1_000_000n);
  return instantMs > nowMs && compactHour.test(text) ? undefined : instantMs;
}

function fromCalendar(
  text: string,
  nowMs: number,
  field: string,
  note: Note,
  anchor: Anchor,
): number | undefined {
  const groups = dated.exec(withDay(text, anchor))?.groups;
  if (groups === undefined) return undefined;
  const { word, date = dayOf(word!, nowMs), hour = "00", rest = ":00", zone } = groups;
  const shown = `${date}T${hour.padStart(2, "0")}${rest.length === 3 ? `${rest}:00` : rest}`;
  // `today` and `yesterday` are local days, so they cannot be combined with a UTC offset.
  if (zone !== undefined)
    return word === undefined ? fromRfc3339(shown + zone.replace(/UTC/i, "Z")) : undefined;
  // Interpret the wall-clock time as UTC first, and then apply the local offset.
  const shownMs = fromRfc3339(`${shown}Z`);
  if (shownMs === undefined) return undefined;
  const instants = localInstants(shownMs);
  if (instants.length !== 1 && !isDay(text)) {
    throw new MonctlError(
      "MONCTL_USAGE",
      `expected ${field} to be one instant, got "${text}", which local clocks show ${instants.length === 0 ? "never" : "twice"}`,
      { hint: `say how far it is from UTC, for example "${date} ${hour}${rest}+01:00"` },
    );
  }
  // If a daylight saving change skips midnight, the day starts when the clocks go forward.
  const instantMs = instants[0] ?? shownMs - localOffsetMs(shownMs - dayMs);
  note(`${field} "${text}" is in local time: ${formatLocal(instantMs)}`);
  return instantMs;
}

/** Puts the local date before a time of day, and returns any other text as it is. */
function withDay(text: string, { side, atMs }: Anchor): string {
  const groups = timeOfDay.exec(text)?.groups;
  if (groups === undefined) return text;
  const { hour, minute, second = 0 } = groups;
  const timeMs = (60 * Number(hour) + Number(minute)) * minuteMs + 1_000 * Number(second);
  const day = new Date(atMs + localOffsetMs(atMs) - timeMs + (side === "after" ? dayMs : 0));
  return Number.isNaN(day.getTime()) ? text : `${day.toISOString().slice(0, 10)} ${text}`;
}

/** Returns the local date of `today` or `yesterday`. */
function dayOf(word: string, nowMs: number): string {
  const shownMs = nowMs + localOffsetMs(nowMs);
  return isoTime(word.toLowerCase() === "yesterday" ? shownMs - dayMs : shownMs).slice(0, 10);
}

function fromRfc3339(text: string): number | undefined {
  try {
    const { seconds, nanos } = instantFromRfc3339(text);
    return Number(seconds) * 1_000 + Math.floor(nanos / 1_000_000);
  } catch {
    // The date or time is invalid. The caller reports that, and quotes the whole input.
    return undefined;
  }
}

/** Returns the instants for a local wall-clock time: none if a daylight saving change skips it, and two if one repeats it. */
function localInstants(shownMs: number): number[] {
  const offsets = new Set([shownMs - dayMs, shownMs + dayMs].map(localOffsetMs));
  return [...offsets]
    .map((offsetMs) => shownMs - offsetMs)
    .filter((instantMs) => instantMs + localOffsetMs(instantMs) === shownMs)
    .sort((a, b) => a - b);
}

/** Returns the local UTC offset at an instant. */
function localOffsetMs(instantMs: number): number {
  return -new Date(instantMs).getTimezoneOffset() * minuteMs;
}

function formatLocal(instantMs: number): string {
  const offsetMs = localOffsetMs(instantMs);
  const sign = offsetMs < 0 ? "-" : "+";
  return `${isoTime(instantMs + offsetMs).slice(0, 19)}${sign}${isoTime(Math.abs(offsetMs)).slice(11, 16)}`;
}

function isoTime(ms: number): string {
  return new Date(ms).toISOString();
}
