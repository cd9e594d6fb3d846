import { setImmediate as nextTurn } from "node:timers/promises";
import { GroupEvaluator, MemoryRuleStore, parseRuleFile, starterRules } from "@mon/alerts";
import { Labels } from "@mon/promql";
import type { ExposedValue } from "../../../../tools/harness/metrics-text.ts";

const stepMs = 15_000;
const settings = { externalLabels: Labels.empty, externalUrl: "" };
const groups = Object.values(starterRules).flatMap((text) => parseRuleFile(text).groups);

/**
 * Evaluates the starter rules on the series of real processes. It uses virtual time, because rules take minutes to fire.
 */
export class RuleTimeline {
  readonly #read: () => Promise<readonly ExposedValue[]>;
  readonly #store = new MemoryRuleStore();
  readonly #evaluators = groups.map(
    (group) => new GroupEvaluator(group, { store: this.#store, settings, monotonicNow: () => 0 }),
  );
  /** The last value of each counter, by the key of its labels. */
  readonly #totals = new Map<string, number>();
  #atMs = 0;

  /** @param read - the present values of the series */
  constructor(read: () => Promise<readonly ExposedValue[]>) {
    this.#read = read;
  }

  /**
   * Runs `cause` once, then extrapolates: in each step, counters rise as much as they did during it, and gauges keep their values.
   *
   * @returns the names of the alerts that have begun to fire, sorted
   */
  async firedWithin(minutes: number, cause: () => Promise<unknown> = async () => {}): Promise<string[]> {
    const firing = this.#firing();
    const before = new Map((await this.#series()).map(({ labels, value }) => [labels.key, value]));
    await cause();
    const after = await this.#series();
    for (const endMs = this.#atMs + minutes * 60_000; this.#atMs < endMs; this.#atMs += stepMs) {
      for (const { labels, value } of after)
        this.#store.add(labels, this.#atMs, this.#next(labels, value, before.get(labels.key) ?? 0));
      for (const evaluator of this.#evaluators) await evaluator.evaluate(this.#atMs);
      // Clients have to send their heartbeats meanwhile, and to notice connections that a broker closes.
      await nextTurn();
    }
    return [...this.#firing()].filter((name) => !firing.has(name)).sort();
  }

  #next(labels: Labels, value: number, before: number): number {
    if (!/_(total|bucket|count|sum)$/.test(labels.get("__name__"))) return value;
    const total = (this.#totals.get(labels.key) ?? before) + Math.max(0, value - before);
    this.#totals.set(labels.key, total);
    return total;
  }

  async #series(): Promise<{ labels: Labels; value: number }[]> {
    return (await this.#read()).map(({ name, labels, value }) => ({
      labels: Labels.from(Object.entries({ instance: "a", ...labels, __name__: name })),
      value,
    }));
  }

  #firing(): Set<string> {
    const alerts = this.#evaluators.flatMap(({ alerts }) => alerts).filter(({ state }) => state === "firing");
    return new Set(alerts.map(({ labels }) => labels.get("alertname")));
  }
}
