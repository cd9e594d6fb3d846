import { InvalidInputError } from "@mon/base/internal";

/** A point in time, as in google.protobuf.Timestamp. */
export interface Instant {
  /** Since the Unix epoch. */
  readonly seconds: bigint;
  readonly nanos: number;
}

const form =
  /^(?<date>\d{4}-\d\d-\d\d)[Tt ](?<hour>\d\d):(?<minute>\d\d):(?<second>\d\d)(?:\.(?<fraction>\d+))?(?<zone>[Zz]|[+-]\d\d(?::?\d\d)?)?$/;

/**
 * Parses any RFC 3339 timestamp, and also accepts ISO 8601's offsets without a colon. Digits beyond nanoseconds are truncated.
 *
 * @throws {RangeError} with the reason; a missing time zone is an error too
 */
export function instantFromRfc3339(text: string): Instant {
  const parts = form.exec(text)?.groups;
  const got = `got ${JSON.stringify(text.slice(0, 64))}`;
  if (parts === undefined)
    throw new InvalidInputError(
      `expected a time of RFC 3339, for example "2026-11-23T17:26:00.250+01:00", ${got}`,
    );
  const { date = "", hour, minute, second, fraction = "", zone } = parts;
  if (zone === undefined)
    throw new InvalidInputError(`expected a time zone, "Z" or an offset as "+01:00", ${got}`);
  const dayMs = Date.parse(`${date}T00:00:00Z`);
  // Date rolls an invalid day over into the next month, so the result is compared with the input.
  const isDate = !Number.isNaN(dayMs) && new Date(dayMs).toISOString().startsWith(date) && date >= "0001";
  if (!isDate) throw new InvalidInputError(`expected a date of the calendar, ${got}`);
  const offset = offsetMinutes(zone);
  // A leap second (60) is allowed. In Unix time it equals the first second of the next minute.
  if (Number(hour) > 23 || Number(minute) > 59 || Number(second) > 60 || offset === undefined)
    throw new InvalidInputError(`expected a time of day and an offset below 24:00, ${got}`);
  const seconds = dayMs / 1_000 + Number(hour) * 3_600 + (Number(minute) - offset) * 60 + Number(second);
  return { seconds: BigInt(seconds), nanos: Number(fraction.slice(0, 9).padEnd(9, "0")) };
}

/** Returns a zone's offset from UTC in minutes; undefined if it is out of range. */
function offsetMinutes(zone: string): number | undefined {
  if (zone === "Z" || zone === "z") return 0;
  const [hours, minutes] = [Number(zone.slice(1, 3)), Number(zone.slice(3).replace(":", ""))];
  if (hours > 23 || minutes > 59) return undefined;
  return (zone.startsWith("-") ? -1 : 1) * (hours * 60 + minutes);
}
