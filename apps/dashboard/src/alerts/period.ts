import type { AlertPeriod } from "@mon/proto";
import type { Interval } from "../time/time-range.ts";

/** The times of an alert, as the API has them. */
interface Times {
  readonly activeAtMs: bigint;
  /** 0 while the alert is active. */
  readonly resolvedAtMs: bigint;
}

const MINUTE_MS = 60_000;

/** Returns the period of an alert with enough time before and after it to see what is normal. */
export function surroundingsOf({ activeAtMs, resolvedAtMs }: Times, nowMs: number): Interval {
  const [startMs, endMs] = [Number(activeAtMs), Number(resolvedAtMs) || nowMs];
  const marginMs = Math.max(30 * MINUTE_MS, Math.round((endMs - startMs) / 2));
  return { startMs: startMs - marginMs, endMs: Math.min(nowMs, endMs + marginMs) };
}

/** Returns the time in which to look for the cause of an alert: from shortly before its start, for at most an hour. */
export function onsetOf({ activeAtMs, resolvedAtMs }: Times, nowMs: number): Interval {
  const startMs = Number(activeAtMs) - 10 * MINUTE_MS;
  return { startMs, endMs: Math.min(Number(resolvedAtMs) || nowMs, startMs + 60 * MINUTE_MS) };
}

/** Returns the end of a period. The broker ends an open period at the rule's last evaluation, which may be a minute ago. */
export function endOf({ open, endMs }: AlertPeriod, nowMs: number): number {
  return open ? Math.max(nowMs, Number(endMs)) : Number(endMs);
}

const UNITS_MS = { w: 604_800_000, d: 86_400_000, h: 3_600_000, m: MINUTE_MS, s: 1_000, ms: 1 } as const;

/** Reads a duration of Prometheus, such as `1h30m`. Returns null if it is invalid. */
export function durationFromText(text: string): number | null {
  const compact = text.normalize("NFKC").replace(/\s/g, "");
  if (!/^(?:0|(?:\d{1,6}(?:ms|[wdhms])){1,6})$/.test(compact)) return null;
  const parts = [...compact.matchAll(/(\d+)(\D+)/g)];
  return parts.reduce(
    (sum, [, count, unit]) => sum + Number(count) * UNITS_MS[unit as keyof typeof UNITS_MS],
    0,
  );
}

/** Writes a duration in the largest unit that divides it. */
export function durationText(durationMs: number): string {
  const [unit, unitMs] = Object.entries(UNITS_MS).find(([, ms]) => durationMs % ms === 0)!;
  return durationMs === 0 ? "0s" : `${durationMs / unitMs}${unit}`;
}
