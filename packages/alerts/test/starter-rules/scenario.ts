export const stepMs = 15_000;
export const minute = 60_000;

/** The value of a series as a function of the milliseconds since the failure began. Negative times are healthy. */
type Course = (ms: number) => number;

export const steady =
  (before: number, after: number): Course =>
  (ms) =>
    ms < 0 ? before : after;
/** A counter that rises by `before` per second until the failure, and by `after` from then on. */
export const rising =
  (before: number, after: number): Course =>
  (ms) =>
    1e6 + (ms / 1_000) * (ms < 0 ? before : after);

/** A failure, and the alert that it raises. */
export interface Scenario {
  readonly alert: string;
  /** A series without an `instance` label gets `b1`. */
  readonly series: Readonly<Record<string, Course>>;
  /** The time from the failure until the alert fires. */
  readonly firesMs: number;
  /** The alert's summary for small and large values. */
  readonly summaries: readonly (readonly [value: number, summary: string])[];
}
