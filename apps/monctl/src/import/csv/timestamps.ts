import { epochMilliseconds, MalformedInput } from "@mon/prometheus/formats";
import { parseNumber } from "./numbers.ts";
import { parseOffsetMs, type TimeZone } from "./time-zone.ts";

export const dateOrders = ["dmy", "mdy", "ymd"] as const;
export type DateOrder = (typeof dateOrders)[number];

/** A parsed timestamp, before its time zone and date order are applied. */
export interface WrittenTime {
  /** The wall-clock time, interpreted as UTC. An ambiguous date such as `03/04/2026` has one value for each valid order. */
  readonly shownMs: number | Partial<Record<DateOrder, number>>;
  /** The UTC offset; undefined if the cell has none. */
  readonly offsetMs: number | undefined;
}

const hourMs = 3_600_000;
const dayMs = 86_400_000;
/** Spreadsheets count days from 1899-12-30. Numbers in this range are dates from 1982 to 2119. */
const serial = { min: 30_000, max: 80_000, unixEpoch: 25_569 } as const;

const months = "january february march april may june july august september october november december".split(
  " ",
);
const weekday = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*\.?,?\s+/i;
/** The date, then the time of day, then the zone. Go adds the zone's name to its offset, and JavaScript a name in brackets. */
const dateAndTime =
  /^(?<date>.+?)(?:(?:[T_]|,?\s+(?:at\s+)?)(?<hour>\d\d?)[:.](?<minute>\d\d)(?:[:.](?<second>\d\d)(?:[.,](?<fraction>\d+))?)?\s*(?:(?<half>[ap])\.?m\.?)?\s*(?<zone>[a-z]*(?:[+-][\d:]+)?)(?:\s+[a-z]{3,5}|\s+\(.*\))?)?$/i;
const compact = /^((?:19|20)\d\d)(\d\d)(\d\d)(?:[T _]?(\d\d)(\d\d)(\d\d)(Z|[+-]\d{4})?)?$/;

/**
 * Parses a timestamp in any common format.
 *
 * @returns undefined if the cell is not a timestamp
 * @throws {MalformedInput} if it has lost digits to an exponent, or its time zone is not an offset
 */
export function parseTime(cell: string): WrittenTime | undefined {
  if (/^\d{13}$/.test(cell)) return { shownMs: Number(cell), offsetMs: 0 };
  const text = cell
    .trim()
    .replace(
      compact,
      (_, year, month, day, hour = "00", minute = "00", second = "00", zone = "") =>
        `${year}-${month}-${day}T${hour}:${minute}:${second}${zone}`,
    );
  return fromNumber(text) ?? fromCalendar(text.replace(weekday, ""));
}

/** Parses a spreadsheet date or a Unix time. Only one decimal mark gives a plausible value, so the mark need not be known. */
function fromNumber(text: string): WrittenTime | undefined {
  for (const number of [parseNumber(text, "point"), parseNumber(text, "comma")]) {
    if (number === undefined) continue;
    if (number >= serial.min && number < serial.max) {
      // Spreadsheets export a fraction of a day with few decimals. Rounding to seconds best recovers the intended time.
      const unitMs = /[.,]\d{9}/.test(text) ? 1 : 1_000;
      return {
        shownMs: Math.round(((number - serial.unixEpoch) * dayMs) / unitMs) * unitMs,
        offsetMs: undefined,
      };
    }
    if (!(number >= 1e8 && number < 1e20)) continue;
    if (/^\d([.,]\d{0,7})?e/i.test(text))
      throw new MalformedInput(
        `the timestamp ${text} has lost digits: format the column as a number without an exponent, and save again`,
      );
    return { shownMs: epochMilliseconds(number), offsetMs: 0 };
  }
  return undefined;
}

function fromCalendar(text: string): WrittenTime | undefined {
  const {
    date = "",
    hour = "0",
    minute = "0",
    second = "0",
    fraction = "0",
    half,
    zone = "",
  } = dateAndTime.exec(text)?.groups ?? {};
  const offsetMs = parseOffsetMs(zone);
  const isValid =
    Number(hour) <= (half === undefined ? 23 : 12) && Number(minute) < 60 && Number(second) < 60;
  const days = isValid ? daysOf(date) : undefined;
  if (days === undefined) return undefined;
  if (zone !== "" && offsetMs === undefined)
    throw new MalformedInput(
      `the time zone "${zone}" in "${text}" is not an offset such as +01:00: remove it, and add --timezone`,
    );
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  const timeMs =
    ((hours * 60 + Number(minute)) * 60 + Number(second)) * 1_000 +
    Number(fraction.padEnd(3, "0").slice(0, 3));
  if (typeof days === "number") return { shownMs: days + timeMs, offsetMs };
  return {
    shownMs: Object.fromEntries(Object.entries(days).map(([order, startMs]) => [order, startMs + timeMs])),
    offsetMs,
  };
}

/** Parses a date into the start of its day. An ambiguous date has one value for each valid order. */
function daysOf(date: string): WrittenTime["shownMs"] | undefined {
  const parts = date
    .replace(/(\d)(?:st|nd|rd|th)\b/i, "$1")
    .split(/[-/.,\s年月日]+/)
    .filter((part) => part !== "");
  if (parts.length !== 3) return undefined;
  const [a, b, c] = parts as [string, string, string];
  if (/^\d{4}$/.test(a)) return dayOf(a, b, c);
  if (/^\D/.test(a)) return dayOf(c, a, b);
  if (/^\D/.test(b)) return dayOf(c, b, a);
  const readings = Object.entries({ dmy: dayOf(c, b, a), mdy: dayOf(c, a, b), ymd: dayOf(a, b, c) }).filter(
    ([, ms]) => ms !== undefined,
  );
  return readings.length === 0 ? undefined : Object.fromEntries(readings);
}

function dayOf(year: string, month: string, day: string): number | undefined {
  if (!/^(\d\d){1,2}$/.test(year) || !/^\d\d?$/.test(day)) return undefined;
  const isNamed = (name: string): boolean => month.length >= 3 && name.startsWith(month.toLowerCase());
  const index = /^\d\d?$/.test(month) ? Number(month) - 1 : months.findIndex(isNamed);
  const date = new Date(Date.UTC(Number(year.padStart(4, "20")), index, Number(day)));
  return date.getUTCMonth() === index ? date.getTime() : undefined;
}

/** Returns the instants for a cell: one, except around a daylight saving change. @throws {MalformedInput} if it is invalid */
export function instantsOf(cell: string, order: DateOrder, zone: TimeZone): number[] {
  const written = parseTime(cell);
  if (written === undefined) throw notATime(cell);
  const shownMs = typeof written.shownMs === "number" ? written.shownMs : written.shownMs[order];
  if (shownMs === undefined) throw new MalformedInput(`"${cell}" is not a date in the order ${order}`);
  if (written.offsetMs !== undefined) return [shownMs - written.offsetMs];
  const instants = zone.instantsOf(shownMs);
  if (instants.length === 1 || shownMs % dayMs !== 0 || cell.includes(":")) return instants;
  // A date without a time means the start of the day, also in zones that change their clocks at midnight.
  return [...instants, ...zone.instantsOf(shownMs + hourMs)].slice(0, 1);
}

export function notATime(cell: string): MalformedInput {
  return new MalformedInput(
    `expected a timestamp such as 2026-12-24 18:00:00 or 1798135200, got ${JSON.stringify(cell.slice(0, 100))}`,
  );
}
