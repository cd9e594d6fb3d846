import { backoffMs, sleep } from "@mon/base/internal";
import { systemClock } from "@mon/base/node";
import type { Clock } from "@mon/hostmgr/hosts";
import { ProviderError } from "@mon/hostmgr/scaling";
import { HostIoError } from "../errors.ts";

/** Timeouts and retries of requests to a service. */
export interface RetryOptions {
  /** The timeout of an attempt. Default 10,000 ms. */
  readonly timeoutMs?: number | undefined;
  /** The maximum number of attempts for a request. Default 4. */
  readonly attemptsMax?: number | undefined;
  /** Default: the system's clock. */
  readonly clock?: Clock | undefined;
}

/** The parts of a response that decide whether to retry. */
export interface ServiceAnswer {
  readonly status: number;
  /** The response headers, with lower-case names. */
  readonly headers: { readonly "retry-after"?: string | undefined };
}

/** The pause after the first failure; it doubles with each attempt. Without jitter, because only the leader sends requests. */
const firstPauseMs = 500;
/** The longest pause that a request waits for. While more than this remains, requests fail immediately. */
const pauseMsMax = 10_000;
/** The longest pause that a service can ask for. */
const retryAfterMsMax = 600_000;

/**
 * Sends requests to an HTTP service. It retries on network errors, timeouts, 429 and 5xx, with exponential backoff or after the
 * delay in Retry-After.
 */
export class RetryingService {
  readonly #timeoutMs: number;
  readonly #attemptsMax: number;
  readonly #clock: Clock;
  #pause = { sinceMs: 0, forMs: 0 };

  constructor({ timeoutMs = 10_000, attemptsMax = 4, clock = systemClock }: RetryOptions = {}) {
    this.#timeoutMs = timeoutMs;
    this.#attemptsMax = attemptsMax;
    this.#clock = clock;
  }

  /**
   * @param send - sends the request once; called for each attempt
   * @returns the first response whose status is neither 429 nor 5xx
   * @throws {ProviderError} or the signal's reason
   */
  async ask<Answer extends ServiceAnswer>(
    send: (signal: AbortSignal) => Promise<Answer>,
    signal: AbortSignal,
  ): Promise<Answer> {
    for (let attempt = 1; ; attempt++) {
      await this.#awaitPause(signal);
      let failure: ProviderError;
      let retryAfterMs: number | undefined;
      const late = AbortSignal.timeout(this.#timeoutMs);
      try {
        const answer = await send(AbortSignal.any([signal, late]));
        if (answer.status !== 429 && answer.status < 500) return answer;
        retryAfterMs = this.#retryAfterMs(answer.headers["retry-after"]);
        failure = new ProviderError(
          "PROVIDER_UNAVAILABLE",
          `the service answered with status ${answer.status}`,
        );
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof HostIoError && error.code === "HOST_IO_REFUSED_ADDRESS")
          throw new ProviderError("PROVIDER_REFUSED", error.message, { cause: error });
        failure = ProviderError.from(late.aborted ? late.reason : error);
        if (failure.code === "PROVIDER_REFUSED") throw failure;
      }
      const forMs = retryAfterMs ?? backoffMs(attempt - 1, firstPauseMs, retryAfterMsMax);
      this.#pause = { sinceMs: this.#clock.now(), forMs };
      if (attempt >= this.#attemptsMax) throw failure;
    }
  }

  /** Waits until the pause is over. */
  async #awaitPause(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const elapsedMs = this.#clock.now() - this.#pause.sinceMs;
    const leftMs = this.#pause.forMs - elapsedMs;
    // After a clock was set back, the elapsed time is not known.
    if (leftMs <= 0 || elapsedMs < 0) return;
    if (leftMs > pauseMsMax)
      throw new ProviderError(
        "PROVIDER_UNAVAILABLE",
        `the service asked for a pause of another ${leftMs} ms`,
      );
    await sleep(this.#clock, leftMs, signal);
  }

  /** Parses a Retry-After header, which holds either seconds or a date. */
  #retryAfterMs(text: string | undefined): number | undefined {
    if (text === undefined) return undefined;
    const ms = /^\d+$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - this.#clock.now();
    return Number.isNaN(ms) ? undefined : Math.min(Math.max(ms, 0), retryAfterMsMax);
  }
}
