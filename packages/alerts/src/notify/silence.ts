import type { Labels } from "@mon/promql";
import { compileMatchers, type Matcher } from "@mon/store";

/** Mutes the notifications of matching alerts for a period. */
export interface Silence {
  readonly id: string;
  /** An alert is silenced if its labels satisfy all matchers. */
  readonly matchers: readonly Matcher[];
  readonly startsAtMs: number;
  readonly endsAtMs: number;
  readonly createdBy: string;
  readonly comment: string;
}

/** Returns a function that tests whether any silence that is active at `nowMs` matches an alert's labels. */
export function createSilencer(silences: readonly Silence[], nowMs: number): (labels: Labels) => boolean {
  const active = silences
    .filter(({ startsAtMs, endsAtMs }) => startsAtMs <= nowMs && nowMs < endsAtMs)
    .map(({ matchers }) => compileMatchers(matchers));
  return (labels) => {
    if (active.length === 0) return false;
    const series = { name: "", labels: [...labels].map(([name, value]) => ({ name, value })) };
    return active.some((matchers) => matchers.matchesSeries(series));
  };
}
