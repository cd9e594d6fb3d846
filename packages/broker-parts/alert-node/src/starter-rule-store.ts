import type { RuleAnswer, RuleSample, RuleStore } from "@mon/alerts";
import type { Clock } from "@mon/base";
import type { SelectRequest, SeriesSamples } from "@mon/promql";
import type { OwnMetrics } from "./own-metrics.ts";

/** What a {@link StarterRuleStore} is made of. */
export interface StarterRuleStoreDeps {
  readonly metrics: OwnMetrics;
  /** The data of the cluster. */
  readonly stored: Pick<RuleStore, "select" | "write">;
  /** Set for a group that each broker evaluates on itself: it restores only the alerts with this `instance`. */
  readonly instance: string | undefined;
  readonly clock: Clock;
}

/** How long a restore waits for the store, for each rule. */
const selectTimeoutMs = 2_000;

/**
 * The store of the starter rules about brokers. Queries read this broker's own metrics from memory. The states of alerts go to the data of
 * the cluster, so that an alert is resolved after a restart or a takeover too. These rules must work while that store fails, so no
 * evaluation waits for a write, and a failed read restores nothing.
 */
export class StarterRuleStore implements RuleStore {
  readonly #deps: StarterRuleStoreDeps;
  /** The end of the range of the last read that failed. The other rules of the group do not try at that instant. */
  #failedAtMs: number | undefined;

  constructor(deps: StarterRuleStoreDeps) {
    this.#deps = deps;
  }

  async query(query: string, atMs: number): Promise<RuleAnswer> {
    const { metrics } = this.#deps;
    await metrics.sample(atMs);
    return await metrics.store.query(query, atMs);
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
    // The alert that always fires never needs to be resolved.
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
