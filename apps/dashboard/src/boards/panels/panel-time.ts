import { type Interval, relativeMs } from "../../time/time-range.ts";
import { monthsBefore, timestampOf, wallClockAt } from "../../time/zone.ts";

const RELATIVE = /^(?:(?:now-)?(\d{1,6})([smhdwMy])|now)(?:\/([hdwMy]))?$/;

/** Returns the range of a panel that has its own start or shift. See `BoardTiming` in `board.proto`. @throws {RangeError} */
export function panelInterval(
  page: Interval,
  { range, shift }: { range?: string | undefined; shift?: string | undefined },
  zone: string,
): Interval {
  const startMs = range ? moved(page.endMs, range, 0, zone) : page.startMs;
  return shift
    ? { startMs: moved(startMs, shift, 0, zone), endMs: moved(page.endMs, shift, 1, zone) }
    : { startMs, endMs: page.endMs };
}

/** Returns a panel's shortest step, or 0 if it is automatic. @throws {RangeError} */
export function stepMsOf(text = ""): number {
  const stepMs = text === "" || text.startsWith("$") ? 0 : relativeMs(`now-${text}`);
  if (stepMs === null)
    throw new RangeError(
      `expected the panel's step to be a duration such as 1m, got ${JSON.stringify(text)}`,
    );
  return stepMs;
}

/** Moves a time back, and then to the start (`edge` 0) or the end (`edge` 1) of its calendar period if the text names one. */
function moved(fromMs: number, text: string, edge: 0 | 1, zone: string): number {
  const match = RELATIVE.exec(text);
  if (match === null)
    throw new RangeError(`expected the panel's time to be like 5m or now/d, got ${JSON.stringify(text)}`);
  const [, count = "0", unit = "s", period] = match;
  const months = { M: 1, y: 12 }[unit];
  const atMs =
    months === undefined
      ? fromMs - relativeMs(`now-${count}${unit}`)!
      : monthsBefore(fromMs, months * Number(count), zone);
  if (period === undefined) return atMs;
  const { year, month, day, hour } = wallClockAt(atMs, zone);
  const sinceMonday = (new Date(Date.UTC(year, month - 1, day)).getUTCDay() + 6) % 7;
  const boundary = {
    h: { hour: hour + edge },
    d: { day: day + edge },
    w: { day: day - sinceMonday + 7 * edge },
    M: { month: month + edge, day: 1 },
    y: { year: year + edge, month: 1, day: 1 },
  }[period];
  return timestampOf({ year, month, day, hour: 0, minute: 0, second: 0, ...boundary }, zone);
}
