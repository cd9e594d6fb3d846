import type { ConfigSection } from "@mon/config-file/internal";
import { TimeZone } from "../template/time-zone.ts";

/** A named set of recurring times, such as office hours. */
export interface TimeInterval {
  readonly name: string;
  contains(timestampMs: number): boolean;
}

/** Both ends are included. */
type Range = readonly [first: number, last: number];

const weekdayNames = "sunday monday tuesday wednesday thursday friday saturday".split(" ");
const monthNames =
  "january february march april may june july august september october november december".split(" ");

/** The syntax of the fields that list ranges. `parse` returns NaN for an invalid end of a range. */
const rangeFields = {
  weekdays: {
    example: "monday:friday (a week begins on Sunday)",
    parse: (text: string) => (weekdayNames.includes(text) ? weekdayNames.indexOf(text) : Number.NaN),
  },
  days_of_month: {
    example: "1:5 or -3:-1",
    parse: (text: string) => (Math.abs(integerOf(text)) <= 31 && integerOf(text)) || Number.NaN,
  },
  months: {
    example: "january:march or 1:3",
    parse: (text: string) => monthNames.indexOf(text) + 1 || integerOf(text),
  },
  years: { example: "2030:2032", parse: integerOf },
} as const;

/** Reads `time_intervals` and its older name `mute_time_intervals` at the top level of a file. */
export function readTimeIntervals(root: ConfigSection): Map<string, TimeInterval> {
  const intervals = new Map<string, TimeInterval>();
  for (const section of [...root.sections("mute_time_intervals"), ...root.sections("time_intervals")]) {
    const name = section.string("name");
    if (name === "") throw section.error("name", "a time interval needs a name");
    if (intervals.has(name)) throw section.error("name", `there is already a time interval "${name}"`);
    const periods = section.sections("time_intervals").map(readPeriod);
    section.refuseUnread();
    section.note("works", "", `time interval ${name}`);
    intervals.set(name, { name, contains: (timestampMs) => periods.some((has) => has(timestampMs)) });
  }
  return intervals;
}

function readPeriod(section: ConfigSection): (timestampMs: number) => boolean {
  const times = section.sections("times").map(readTimes);
  const weekdays = readRanges(section, "weekdays");
  const days = readRanges(section, "days_of_month");
  const months = readRanges(section, "months");
  const years = readRanges(section, "years");
  const zone = readZone(section);
  section.refuseUnread();
  // As in Alertmanager, a missing field matches all times, and an empty list matches none.
  const allows = (field: string, ranges: readonly Range[], value: number): boolean =>
    !section.has(field) || ranges.some(([first, last]) => first <= value && value <= last);
  return (timestampMs) => {
    const local = new Date(timestampMs + 1_000 * zone.at(timestampMs).offsetSeconds);
    const [year, month] = [local.getUTCFullYear(), local.getUTCMonth() + 1];
    const dayCount = new Date(Date.UTC(year, month, 0)).getUTCDate();
    return (
      allows("times", times, 60 * local.getUTCHours() + local.getUTCMinutes()) &&
      allows("weekdays", weekdays, local.getUTCDay()) &&
      allows(
        "days_of_month",
        days.map((range) => fromStart(range, dayCount)),
        local.getUTCDate(),
      ) &&
      allows("months", months, month) &&
      allows("years", years, year)
    );
  };
}

/** Converts negative days, which count from the end of a month. */
function fromStart([first, last]: Range, dayCount: number): Range {
  return [first < 0 ? dayCount + 1 + first : first, last < 0 ? dayCount + 1 + last : last];
}

function readRanges(section: ConfigSection, field: keyof typeof rangeFields): Range[] {
  const { parse, example } = rangeFields[field];
  return section.strings(field).map((text, i) => {
    const [first = Number.NaN, last = first, ...rest] = text.toLowerCase().split(":").map(parse);
    const [from, to] = fromStart([first, last], 28);
    if (from <= to && rest.length === 0 && !(first < 0 && last > 0)) return [first, last];
    throw section.error(
      `${field}[${i}]`,
      `expected a value or an ascending range such as ${example}, got ${text}`,
    );
  });
}

/** Returns a range of minutes of the day. */
function readTimes(section: ConfigSection): Range {
  const minuteOf = (field: string): number => {
    const text = section.string(field);
    if (!/^(?:(?:[01]\d|2[0-3]):[0-5]\d|24:00)$/.test(text))
      throw section.error(field, `expected a time from 00:00 to 24:00, got ${text || "nothing"}`);
    return 60 * Number(text.slice(0, 2)) + Number(text.slice(3));
  };
  const [start, end] = [minuteOf("start_time"), minuteOf("end_time")];
  section.refuseUnread();
  if (start >= end)
    throw section.error(
      "end_time",
      "it must be after start_time; split a range that crosses midnight in two",
    );
  return [start, end - 1];
}

function readZone(section: ConfigSection): TimeZone {
  const name = section.string("location");
  try {
    return TimeZone.load(name);
  } catch {
    throw section.error("location", `expected a time zone such as Europe/Madrid, got ${name}`);
  }
}

function integerOf(text: string): number {
  return /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
}
