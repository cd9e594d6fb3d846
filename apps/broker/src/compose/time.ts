import type { Clock } from "@mon/intake";
import { ClockCheck, ClockWatch } from "@mon/server";
import type { Context } from "./context.ts";

/** The broker's time, and how far it can be trusted. */
export interface Time {
  readonly clockCheck: ClockCheck;
  readonly clockWatch: ClockWatch;
  /** The time that the other members confirm, or the time since the last start does. Ages are counted from it. */
  readonly knownClock: Required<Clock>;
  /** Says how far the system clock is from that of the other members or of the store, if it is too far. */
  readonly clockProblem: () => string | undefined;
}

export function composeTime(context: Context, storeClockProblem: () => string | undefined): Time {
  const { inForce, cluster, clock, logger, fileOf } = context;
  const monotonicNow = (): number => performance.now();
  const clockCheck = new ClockCheck({
    now: () => clock.now(),
    monotonicNow,
    aheadMs: () => inForce.config.intake.aheadMs,
    retentionMs: () => inForce.config.store.retentionMs,
  });
  return {
    clockCheck,
    clockWatch: new ClockWatch({ check: clockCheck, file: fileOf("clock.json"), logger }),
    knownClock: {
      // The skew has half milliseconds, and timestamps are integers.
      now: () =>
        cluster?.skewMs === undefined ? clockCheck.ageClockMs : Math.round(clock.now() - cluster.skewMs),
      monotonicNow,
      setTimeout: (callback, delayMs) => clock.setTimeout(callback, delayMs),
    },
    clockProblem: () => (cluster === undefined ? storeClockProblem() : cluster.clockProblem),
  };
}
