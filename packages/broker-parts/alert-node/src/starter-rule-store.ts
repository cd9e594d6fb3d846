import type { RuleAnswer, RuleSample, RuleStore } from "@mon/alerts";
import type { Clock } from "@mon/base/internal";
import type { Expression, SelectRequest, SeriesSamples } from "@mon/promql";
import type { OwnMetrics } from "./own-metrics.ts";

/** The dependencies of a {@link StarterRuleStore}. */
export interface StarterRuleStoreDeps {
  readonly metrics: OwnMetrics;
  /** The cluster's stored series. */
  readonly stored: Pick<RuleStore, "select" | "write">;
  /** Set for a group that each broker evaluates on itself: it restores only the alerts with this `instance`. */
  readonly instance: string | undefined;
  readonly clock: Clock;
}

/** How long a restore waits for the store, for each rule. */
const selectTimeoutMs = 2_000;

/**
 * The store for the starter rules about brokers. Queries read this broker's own metrics from memory. Alert states are
 * written to the cluster's store, so that an alert still resolves after a restart or takeover. These rules must work while
 * that store is failing, so evaluations never wait for a write, and a failed read restores nothing.
 */
export class StarterRuleStore implements RuleStore {
  readonly #deps: StarterRuleStoreDeps;
  /** The `untilMs` of the last failed read. The group's other rules skip their read for the same timestamp. */
  #failedAtMs: number | undefined;

  constructor(deps: StarterRuleStoreDeps) {
    this.#deps = deps;
  }

  async query(query: string, atMs: number, parsed?: Expression): Promise<RuleAnswer> {
    const { metrics, clock } = this.#deps;
    await metrics.sample(atMs, clock.now());
    return await metrics.store.query(query, atMs, parsed);
  }

  async *select(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    if (request.untilMs === this.#failedAtMs) return;
    const { stored, instance, clock } = this.#deps;
    const own = instance === undefined ? [] : [{ label: "instance", type: "=", value: instance } as const];
    const timeout = Promise.withResolvers<undefined>();
    const timer = clock.setTimeout(() => timeout.resolve(undefined), selectTimeoutMs);
    const reading = readAll(stored.select({ ...request, matchers: [...request.matchers, ...own] }));
    const batches = await Promise.race([reading.catch(() => undefined), timeout.promise]);
    timer.cancel();
    if (batches === undefined) this.#failedAtMs = request.untilMs;
    else yield* batches;
  }

  async write(samples: readonly RuleSample[], timestampMs: number): Promise<void> {
    // The always-firing watchdog alert is not stored, because it never needs to be resolved.
    const kept = samples.filter(({ labels }) => labels.get("severity") !== "none");
    // The next evaluation writes the states again, and `MonStoreUnavailable` reports a store that fails.
    if (kept.length > 0) this.#deps.stored.write(kept, timestampMs).catch(() => undefined);
  }
}

async function readAll<Batch>(batches: AsyncIterable<Batch>): Promise<Batch[]> {
  const all: Batch[] = [];
  for await (const batch of batches) all.push(batch);
  return all;
}
