import type { Clock } from "@mon/base/internal";
import { ClockCheck, ClockWatch } from "@mon/clock-check";
import type { Context } from "./context.ts";

/** The broker's time, and how far it can be trusted. */
export interface Time {
  readonly clockCheck: ClockCheck;
  readonly clockWatch: ClockWatch;
  /** The system clock, corrected by its skew against the other members. Queries, rules and hosts use it. */
  readonly correctedClock: Required<Clock>;
  /**
   * The clock from which the age of stored data is computed. It is the corrected clock, unless that has jumped ahead. After a
   * long shutdown it may be days behind, so it must not be used as the current time.
   */
  readonly knownClock: Required<Clock>;
  /** Describes the offset of the system clock from the other members or the store, if that offset is too large. */
  readonly clockProblem: () => string | undefined;
}

export function composeTime(context: Context, storeClockProblem: () => string | undefined): Time {
  const { inForce, cluster, created, migrations, clock, logger, fileOf } = context;
  const monotonicNow = (): number => performance.now();
  const clockCheck = new ClockCheck({
    now: () => clock.now(),
    monotonicNow,
    aheadMs: () => inForce.config.intake.aheadMs,
    retentionMs: () => (migrations?.created ?? created).retention.shortestMs,
  });
  const clockOf = (nowWithoutSkew: () => number): Required<Clock> => ({
    // The skew can be fractional, but timestamps must be integers.
    now: () =>
      cluster?.status.skewMs === undefined
        ? nowWithoutSkew()
        : Math.round(clock.now() - cluster.status.skewMs),
    monotonicNow,
    setTimeout: (callback, delayMs) => clock.setTimeout(callback, delayMs),
  });
  return {
    clockCheck,
    clockWatch: new ClockWatch({ check: clockCheck, file: fileOf("clock.json"), logger }),
    correctedClock: clockOf(() => clock.now()),
    knownClock: clockOf(() => clockCheck.ageClockMs),
    clockProblem: () => (cluster === undefined ? storeClockProblem() : cluster.status.clockProblem),
  };
}
