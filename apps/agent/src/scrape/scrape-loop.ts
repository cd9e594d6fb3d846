import { type Clock, monotonicNow, type Timer } from "@mon/base/internal";
import type { Target } from "@mon/prometheus-config";
import type { ScrapeRejection } from "./rejection-tally.ts";
import { refusedScrape, type ScrapeOutput, type ScrapeResult, TargetScraper } from "./target-scraper.ts";

/** The dependencies of a {@link ScrapeLoop}. */
export interface ScrapeLoopDeps {
  readonly output: ScrapeOutput;
  readonly clock: Clock;
  /** Without it, every target is scraped. */
  readonly claims?: LoopClaims | undefined;
  readonly onResult: (target: Target, result: ScrapeResult, previous: ScrapeResult | undefined) => void;
}

/** What a loop asks before it scrapes. `TargetClaims` describes the methods. */
export interface LoopClaims {
  refusalOf(target: Target): Promise<string | undefined>;
  formerTargets(target: Target): Promise<readonly Target[]>;
}

/** A target, and the outcome of its last scrape. */
export interface TargetStatus {
  readonly target: Target;
  readonly last: ScrapeResult | undefined;
  readonly rejection: ScrapeRejection | undefined;
  /** Set if the target is shared in a scrape group. */
  readonly sharedId?: string;
}

/** Scrapes one target repeatedly. {@link ScrapeLoop} describes the methods. */
export interface Loop extends TargetStatus {
  update(target: Target, sharedId?: string): void;
  schedule(dueMs: number): void;
  scrape(): Promise<void>;
  stop(cause: "removed" | "shutdown"): Promise<void>;
}

/** Scrapes one target at its interval. The schedule does not drift. If a scrape overruns the interval, the next one follows at once. */
export class ScrapeLoop implements Loop {
  /** The result of the last scrape. */
  last: ScrapeResult | undefined;
  readonly #deps: ScrapeLoopDeps;
  readonly #stopped = new AbortController();
  #target: Target;
  #scraper: TargetScraper | undefined;
  /** Set between two scrapes. */
  #timer: Timer | undefined;
  #dueMs = 0;
  #scraping: Promise<void> | undefined;

  constructor(target: Target, deps: ScrapeLoopDeps) {
    this.#target = target;
    this.#deps = deps;
  }

  get target(): Target {
    return this.#target;
  }

  get rejection(): ScrapeRejection | undefined {
    return this.#scraper?.rejection;
  }

  /** Changes the URL or the settings from the next scrape on. The series continue without a gap. */
  update(target: Target): void {
    this.#target = target;
    const latestMs = monotonicNow(this.#deps.clock) + target.intervalMs;
    if (this.#timer !== undefined && this.#dueMs > latestMs) this.schedule(latestMs);
  }

  /** Sets the time of the next scrape, on the monotonic clock. Further scrapes follow at the target's interval. */
  schedule(dueMs: number): void {
    const { clock } = this.#deps;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = clock.setTimeout(
      () => {
        this.#timer = undefined;
        this.#scraping = this.#scrapeAndReschedule();
      },
      Math.max(0, dueMs - monotonicNow(clock)),
    );
  }

  /** Scrapes the target now. Calls must not overlap. */
  async scrape(): Promise<void> {
    const target = this.#target;
    const result = await this.#scrapeUnlessRefused(target);
    if (result === undefined) return;
    this.#deps.onResult(target, result, this.last);
    this.last = result;
  }

  /** Stops scraping. The series of a removed target get stale markers, from which brokers learn that its host is not down. */
  async stop(cause: "removed" | "shutdown"): Promise<void> {
    this.#stopped.abort();
    this.#timer?.cancel();
    await this.#scraping;
    if (cause === "removed") this.#scraper?.end();
    else this.#scraper?.close();
  }

  async #scrapeUnlessRefused(target: Target): Promise<ScrapeResult | undefined> {
    const { output, claims } = this.#deps;
    const refusal = claims && (await claims.refusalOf(target));
    if (refusal !== undefined) {
      // Stale markers would end the other agent's series.
      this.#scraper?.close();
      this.#scraper = undefined;
      return refusedScrape(refusal);
    }
    const former = claims && this.#scraper === undefined ? await claims.formerTargets(target) : [];
    if (this.#scraper?.target !== target) this.#scraper = new TargetScraper(target, output, this.#scraper);
    return await this.#scraper.scrape(this.#stopped.signal, undefined, former);
  }

  async #scrapeAndReschedule(): Promise<void> {
    const lateMs = Math.max(0, monotonicNow(this.#deps.clock) - this.#dueMs);
    await this.scrape();
    if (this.#stopped.signal.aborted) return;
    const { intervalMs } = this.#target;
    this.schedule(this.#dueMs + (Math.floor(lateMs / intervalMs) + 1) * intervalMs);
  }
}
