import type { LabelMatcher, Labels, SeriesSamples, SeriesSource } from "@mon/promql";
import { alertSeries } from "../evaluate/alert-series.ts";

/** A period during which an alert was continuously pending or firing. */
export interface AlertPeriod {
  readonly activeAtMs: number;
  /** Undefined if the alert stayed pending. For an alert that was firing at the start of the range it is `activeAtMs`. */
  readonly firedAtMs: number | undefined;
  /** When the alert ended or, for an open period, when it was last stored. */
  readonly endMs: number;
  /** Whether the alert was still active at the end of the range. */
  readonly isOpen: boolean;
  /** When all receivers had accepted the firing notification, or undefined if they never did. */
  readonly notifiedAtMs: number | undefined;
}

/** The history of one alert, reconstructed from its stored series. */
export interface AlertHistory {
  readonly labels: Labels;
  /** At least one period, oldest first. */
  readonly periods: readonly AlertPeriod[];
}

/** Selects the alerts whose history is read. */
export interface AlertHistoryRequest {
  readonly startMs: number;
  readonly endMs: number;
  /** Matchers on the labels of the alerts. Default: none. */
  readonly matchers?: readonly LabelMatcher[];
}

/** An alert without a stale marker counts as active for this long after its last sample, as in a query. */
const lookBackMs = 300_000;

/** The samples of `ALERTS_FOR_STATE` that have the same value, which is the start time of one period. */
interface Run {
  readonly firstMs: number;
  lastMs: number;
  /** The time between its last two samples. */
  intervalMs: number;
  staleAtMs: number | undefined;
}

/** The series of one alert. */
interface Stored {
  readonly labels: Labels;
  active?: SeriesSamples;
  firing?: SeriesSamples;
  notified?: SeriesSamples;
}

/**
 * Reconstructs the periods that overlap a range from the series in which rules store their alerts. A period is identified by its start
 * time, which `ALERTS_FOR_STATE` has as its value. So a period continues over a gap, such as a restart, if the alert did.
 *
 * @throws errors of the source
 */
export async function readAlertHistory(
  source: Pick<SeriesSource, "select">,
  { startMs, endMs, matchers = [] }: AlertHistoryRequest,
): Promise<AlertHistory[]> {
  const { state, active, notified } = alertSeries;
  const afterMs = startMs - lookBackMs;
  const batches = source.select({
    matchers: [
      { label: "__name__", type: "=~", value: `${state}|${active}|${notified}` },
      { label: "alertstate", type: "!=", value: "pending" },
      ...matchers,
    ],
    afterMs,
    untilMs: endMs,
    lastOnly: false,
  });
  const alerts = new Map<string, Stored>();
  for await (const batch of batches) {
    for (const series of batch) {
      const labels = series.labels.nameless.with("alertstate", "");
      const stored = alerts.get(labels.key) ?? { labels };
      alerts.set(labels.key, stored);
      const name = series.labels.get("__name__");
      stored[name === active ? "active" : name === state ? "firing" : "notified"] = series;
    }
  }
  return [...alerts.values()].flatMap((stored) => {
    const periods = periodsOf(stored, afterMs, endMs).filter((one) => one.isOpen || one.endMs >= startMs);
    return periods.length === 0 ? [] : [{ labels: stored.labels, periods }];
  });
}

function periodsOf({ active, firing, notified }: Stored, afterMs: number, untilMs: number): AlertPeriod[] {
  if (active === undefined) return [];
  const runs = runsOf(active);
  const newestMs = [...runs.values()].reduce((newest, { lastMs }) => Math.max(newest, lastMs), 0);
  return Array.from(runs, ([activeAtMs, run]) => {
    const { firstMs, lastMs, intervalMs, staleAtMs } = run;
    const fired = firing && firstWithin(firing, run);
    const notification = notified && firstWithin(notified, run, activeAtMs / 1_000);
    const isFromBefore = activeAtMs <= afterMs && fired?.atMs === firstMs;
    const isRecent = untilMs - lastMs <= Math.max(lookBackMs, 2 * intervalMs);
    return {
      activeAtMs,
      firedAtMs: isFromBefore ? activeAtMs : fired?.atMs,
      endMs: staleAtMs ?? lastMs,
      isOpen: staleAtMs === undefined && lastMs === newestMs && isRecent,
      notifiedAtMs: notification && Math.round(notification.value * 1_000),
    };
  });
}

/** @returns the runs by the start time of their alert, in the order of their first samples */
function runsOf({ timestampsMs, values }: SeriesSamples): Map<number, Run> {
  const runs = new Map<number, Run>();
  let run: Run | undefined;
  for (let i = 0; i < values.length; i++) {
    const atMs = timestampsMs[i]!;
    // A start time is never NaN, so NaN is the stale marker.
    if (Number.isNaN(values[i])) {
      if (run !== undefined) run.staleAtMs ??= atMs;
      continue;
    }
    if (run === undefined || values[i] !== values[i - 1]) {
      const activeAtMs = Math.round(values[i]! * 1_000);
      run = runs.get(activeAtMs) ?? { firstMs: atMs, lastMs: atMs, intervalMs: 0, staleAtMs: undefined };
      runs.set(activeAtMs, run);
    }
    run.intervalMs = atMs - run.lastMs;
    run.lastMs = atMs;
    run.staleAtMs = undefined;
  }
  return runs;
}

/** Returns the first sample within a run's time span whose value is at least `valueMin`. Stale markers never match. */
function firstWithin(
  { timestampsMs, values }: SeriesSamples,
  { firstMs, lastMs }: Run,
  valueMin = 0,
): { readonly atMs: number; readonly value: number } | undefined {
  let [low, high] = [0, timestampsMs.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (timestampsMs[middle]! < firstMs) low = middle + 1;
    else high = middle;
  }
  for (let i = low; i < values.length && timestampsMs[i]! <= lastMs; i++)
    if (values[i]! >= valueMin) return { atMs: timestampsMs[i]!, value: values[i]! };
  return undefined;
}
