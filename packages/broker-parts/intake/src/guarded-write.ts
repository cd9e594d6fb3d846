import { type Clock, sleep } from "@mon/base/internal";
import type { Fragment, WriteFate } from "@mon/store";

import { forwardedEpochOf } from "./forwarded-epochs.ts";

/** Writes fragments, and returns a result for each. */
type Write = (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;

/** Retry delay for refused fragments, in milliseconds. */
const retryDelayMs = 1_000;

/** How a write waits for the end of a brief refusal. */
const briefWait = { everyMs: 20, checksMax: 75 } as const;

interface WriteGuard {
  readonly refusal?: (() => string | undefined) | undefined;
  readonly isRefusalBrief?: (() => boolean) | undefined;
  readonly newestEpoch?: (() => number) | undefined;
  readonly clock: Clock;
}

/**
 * Wraps `write` so that nothing is acknowledged while `refusal` returns a reason (R11). It checks both before and after each
 * write, because the process may have been paused in between.
 */
export function guardedWrite(
  { refusal, isRefusalBrief, newestEpoch, clock }: WriteGuard,
  write: Write,
): Write {
  if (refusal === undefined) return write;
  const outlast = async (): Promise<void> => {
    for (let checks = 0; checks < briefWait.checksMax && isRefusalBrief?.(); checks++)
      await sleep(clock, briefWait.everyMs);
  };
  return async (fragments) => {
    if (isRefusalBrief?.()) await outlast();
    const fates =
      refusal() === undefined ? await writeCurrent(write, fragments, newestEpoch?.() ?? 0) : undefined;
    if (fates !== undefined && isRefusalBrief?.()) await outlast();
    const reason = refusal();
    if (fates !== undefined && reason === undefined) return fates;
    return fragments.map(() => ({ status: "retry", reason: reason ?? "try again", retryDelayMs }));
  };
}

/**
 * Writes all fragments but those that were forwarded under an older epoch. Their sender may have given up and stored them itself, and a
 * delete may have followed (P9).
 */
async function writeCurrent(
  write: Write,
  fragments: readonly Fragment[],
  epoch: number,
): Promise<readonly WriteFate[]> {
  const isCurrent = (fragment: Fragment): boolean => (forwardedEpochOf(fragment) ?? epoch) >= epoch;
  if (fragments.every(isCurrent)) return await write(fragments);
  const current = fragments.filter(isCurrent);
  const fates = (current.length === 0 ? [] : await write(current)).values();
  const outdated: WriteFate = {
    status: "retry",
    reason: "the ring has changed since it was forwarded",
    retryDelayMs,
  };
  return fragments.map((fragment) => (isCurrent(fragment) ? (fates.next().value ?? outdated) : outdated));
}
