import { setTimeout as delay } from "node:timers/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import { Backoff } from "@mon/base/internal";
import type { Context } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { printable } from "../text.ts";
import { formatDuration } from "../time.ts";

/** The delays add up to half a minute, which is enough for a server to restart. */
const retry = { attemptsMax: 7, msMin: 500, msMax: 16_000 } as const;

/**
 * Whether a call failed because the broker is unreachable or busy, or because it closed the connection. A broker closes a
 * connection that was idle while the source was being read, and refuses a call that races with the close.
 */
export function isBrokerUnavailable(error: unknown): boolean {
  const isClosed =
    error instanceof ConnectError &&
    (error.code === Code.Aborted ||
      (error.code === Code.Internal && /stream|session|EPIPE|missing status/i.test(error.rawMessage)));
  return isClosed || ["MONCTL_UNREACHABLE", "MONCTL_NOT_LEADER"].includes(MonctlError.from(error).code);
}

/** Retries a step with exponential backoff while its error is retryable. Every step of an import is idempotent. */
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
