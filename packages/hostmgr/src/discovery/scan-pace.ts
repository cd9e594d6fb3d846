import { InvalidInputError } from "@mon/base/internal";

/** Limits for the rate of a scan. */
export interface ScanPaceOptions {
  /** The maximum number of probes, and so of connection attempts, each second. Default 500. */
  readonly ratePerSecond: number;
  /** The maximum number of concurrent probes. Default 128. The scan halves it under overload, and raises it again slowly. */
  readonly concurrency: number;
  /** The initial timeout. Default 500 ms. Later timeouts adapt to the measured response times. */
  readonly timeoutMs: number;
  /** The lower bound of the adaptive timeout. Default 100 ms. */
  readonly timeoutMsMin: number;
  /** The upper bound of the adaptive timeout. Default 1,250 ms. */
  readonly timeoutMsMax: number;
}

export const defaultScanPaceOptions: ScanPaceOptions = Object.freeze({
  ratePerSecond: 500,
  concurrency: 128,
  timeoutMs: 500,
  timeoutMsMin: 100,
  timeoutMsMax: 1_250,
});

/** The highest concurrency that can be set. */
const concurrencyMax = 1_024;

export type ProbeOutcome =
  | "open"
  /** A host is there, but nothing listens on the port. */
  | "refused"
  /** No answer in time, or the network reported the host as unreachable. */
  | "silent"
  /** This machine has no free sockets, ports or buffers. */
  | "exhausted";

/** How often the share of silent probes is evaluated. */
const roundMs = 1_000;
/** The minimum number of probes for an evaluation. */
const roundProbes = 16;
/** A share of silent probes that exceeds the usual share by this factor indicates overload. */
const overloadFactor = 2;
/** The pause after sockets ran out, in which some may become free. */
const pauseMs = 250;

/**
 * Decides when the next probe may start, and its timeout. A token bucket limits the rate. The number of concurrent probes is
 * halved when sockets run out or the share of silent probes doubles, and otherwise grows by an eighth each second. The timeout is
 * the mean time of answers plus four deviations.
 *
 * @see Jacobson and Karels, Congestion Avoidance and Control, 1988, appendix A
 */
export class ScanPace {
  readonly #options: ScanPaceOptions;
  #window: number;
  #underWay = 0;
  #tokens: number;
  #filledMs: number;
  #mean: number | undefined;
  #deviation = 0;
  #evaluatedMs: number;
  #ended = 0;
  #silent = 0;
  /** The usual share of silent probes; undefined before the first evaluation. */
  #usual: number | undefined;
  /** The number of probes that were already running when sockets ran out. Their failures do not halve the window again. */
  #stale = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  /** @throws {RangeError} naming the option that is out of range */
  constructor(nowMs: number, options: Partial<ScanPaceOptions> = {}) {
    this.#options = resolveOptions(options);
    this.#window = this.#options.concurrency;
    this.#tokens = this.#burst;
    this.#filledMs = nowMs;
    this.#evaluatedMs = nowMs;
  }

  /** The timeout of the next probe. */
  get timeoutMs(): number {
    const { timeoutMs, timeoutMsMin, timeoutMsMax } = this.#options;
    if (this.#mean === undefined) return timeoutMs;
    return Math.min(timeoutMsMax, Math.max(timeoutMsMin, Math.ceil(this.#mean + 4 * this.#deviation)));
  }

  /** The current limit of concurrent probes. */
  get window(): number {
    return Math.floor(this.#window);
  }

  /** How long until a probe may start: 0 for now, undefined when another has to end first. */
  waitMs(nowMs: number): number | undefined {
    if (this.#underWay >= this.window) return undefined;
    this.#fill(nowMs);
    if (nowMs < this.#pausedUntilMs) return this.#pausedUntilMs - nowMs;
    return this.#tokens >= 1 ? 0 : ((1 - this.#tokens) * 1_000) / this.#options.ratePerSecond;
  }

  /** Counts the start of a probe. */
  began(nowMs: number): void {
    this.#fill(nowMs);
    this.#tokens--;
    this.#underWay++;
  }

  /** Counts the end of a probe. @param tookMs - the time until the answer, which may be a refusal */
  ended(outcome: ProbeOutcome, tookMs: number, nowMs: number): void {
    this.#underWay--;
    const isStale = this.#stale > 0;
    if (isStale) this.#stale--;
    if (outcome === "exhausted") {
      if (isStale) return;
      this.#halve(nowMs);
      this.#stale = this.#underWay;
      this.#pausedUntilMs = nowMs + pauseMs;
      return;
    }
    this.#ended++;
    if (outcome === "silent") this.#silent++;
    else this.#learn(tookMs);
    if (nowMs - this.#evaluatedMs >= roundMs && this.#ended >= roundProbes) this.#evaluate(nowMs);
  }

  /**
   * The capacity of the token bucket. It holds a tenth of a second's probes, so that a stall is not followed by a large burst.
   */
  get #burst(): number {
    return Math.max(1, Math.min(this.#options.concurrency, this.#options.ratePerSecond / 10));
  }

  #fill(nowMs: number): void {
    const { ratePerSecond } = this.#options;
    this.#tokens = Math.min(
      this.#burst,
      this.#tokens + (Math.max(0, nowMs - this.#filledMs) * ratePerSecond) / 1_000,
    );
    this.#filledMs = Math.max(nowMs, this.#filledMs);
  }

  #learn(tookMs: number): void {
    if (this.#mean === undefined) {
      this.#mean = tookMs;
      this.#deviation = tookMs / 2;
      return;
    }
    const error = tookMs - this.#mean;
    this.#mean += error / 8;
    this.#deviation += (Math.abs(error) - this.#deviation) / 4;
  }

  #evaluate(nowMs: number): void {
    const share = this.#silent / this.#ended;
    const usual = this.#usual ?? share;
    this.#usual = usual + (share - usual) / 4;
    // A few silent probes among many answers are no sign of overload.
    if (share > overloadFactor * usual && share > 0.1) this.#halve(nowMs);
    else this.#window = Math.min(this.#options.concurrency, this.#window + Math.max(1, this.#window / 8));
    this.#ended = 0;
    this.#silent = 0;
    this.#evaluatedMs = nowMs;
  }

  #halve(nowMs: number): void {
    this.#window = Math.max(1, this.#window / 2);
    this.#ended = 0;
    this.#silent = 0;
    this.#evaluatedMs = nowMs;
  }
}

function resolveOptions(options: Partial<ScanPaceOptions>): ScanPaceOptions {
  const resolved = { ...defaultScanPaceOptions, ...options };
  const ranges: Readonly<Record<keyof ScanPaceOptions, readonly [number, number]>> = {
    ratePerSecond: [1, 1_000_000],
    concurrency: [1, concurrencyMax],
    timeoutMs: [1, 60_000],
    timeoutMsMin: [1, 60_000],
    timeoutMsMax: [1, 60_000],
  };
  for (const [name, [min, max]] of Object.entries(ranges)) {
    const value = resolved[name as keyof ScanPaceOptions];
    if (!(value >= min && value <= max))
      throw new InvalidInputError(`expected ${name} from ${min} to ${max}, got ${value}`);
  }
  return resolved;
}
