import { everyInterval } from "../rounds.ts";
import type { Target } from "./target.ts";
import { type ScrapeOutput, TargetScraper } from "./target-scraper.ts";

/** The callbacks through which a scraper delivers its results. */
export interface ScraperDeps extends ScrapeOutput {
  /** Called for each scrape that fails. */
  readonly onFailed: (target: Target, reason: string) => void;
  /** Called for each scrape with samples that were duplicates, out of order, or out of bounds. */
  readonly onDiscarded?: (target: Target, samples: number) => void;
}

/** Scrapes exporters as Prometheus does, and reports their samples. */
export class Scraper {
  /** Whether NaN and infinities are reported as they are. Set it to false for a broker that rejects them: they then end their series. */
  keepsNonFinite = true;
  readonly #states: readonly TargetScraper[];
  readonly #deps: ScraperDeps;

  constructor(targets: readonly Target[], deps: ScraperDeps) {
    this.#states = targets.map((target) => new TargetScraper(target, deps));
    this.#deps = deps;
  }

  /** Scrapes each target at its interval until the signal fires. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(
      this.#states.map((state) => {
        // Each target gets its own signal, because Node warns about more than ten listeners on one.
        const stopped = AbortSignal.any([signal]);
        return everyInterval(state.target.intervalMs, stopped, () => this.#scrape(state, stopped));
      }),
    );
  }

  /** Scrapes each target once. */
  async once(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#states.map((state) => this.#scrape(state, AbortSignal.any([signal]))));
  }

  /** Never rejects: `up` says whether the scrape succeeded. */
  async #scrape(state: TargetScraper, signal: AbortSignal): Promise<void> {
    const result = await state.scrape(signal, this.keepsNonFinite);
    if (result === undefined) return;
    if (result.failure !== undefined) this.#deps.onFailed(state.target, result.failure);
    if (result.discarded > 0) this.#deps.onDiscarded?.(state.target, result.discarded);
  }
}
