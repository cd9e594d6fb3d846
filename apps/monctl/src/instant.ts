import { parseDuration } from "@mon/base";
import { instantFromRfc3339 } from "@mon/proto/check";
import { MonctlError } from "./errors.ts";

/** Gets a note on how an ambiguous instant was read. */
export type Note = (message: string) => void;

/** The ends of an interval, as they were typed. */
export interface IntervalFlags {
  readonly start?: string | undefined;
  readonly end?: string | undefined;
}

const dayMs = 86_400_000;
const minuteMs = 60_000;

/** What an integer since the epoch counts, by its number of digits: present instants have 10, 13, 16 or 19. */
const epochUnitNs: ReadonlyMap<number, bigint> = new Map([
  [10, 1_000_000_000n],
  [13, 1_000_000n],
  [16, 1_000n],
  [19, 1n],
]);

/** A date and an hour without anything between them: 2026122403 is some second of 2034, too. */
const compactHour = /^20\d{2}(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])(?:[01]\d|2[0-3])$/;

/** A day, a time of it, and how far that is from UTC. */
const dated =
  /^(?:(?<word>today|yesterday)|(?<date>\d{4}-\d{2}-\d{2}))(?:[T ](?<hour>\d{1,2})(?<rest>:\d{2}(?::\d{2}(?:\.\d+)?)?)(?: ?(?<zone>Z|UTC|[+-]\d{2}(?::?\d{2})?))?)?$/i;

const timeOfDay = /^(?<hour>\d{1,2}):(?<minute>\d{2})(?::(?<second>\d{2}))?$/;

/** Which day a time of day is on: it is the latest such time up to a timestamp, or the first one after it. */
interface Anchor {
  readonly side: "until" | "after";
  readonly atMs: number;
}

/**
 * Reads an instant as people type it, in milliseconds since the Unix epoch:
 *
 * - `now`, and durations back from now: `now-1h`, `1h`, `-15m`, `2h ago`; `now+5m` and `+5m` are ahead;
 * - a time of day, `03:00`, which is the most recent such time;
 * - a day, which stands for its start, or a time of it: `yesterday`, `2026-12-24`, `"2026-12-24 03:00"`;
 * - RFC 3339, and `+0200`;
 * - an integer since the epoch in seconds, milliseconds, microseconds or nanoseconds: its number of digits tells.
 *
 * A time is local unless it says how far it is from UTC. What could mean two instants is refused.
 *
 * @param field - what messages call it, for example `--start`
 * @throws {MonctlError} MONCTL_USAGE when it is none of these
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

/** Whether an instant is written as a day, without a time. */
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
  // A day of here with a time of elsewhere is nothing that anyone means.
  if (zone !== undefined)
    return word === undefined ? fromRfc3339(shown + zone.replace(/UTC/i, "Z")) : undefined;
  // What a clock shows is counted as if it showed UTC.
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
  // A day whose midnight is left out starts when the clocks go forward.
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

/** The date here of a word for a day. */
function dayOf(word: string, nowMs: number): string {
  const shownMs = nowMs + localOffsetMs(nowMs);
  return isoTime(word.toLowerCase() === "yesterday" ? shownMs - dayMs : shownMs).slice(0, 10);
}

function fromRfc3339(text: string): number | undefined {
  try {
    const { seconds, nanos } = instantFromRfc3339(text);
    return Number(seconds) * 1_000 + Math.floor(nanos / 1_000_000);
  } catch {
    // No such day, or no such time of it: the caller says so with all that was written.
    return undefined;
  }
}

/** The instants at which clocks here show a time: none when they skip it, two when they go back over it. */
function localInstants(shownMs: number): number[] {
  const offsets = new Set([shownMs - dayMs, shownMs + dayMs].map(localOffsetMs));
  return [...offsets]
    .map((offsetMs) => shownMs - offsetMs)
    .filter((instantMs) => instantMs + localOffsetMs(instantMs) === shownMs)
    .sort((a, b) => a - b);
}

/** How far clocks here are ahead of UTC. */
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
