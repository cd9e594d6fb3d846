import { MemoryRuleStore, type RuleSample } from "@mon/alerts";
import { Labels } from "@mon/promql";
import type { Registry } from "prom-client";
import { hostStateNames } from "./host-states.ts";

/** How long samples are kept. The starter rules look back 40 minutes. */
const keptMs = 3_600_000;
/** A timer may run slightly before its time, which is no change of the clock. */
const clockStepMsMin = 1_000;

/**
 * The metrics of this broker as series, for rules about the broker itself. They are kept in memory, so that an alert about the store
 * does not need the store.
 */
export class OwnMetrics {
  #store = new MemoryRuleStore();
  readonly #registry: Pick<Registry, "getMetricsAsJSON">;
  readonly #instance: string;
  /** The series of the last sample, by the key of their labels. */
  #series = new Map<string, Labels>();
  #last = { atMs: Number.NEGATIVE_INFINITY, done: Promise.resolve() };

  /** @param instance - the broker's id, which its series have as `instance` */
  constructor(registry: Pick<Registry, "getMetricsAsJSON">, instance: string) {
    this.#registry = registry;
    this.#instance = instance;
  }

  get store(): MemoryRuleStore {
    return this.#store;
  }

  /** Samples the registry, once per timestamp however many rules ask for it. */
  async sample(atMs: number, nowMs: number): Promise<void> {
    // After the clock was set back, rules would see no current values, and would later see the old ones again.
    if (nowMs < this.#last.atMs - clockStepMsMin) {
      this.#store = new MemoryRuleStore();
      this.#last.atMs = Number.NEGATIVE_INFINITY;
    }
    if (atMs > this.#last.atMs) this.#last = { atMs, done: this.#sample(atMs) };
    await this.#last.done;
  }

  async #sample(atMs: number): Promise<void> {
    const store = this.#store;
    const samples = await samplesOfMetrics(this.#registry, this.#instance);
    const series = new Map(samples.map(({ labels }) => [labels.key, labels]));
    // Without a stale marker, an alert about a series that is gone would last for the lookback period.
    for (const [key, labels] of this.#series)
      if (!series.has(key)) samples.push({ labels, value: undefined });
    this.#series = series;
    await store.write(samples, atMs);
    store.forgetBefore(atMs - keptMs);
  }
}

/** Returns the current values of a broker's metrics, with the broker's id as `instance`. */
export async function samplesOfMetrics(
  registry: Pick<Registry, "getMetricsAsJSON">,
  instance: string,
): Promise<RuleSample[]> {
  return (await registry.getMetricsAsJSON()).flatMap(({ name, values }) => {
    // Runtime metrics are skipped, as they are many and no rule reads them. The states of hosts are served
    // elsewhere.
    if (!name.startsWith("mon_") || hostStateNames.includes(name)) return [];
    return values.map((sample) => {
      const metricName =
        "metricName" in sample && typeof sample.metricName === "string" ? sample.metricName : name;
      const labels = Object.entries(sample.labels).map(([label, text]) => [label, String(text)] as const);
      return {
        labels: Labels.from([["__name__", metricName], ["instance", instance], ...labels]),
        value: sample.value,
      };
    });
  });
}
