import { Duration, round, secondNs, truncate } from "./duration.ts";
import { asInteger, asString, getter, typed, wrongType } from "./signature.ts";
import { fail } from "./template-error.ts";
import { formatTime, monthNames, parseTime, type WallTime, weekdayNames, yearDayOf } from "./time-layout.ts";
import { TimeZone } from "./time-zone.ts";
import { type Functions, NamedValue, type Struct, type Value } from "./value.ts";

const millisecondNs = 1_000_000n;
/** Go's zero time, January 1 of year 1. */
const zeroNs = -62_135_596_800n * secondNs;
/** About 250,000 years, within the range of `Date`. */
const unixNsMax = 8_000_000_000_000n * secondNs;
const rfc3339 = "2006-01-02T15:04:05.999999999Z07:00";

/** Go's `time.Time`. */
export class Time extends NamedValue {
  static readonly zero: Time = new Time(zeroNs);
  readonly typeName = "time.Time";
  readonly underlying: Struct = {};
  /** Nanoseconds since the Unix epoch. */
  readonly unixNs: bigint;
  readonly #zone: TimeZone;

  constructor(unixNs: bigint, zone: TimeZone = TimeZone.utc) {
    super();
    if (unixNs > unixNsMax || unixNs < -unixNsMax) fail("the time is out of range");
    this.unixNs = unixNs;
    this.#zone = zone;
  }

  static fromMs(timestampMs: number): Time {
    return new Time(BigInt(Math.trunc(timestampMs)) * millisecondNs);
  }

  /** Returns undefined if the text does not match the layout, which is RFC 3339 by default. */
  static parse(text: string, layout: string = rfc3339): Time | undefined {
    const wall = parseTime(layout, text);
    if (wall === undefined) return undefined;
    const seconds = wall.date.getTime() / 1_000 - wall.zone.offsetSeconds;
    return new Time(BigInt(seconds) * secondNs + BigInt(wall.nanosecond), TimeZone.fixed(wall.zone));
  }

  get unixMs(): number {
    return Number(this.#count(millisecondNs));
  }

  override get json(): string {
    return this.format(rfc3339);
  }

  format(layout: string): string {
    return formatTime(layout, this.#wall());
  }

  in(zone: TimeZone): Time {
    return new Time(this.unixNs, zone);
  }

  protected methods(): Functions {
    const ns = this.unixNs;
    const at = (unixNs: bigint): Time => new Time(unixNs, this.#zone);
    const date = (): Date => this.#wall().date;
    return {
      String: getter(() => this.format("2006-01-02 15:04:05.999999999 -0700 MST")),
      Format: typed([asString], (layout) => this.format(layout)),
      Unix: getter(() => this.#count(secondNs)),
      UnixMilli: getter(() => this.#count(millisecondNs)),
      UnixMicro: getter(() => this.#count(1_000n)),
      UnixNano: getter(() => BigInt.asIntN(64, ns)),
      Year: getter(() => BigInt(date().getUTCFullYear())),
      Month: getter(() => {
        const month = date().getUTCMonth();
        return new NamedInteger("time.Month", month + 1, monthNames[month]!);
      }),
      Day: getter(() => BigInt(date().getUTCDate())),
      Weekday: getter(() => {
        const day = date().getUTCDay();
        return new NamedInteger("time.Weekday", day, weekdayNames[day]!);
      }),
      YearDay: getter(() => BigInt(yearDayOf(date()))),
      Hour: getter(() => BigInt(date().getUTCHours())),
      Minute: getter(() => BigInt(date().getUTCMinutes())),
      Second: getter(() => BigInt(date().getUTCSeconds())),
      Nanosecond: getter(() => BigInt(this.#wall().nanosecond)),
      UTC: getter(() => this.in(TimeZone.utc)),
      Local: getter(() => this.in(TimeZone.load("Local"))),
      In: typed([asZone], (zone) => this.in(zone)),
      Location: getter(() => this.#zone),
      IsDST: getter(() => this.#isDaylightSaving()),
      IsZero: getter(() => ns === zeroNs),
      Before: typed([asTime], (other) => ns < other.unixNs),
      After: typed([asTime], (other) => ns > other.unixNs),
      Equal: typed([asTime], (other) => ns === other.unixNs),
      Compare: typed([asTime], (other) => BigInt(Math.sign(Number(ns - other.unixNs)))),
      Sub: typed([asTime], (other) => new Duration(ns - other.unixNs)),
      Add: typed([asInteger], (durationNs) => at(ns + durationNs)),
      AddDate: typed([asInteger, asInteger, asInteger], (years, months, days) =>
        this.#addDate(Number(12n * years + months), Number(days)),
      ),
      Truncate: typed([asInteger], (unit) => at(zeroNs + truncate(ns - zeroNs, unit))),
      Round: typed([asInteger], (unit) => at(zeroNs + round(ns - zeroNs, unit))),
    };
  }

  /** Whole units since the Unix epoch, rounded down. */
  #count(unitNs: bigint): bigint {
    return truncate(this.unixNs, unitNs) / unitNs;
  }

  #wall(): WallTime {
    const seconds = this.#count(secondNs);
    const zone = this.#zone.at(this.unixMs);
    const date = new Date((Number(seconds) + zone.offsetSeconds) * 1_000);
    return { date, nanosecond: Number(this.unixNs - seconds * secondNs), zone };
  }

  #isDaylightSaving(): boolean {
    const offsetIn = (month: number): number =>
      this.#zone.at(new Date(this.unixMs).setUTCMonth(month)).offsetSeconds;
    return this.#wall().zone.offsetSeconds > Math.min(offsetIn(0), offsetIn(6));
  }

  /** Keeps the time of day, even if the zone has another offset on the new date. */
  #addDate(months: number, days: number): Time {
    const { date, nanosecond } = this.#wall();
    const wallMs = date.setUTCMonth(date.getUTCMonth() + months, date.getUTCDate() + days);
    if (Number.isNaN(wallMs)) fail("the time is out of range");
    const offsetMsAt = (timestampMs: number): number => this.#zone.at(timestampMs).offsetSeconds * 1_000;
    const timestampMs = wallMs - offsetMsAt(wallMs - offsetMsAt(wallMs));
    return new Time(BigInt(timestampMs) * millisecondNs + BigInt(nanosecond), this.#zone);
  }
}

export function asTime(value: Value): Time {
  return value instanceof Time ? value : wrongType("time.Time", value);
}

function asZone(value: Value): TimeZone {
  return value instanceof TimeZone ? value : wrongType("*time.Location", value);
}

/** An integer that is printed as a name: a month or a weekday. */
class NamedInteger extends NamedValue {
  readonly typeName: string;
  readonly underlying: bigint;
  readonly #name: string;

  constructor(typeName: string, number: number, name: string) {
    super();
    this.typeName = typeName;
    this.underlying = BigInt(number);
    this.#name = name;
  }

  protected methods(): Functions {
    return { String: getter(() => this.#name) };
  }
}
