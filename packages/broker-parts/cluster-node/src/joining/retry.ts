import { setTimeout as delay } from "node:timers/promises";
import { Backoff } from "@mon/base/internal";
import type { Logger } from "@mon/runtime";

const backoffMsMin = 250;
const backoffMsMax = 5_000;
/** The first and the largest number of attempts between two log lines with the same reason. The largest is about ten minutes. */
const quietMin = 8;
const quietMax = 128;

/** The result of an attempt, or why there is none yet. */
export type Attempt<Result> = { readonly result: Result } | { readonly reason: string };

/** How attempts are repeated. */
export interface RetryOptions {
  /** The log message, to which the reason is attached. */
  readonly message: string;
  /** Attempts that may fail without a line in the log. */
  readonly quietFirst?: number;
  /** Called with the reason after each attempt without a result. */
  readonly onWait?: (reason: string) => void;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/**
 * Repeats an attempt at growing intervals until it has a result. Logs why it has none: when the reason changes, and at growing
 * intervals while it stays the same.
 *
 * @throws the attempt's error; the signal's reason if it is aborted
 */
export async function retry<Result>(
  attempt: () => Promise<Attempt<Result>>,
  { message, quietFirst = 0, onWait, logger, signal }: RetryOptions,
): Promise<Result> {
  let logged = "";
  let quiet = quietFirst;
  let quietNext = quietMin;
  const backoff = new Backoff({ msMin: backoffMsMin, msMax: backoffMsMax });
  for (;;) {
    const outcome = await attempt();
    if ("result" in outcome) return outcome.result;
    const { reason } = outcome;
    onWait?.(reason);
    if (logged !== "" && reason !== logged) [quiet, quietNext] = [0, quietMin];
    if (quiet === 0) {
      logger.warn({ reason }, message);
      logged = reason;
      quiet = quietNext;
      quietNext = Math.min(quietMax, quietNext * 2);
    } else {
      quiet--;
    }
    await delay(backoff.next(), undefined, { signal });
  }
}
