import type { Fragment, WriteFate } from "@mon/store";

/** Writes fragments, and returns a result for each. */
type Write = (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;

/** Retry delay for refused fragments, in milliseconds. */
const retryDelayMs = 1_000;

/**
 * Wraps `write` so that nothing is acknowledged while `refusal` returns a reason (R11). It checks both before and after each
 * write, because the process may have been paused in between.
 */
export function guardedWrite(refusal: (() => string | undefined) | undefined, write: Write): Write {
  if (refusal === undefined) return write;
  return async (fragments) => {
    const fates = refusal() === undefined ? await write(fragments) : undefined;
    const reason = refusal();
    if (fates !== undefined && reason === undefined) return fates;
    return fragments.map(() => ({ status: "retry", reason: reason ?? "try again", retryDelayMs }));
  };
}
