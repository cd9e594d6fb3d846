import { setTimeout as delay } from "node:timers/promises";
import { Backoff } from "@mon/base";
import type { Context } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { printable } from "../text.ts";
import { formatDuration } from "../time.ts";

/** Together the waits take half a minute, in which a server can restart. */
const retry = { attemptsMax: 7, msMin: 500, msMax: 16_000 } as const;

/** Runs a step again while it fails for a reason that may pass. Every step of an import can be repeated. */
export async function withRetries<Result>(
  { output, stop }: Pick<Context, "output" | "stop">,
  step: () => Promise<Result>,
  isRetryable: (error: unknown) => boolean,
): Promise<Result> {
  const backoff = new Backoff(retry);
  for (let attempt = 1; ; attempt++) {
    try {
      return await step();
    } catch (error) {
      if (stop.aborted || attempt === retry.attemptsMax || !isRetryable(error)) throw error;
      const delayMs = backoff.next();
      output.note(
        `${printable(MonctlError.from(error).message)}; trying again in ${formatDuration(delayMs)}`,
      );
      await delay(delayMs, undefined, { signal: stop });
    }
  }
}
