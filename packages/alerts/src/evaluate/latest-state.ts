import { type Alert, asResolved } from "./alert.ts";
import type { StoredAlert } from "./alert-series.ts";

/** Returns whether one copy of an alert has seen a change that another copy has not. */
export function isLater(a: Alert, b: Alert): boolean {
  const changedAtMs = (alert: Alert): number => alert.resolvedAtMs ?? alert.activeAtMs;
  if (changedAtMs(a) !== changedAtMs(b)) return changedAtMs(a) > changedAtMs(b);
  return a.state === "firing" && b.state === "pending";
}

/**
 * Combines an alert in memory with its stored series. Either may be outdated: the last evaluation may not have been stored, and
 * another process may have evaluated the rule since.
 *
 * @param endedAtMs - when its series were ended, if they were
 * @returns undefined for a pending alert that has ended
 */
export function latestState(
  known: Alert,
  stored: StoredAlert | undefined,
  endedAtMs: number | undefined,
): Alert | undefined {
  if (stored !== undefined && stored.alert.state !== "resolved") {
    const { alert, writtenAtMs } = stored;
    if (known.resolvedAtMs !== undefined) return writtenAtMs > known.resolvedAtMs ? alert : known;
    if (isLater(alert, known)) return alert;
    if (isLater(known, alert)) return known;
    const { keepFiringSinceMs, notifiedAtMs = known.notifiedAtMs } = alert;
    return { ...known, keepFiringSinceMs, notifiedAtMs };
  }
  if (endedAtMs === undefined || endedAtMs <= (known.resolvedAtMs ?? known.activeAtMs)) return known;
  if (known.state === "pending") return stored?.alert;
  if (known.state === "resolved") return stored?.alert ?? known;
  return asResolved(known, endedAtMs);
}
