import { setTimeout as delay, setImmediate } from "node:timers/promises";
import type { UsageReader } from "@mon/store/internal";
import type { MemoryFacts } from "../health/facts.ts";
import { type ForecastRules, RetentionForecast } from "./retention-forecast.ts";

/** Dependencies of {@link MemoryOutlook}. */
export interface MemoryOutlookDeps {
  /** Lists the primaries of the store; none for an embedded store. A `bytesMax` of 0 means no limit. */
  readonly servers: () => Promise<MemoryFacts["servers"]>;
  readonly store: UsageReader;
  readonly retention: () => ForecastRules;
  readonly now: () => number;
  readonly monotonicNow: () => number;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
}

/** A forecast, and what it was based on. */
interface Forecast {
  /** Undefined if the store could not be read. */
  readonly growth: MemoryFacts["growth"];
  readonly usedBytes: number;
  readonly rules: string;
  readonly expiresAtMs: number;
}

/** A forecast reads every series, so it is reused for this many times its duration, unless memory use or retention changes. */
const reuse = { factor: 200, msMin: 1_000, msMax: 3_600_000, memoryChangeMax: 0.05 } as const;
/** How long a caller waits for a new forecast. After that it gets the previous one. */
const waitMsMax = 2_000;
const forecastMsMax = 300_000;

/** Reports the memory of a store's servers, with the forecast of `monctl usage` if any of them has a limit. */
export class MemoryOutlook {
  readonly #deps: MemoryOutlookDeps;
  #last: Forecast | undefined;
  #running: Promise<unknown> | undefined;

  constructor(deps: MemoryOutlookDeps) {
    this.#deps = deps;
  }

  /** Returns undefined if no server has a limit. */
  async facts(): Promise<MemoryFacts | undefined> {
    const servers = await this.#deps.servers();
    if (servers.every(({ bytesMax }) => bytesMax === 0)) return undefined;
    const usedBytes = servers.reduce((sum, { bytes }) => sum + bytes, 0);
    const forecast = new RetentionForecast(this.#deps.retention());
    // The rows are still empty, so they only describe the rules.
    const rules = JSON.stringify(forecast.rows);
    if (this.#running === undefined && !this.#isCurrent(usedBytes, rules))
      this.#running = Promise.race([
        this.#renew(forecast, usedBytes, rules),
        delay(waitMsMax, undefined, { ref: false }),
      ]);
    await this.#running;
    return { servers, growth: this.#last?.growth };
  }

  #isCurrent(usedBytes: number, rules: string): boolean {
    const last = this.#last;
    return (
      last?.rules === rules &&
      this.#deps.monotonicNow() < last.expiresAtMs &&
      Math.abs(usedBytes - last.usedBytes) <= reuse.memoryChangeMax * last.usedBytes
    );
  }

  async #renew(forecast: RetentionForecast, usedBytes: number, rules: string): Promise<void> {
    const { monotonicNow } = this.#deps;
    const startMs = monotonicNow();
    // A store that cannot be read has its own finding.
    const growth = await this.#addSeries(forecast).then(
      () => forecast.rows,
      () => undefined,
    );
    const endMs = monotonicNow();
    const keptMs = Math.min(reuse.msMax, Math.max(reuse.msMin, reuse.factor * (endMs - startMs)));
    this.#last = { growth, usedBytes, rules, expiresAtMs: endMs + keptMs };
    this.#running = undefined;
  }

  async #addSeries(forecast: RetentionForecast): Promise<void> {
    const { store, now, draining } = this.#deps;
    const signal = AbortSignal.any([draining, AbortSignal.timeout(forecastMsMax)]);
    const hosts = store.usage({ matchers: [], atMs: Math.round(now()), signal });
    for await (const { hostId, series: all, recentMs } of hosts) {
      for (const { series, bytes, recentSamples, packedBytes = 0, packedMs = 0 } of all) {
        const samplesPerSecond = recentSamples === 0 ? 0 : (1_000 * recentSamples) / recentMs;
        forecast.add(hostId, { series, bytes, samplesPerSecond, packedBytes, packedMs }, recentSamples > 0);
      }
      await setImmediate();
    }
  }
}
