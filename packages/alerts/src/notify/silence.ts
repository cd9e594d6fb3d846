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
  /** When it was last created or changed through Alertmanager's API. */
  readonly updatedAtMs?: number;
  /** The verified identity that last changed it, whereas the client chooses `createdBy`. */
  readonly changedBy?: string;
  readonly changedAtMs?: number;
}

/** Returns a function that tests whether any silence that is active at `nowMs` matches an alert's labels. */
export function createSilencer(silences: readonly Silence[], nowMs: number): (labels: Labels) => boolean {
  const active = activeSilences(silences, nowMs);
  return (labels) => active.some(({ matches }) => matches(labels));
}

/** Like {@link createSilencer}, but the function returns the ids of the silences that match. */
export function createSilenceFinder(
  silences: readonly Silence[],
  nowMs: number,
): (labels: Labels) => string[] {
  const active = activeSilences(silences, nowMs);
  return (labels) => active.filter(({ matches }) => matches(labels)).map(({ id }) => id);
}

/** Returns a function that tests an alert's labels against all matchers. @throws {StoreError} STORE_MATCHER_INVALID */
export function compileAlertMatchers(matchers: readonly Matcher[]): (labels: Labels) => boolean {
  const { onHost, onSeries } = compileMatchers(matchers);
  const conditions = [...onHost, ...onSeries];
  return (labels) => {
    try {
      return conditions.every((condition) => condition.test(labels.get(condition.label)));
    } catch {
      // An expression that takes too long for one label must not stop all notifications.
      return false;
    }
  };
}

function activeSilences(silences: readonly Silence[], nowMs: number) {
  return silences
    .filter(({ startsAtMs, endsAtMs }) => startsAtMs <= nowMs && nowMs < endsAtMs)
    .map(({ id, matchers }) => ({ id, matches: compileAlertMatchers(matchers) }));
}
