import type { Interval } from "../time/time-range.ts";
import { type WallClock, wallClockAt } from "../time/zone.ts";
import type { Language } from "./language.ts";
import { formatCount, formatDuration, formatValue, type Notation, type Unit } from "./unit.ts";

const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const CHINESE_UNITS: Readonly<Record<string, string>> = {
  µs: "微秒",
  ms: "毫秒",
  s: "秒",
  min: "分钟",
  h: "小时",
  d: "天",
};

const two = (count: number): string => String(count).padStart(2, "0");

/** Formats numbers and times in one language and time zone. Clocks have 24 hours. */
export class Format {
  readonly #language: Language;
  readonly #zone: string;
  readonly #now: () => number;

  /** @param now - the broker's time, in milliseconds since the Unix epoch */
  constructor(language: Language, zone: string, now: () => number) {
    this.#language = language;
    this.#zone = zone;
    this.#now = now;
  }

  /** `12.3 %`, `1.50 GiB`, or a dash for a missing value. */
  value(value: number | null | undefined, unit: Unit = "none", notation?: Notation): string {
    return formatValue(value, unit, notation);
  }

  /** `9,999`, `12.3 k`. */
  count(count: number | bigint): string {
    return formatCount(Number(count));
  }

  /** `4 min 10 s`, `4 分钟 10 秒`. */
  duration(durationMs: number): string {
    const text = formatDuration(durationMs);
    return this.#language === "en" ? text : text.replace(/[µa-z]+/g, (unit) => CHINESE_UNITS[unit] ?? unit);
  }

  /** `12 s ago`, `in 5 min`, or `now` within two seconds. */
  age(atMs: number): string {
    const ageMs = this.#now() - atMs;
    const isEnglish = this.#language === "en";
    if (Math.abs(ageMs) < 2_000) return isEnglish ? "now" : "刚刚";
    // Seconds are noise after the first minute.
    const spanMs = Math.abs(ageMs);
    const span = this.duration(spanMs < 60_000 ? spanMs : spanMs - (spanMs % 60_000));
    if (ageMs > 0) return isEnglish ? `${span} ago` : `${span}前`;
    return isEnglish ? `in ${span}` : `${span}后`;
  }

  /** `03:00`, or `03:00:15`. */
  time(atMs: number, hasSeconds = false): string {
    const { hour, minute, second } = this.#wall(atMs);
    return `${two(hour)}:${two(minute)}${hasSeconds ? `:${two(second)}` : ""}`;
  }

  /** `Dec 27`, `12月27日`; with the year unless it is the current one. */
  date(atMs: number): string {
    const { year } = this.#wall(atMs);
    if (year === this.#wall(this.#now()).year) return this.#day(atMs);
    return this.#language === "zh" ? `${year}年${this.#day(atMs)}` : `${this.#day(atMs)}, ${year}`;
  }

  /** `Dec 27 03:00`. */
  dateTime(atMs: number, hasSeconds = false): string {
    return `${this.date(atMs)} ${this.time(atMs, hasSeconds)}`;
  }

  /** `03:00`; with the date if the interval spans several days. */
  timeWithin(atMs: number, { startMs, endMs }: Interval): string {
    return this.date(startMs) === this.date(endMs) ? this.time(atMs) : this.dateTime(atMs);
  }

  /** `2026-12-27 03:00:00`, which the time picker also reads. */
  timestamp(atMs: number): string {
    const { year, month, day } = this.#wall(atMs);
    return `${year}-${two(month)}-${two(day)} ${this.time(atMs, true)}`;
  }

  /** Rewrites the RFC 3339 timestamps in a text of the broker, which are in UTC, in the page's zone. */
  withLocalTimes(text: string): string {
    return text.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (found) => {
      const atMs = Date.parse(found);
      return Number.isNaN(atMs) ? found : this.dateTime(atMs, true);
    });
  }

  /** `Dec 27 03:00 – 04:00`; with seconds if it is shorter than ten minutes. */
  interval({ startMs, endMs }: Interval): string {
    const hasSeconds = endMs - startMs < 600_000;
    const isOneDay = this.date(startMs) === this.date(endMs);
    const end = isOneDay ? this.time(endMs, hasSeconds) : this.dateTime(endMs, hasSeconds);
    return `${this.dateTime(startMs, hasSeconds)} – ${end}`;
  }

  /** The label of a tick on a time axis, as precise as the distance between two ticks requires. Midnight shows the date. */
  tick(atMs: number, distanceMs: number): string {
    // A day with its year would overlap the next label.
    if (distanceMs >= 28 * 86_400_000) return this.timestamp(atMs).slice(0, "2026-12".length);
    const isMidnight = this.time(atMs, true) === "00:00:00";
    if (distanceMs >= 86_400_000 || (isMidnight && distanceMs >= 60_000)) return this.#day(atMs);
    return this.time(atMs, distanceMs < 60_000);
  }

  #day(atMs: number): string {
    const { month, day } = this.#wall(atMs);
    return this.#language === "zh" ? `${month}月${day}日` : `${MONTHS[month - 1]} ${day}`;
  }

  #wall(atMs: number): WallClock {
    return wallClockAt(atMs, this.#zone);
  }
}
