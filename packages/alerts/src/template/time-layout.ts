import { parseOffset, type ZoneState } from "./time-zone.ts";

/** A date and a time of day, as a clock in some zone shows them. */
export interface WallTime {
  /** Its UTC fields are the date and the time, in whole seconds. */
  readonly date: Date;
  readonly nanosecond: number;
  readonly zone: ZoneState;
}

export const monthNames: readonly string[] =
  "January February March April May June July August September October November December".split(" ");
export const weekdayNames: readonly string[] =
  "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");

/** The elements of Go's reference time, `Mon Jan 2 15:04:05 MST 2006`. All other text of a layout is literal. */
const elementPattern =
  /(January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|2006|002|__2|_2(?!006)|0[1-6]|15|[1-5]|PM|pm|[-Z]07(?:0000|:00:00|00|:00)?|[.,](?:0+|9+)(?!\d))/;

/** Formats a time as Go's `Time.Format` does. */
export function formatTime(layout: string, time: WallTime): string {
  return layout
    .split(elementPattern)
    .map((part, i) => (i % 2 === 0 ? part : formatElement(part, time)))
    .join("");
}

function formatElement(element: string, { date, nanosecond, zone }: WallTime): string {
  if (/^[.,]/.test(element)) {
    const fraction = element[0] + pad(nanosecond, 9).slice(0, element.length - 1);
    return element[1] === "0" ? fraction : fraction.replace(/[.,]?0*$/, "");
  }
  if (/^[-Z]/.test(element)) return formatOffset(element, zone.offsetSeconds);
  const hour = date.getUTCHours();
  switch (element) {
    case "MST":
      return zone.abbreviation || formatOffset("-0700", zone.offsetSeconds);
    case "January":
    case "Jan":
      return monthNames[date.getUTCMonth()]!.slice(0, element === "Jan" ? 3 : undefined);
    case "Monday":
    case "Mon":
      return weekdayNames[date.getUTCDay()]!.slice(0, element === "Mon" ? 3 : undefined);
    case "PM":
      return hour < 12 ? "AM" : "PM";
    case "pm":
      return hour < 12 ? "am" : "pm";
    default: {
      const numbers: Record<NumericField, number> = {
        year: date.getUTCFullYear(),
        shortYear: date.getUTCFullYear() % 100,
        month: date.getUTCMonth() + 1,
        day: date.getUTCDate(),
        yearDay: yearDayOf(date),
        hour,
        hour12: hour % 12 || 12,
        minute: date.getUTCMinutes(),
        second: date.getUTCSeconds(),
      };
      return String(numbers[fieldOf(element)]).padStart(element.length, element.startsWith("_") ? " " : "0");
    }
  }
}

/** The layout elements for each numeric field. An element's length is the width to which its number is padded. */
const numericElements = {
  year: ["2006"],
  shortYear: ["06"],
  month: ["1", "01"],
  day: ["2", "02", "_2"],
  yearDay: ["002", "__2"],
  hour: ["15"],
  hour12: ["3", "03"],
  minute: ["4", "04"],
  second: ["5", "05"],
};
type NumericField = keyof typeof numericElements;

function fieldOf(element: string): NumericField {
  return (Object.keys(numericElements) as NumericField[]).find((field) =>
    numericElements[field].includes(element),
  )!;
}

function formatOffset(element: string, offsetSeconds: number): string {
  if (element.startsWith("Z") && offsetSeconds === 0) return "Z";
  const size = Math.abs(offsetSeconds);
  const numbers = [Math.floor(size / 3_600), Math.floor(size / 60) % 60, size % 60];
  return (
    (offsetSeconds < 0 ? "-" : "+") + element.slice(1).replaceAll(/\d\d/g, () => pad(numbers.shift()!, 2))
  );
}

function pad(number: number, width: number): string {
  return String(number).padStart(width, "0");
}

/** The day of the year, from 1. */
export function yearDayOf(date: Date): number {
  const newYear = new Date(date).setUTCMonth(0, 1);
  return (date.getTime() - newYear) / 86_400_000 + 1;
}

/** Parses a time as Go's `time.Parse` does. Returns undefined if the text does not match or names no valid date. */
export function parseTime(layout: string, text: string): WallTime | undefined {
  const parts = layout.split(elementPattern);
  const found: Found = {};
  let rest = text;
  for (const [i, part] of parts.entries()) {
    if (i % 2 === 0) {
      if (!rest.startsWith(part)) return undefined;
      rest = rest.slice(part.length);
      continue;
    }
    const [field, pattern] = syntaxOf(part);
    const [match] = pattern.exec(rest) ?? [];
    if (match === undefined) return undefined;
    found[field] = match;
    rest = rest.slice(match.length);
    // A fraction may follow the seconds even if the layout has none.
    if (field === "second" && !/^[.,]/.test(parts[i + 1] || (parts[i + 2] ?? ""))) {
      found.fraction = /^[.,]\d+/.exec(rest)?.[0] ?? "";
      rest = rest.slice(found.fraction.length);
    }
  }
  return rest === "" ? wallTimeOf(found) : undefined;
}

type Field = NumericField | "abbreviation" | "fraction" | "half" | "monthName" | "offset" | "weekday";
type Found = { [field in Field]?: string };

function syntaxOf(element: string): [Field, RegExp] {
  const oneOf = (names: readonly string[]): RegExp =>
    new RegExp(
      `^(?:${names.map((name) => (element.length === 3 ? name.slice(0, 3) : name)).join("|")})`,
      "i",
    );
  if (element.startsWith("Jan")) return ["monthName", oneOf(monthNames)];
  if (element.startsWith("Mon")) return ["weekday", oneOf(weekdayNames)];
  if (element === "MST") return ["abbreviation", /^[A-Z]{3,5}/];
  if (/^pm$/i.test(element)) return ["half", /^[ap]m/i];
  if (/^[.,]0/.test(element)) return ["fraction", new RegExp(`^[.,]\\d{${element.length - 1}}`)];
  if (/^[.,]9/.test(element)) return ["fraction", /^(?:[.,]\d+)?/];
  if (/^[-Z]/.test(element)) {
    const offset = `^[+-]${element.slice(1).replaceAll(/\d/g, "\\d")}`;
    return ["offset", new RegExp(element.startsWith("Z") ? `^Z|${offset}` : offset)];
  }
  const isPadded = element.startsWith("0") || element === "2006";
  const digits = isPadded ? `\\d{${element.length}}` : `\\d{1,${Math.max(element.length, 2)}}`;
  return [fieldOf(element), new RegExp(`^${element.startsWith("_") ? " *" : ""}${digits}`)];
}

function wallTimeOf(found: Found): WallTime | undefined {
  const { shortYear, monthName, half, offset, fraction = "" } = found;
  const year = shortYear === undefined ? Number(found.year ?? 0) : 1969 + ((Number(shortYear) + 31) % 100);
  const month =
    monthName === undefined
      ? Number(found.month ?? 1) - 1
      : monthNames.findIndex((name) => name.toLowerCase().startsWith(monthName.toLowerCase()));
  const day = Number(found.day ?? 1);
  const written = Number(found.hour ?? found.hour12 ?? 0);
  const hour = half === undefined ? written : (written % 12) + (/^p/i.test(half) ? 12 : 0);
  const [minute, second] = [Number(found.minute ?? 0), Number(found.second ?? 0)];
  const date = new Date(0);
  date.setUTCFullYear(year, month, day);
  if (date.getUTCMonth() !== month || written > 23 || minute > 59 || second > 59) return undefined;
  if (found.yearDay !== undefined) date.setUTCMonth(0, Number(found.yearDay));
  date.setUTCHours(hour, minute, second);
  const offsetSeconds = parseOffset(offset ?? "");
  return {
    date,
    nanosecond: Number(fraction.slice(1, 10).padEnd(9, "0")),
    zone: { offsetSeconds, abbreviation: found.abbreviation ?? (offsetSeconds === 0 ? "UTC" : "") },
  };
}
