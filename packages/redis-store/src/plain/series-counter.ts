import type { StoreStats } from "@mon/store";
import type { PlainContext } from "./context.ts";
import { hostIds, mapHosts, readHostEntry } from "./plain-hosts.ts";
import type { SeriesLimiter } from "./series-limiter.ts";

type Counts = Pick<StoreStats, "hosts" | "series" | "seriesOverLimit">;

/** How long a count is reused, in milliseconds. Hosts and series that other brokers add are counted after that. */
const cacheMs = 5_000;

/** Counts hosts and series. A count reads every host and each readiness probe asks for it, so it is cached. */
export class SeriesCounter {
  readonly #context: PlainContext;
  readonly #limiter: SeriesLimiter;
  #counts: Counts = { hosts: 0, series: 0, seriesOverLimit: 0 };
  #countedAtMs = Number.NEGATIVE_INFINITY;
  #counting: Promise<void> | undefined;

  constructor(context: PlainContext, limiter: SeriesLimiter) {
    this.#context = context;
    this.#limiter = limiter;
  }

  /** The result of the last count. */
  get counts(): Counts {
    return this.#counts;
  }

  /** Makes the next {@link refresh} count again. */
  invalidate(): void {
    this.#countedAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Counts again, unless the last count is recent. Never rejects. */
  async refresh(): Promise<void> {
    // A count that is running may have missed the latest change.
    await this.#counting;
    if (Math.abs(this.#context.now() - this.#countedAtMs) >= cacheMs) {
      this.#countedAtMs = this.#context.now();
      // After a failure the old count stays, and the store's health says why.
      this.#counting = this.#count().catch(() => this.invalidate());
    }
    await this.#counting;
  }

  async #count(): Promise<void> {
    const counts = { hosts: 0, series: 0, seriesOverLimit: 0 };
    const entries = mapHosts(hostIds(this.#context), (hostId) => readHostEntry(this.#context, hostId));
    for await (const { hostId, series } of entries) {
      counts.hosts++;
      counts.series += series;
      counts.seriesOverLimit += await this.#limiter.excessOf(hostId, series);
    }
    this.#counts = counts;
  }
}
