import { type Clock, sleep } from "@mon/base/internal";
import type { Fragment, WriteFate } from "@mon/store";

/** Writes fragments, and returns a result for each. */
type Write = (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;

/** Retry delay for refused fragments, in milliseconds. */
const retryDelayMs = 1_000;

/** How a write waits for the end of a brief refusal. */
const briefWait = { everyMs: 20, checksMax: 75 } as const;

interface WriteGuard {
  readonly refusal?: (() => string | undefined) | undefined;
  readonly isRefusalBrief?: (() => boolean) | undefined;
  readonly clock: Clock;
}

/**
 * Wraps `write` so that nothing is acknowledged while `refusal` returns a reason (R11). It checks both before and after each
 * write, because the process may have been paused in between.
 */
export function guardedWrite({ refusal, isRefusalBrief, clock }: WriteGuard, write: Write): Write {
  if (refusal === undefined) return write;
  const outlast = async (): Promise<void> => {
    for (let checks = 0; checks < briefWait.checksMax && isRefusalBrief?.(); checks++)
      await sleep(clock, briefWait.everyMs);
  };
  return async (fragments) => {
    if (isRefusalBrief?.()) await outlast();
    const fates = refusal() === undefined ? await write(fragments) : undefined;
    if (fates !== undefined && isRefusalBrief?.()) await outlast();
    const reason = refusal();
    if (fates !== undefined && reason === undefined) return fates;
    return fragments.map(() => ({ status: "retry", reason: reason ?? "try again", retryDelayMs }));
  };
}
