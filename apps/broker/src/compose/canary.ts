import { evaluateRule, openHostSeries } from "@mon/query-node";
import { Canary } from "@mon/store-node";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import type { Deletes } from "./deletes.ts";
import type { Queries } from "./queries.ts";

interface CanaryDeps extends Core {
  readonly queries: Queries;
  readonly deletes: Deletes;
}

/** Creates the canary, which checks that this broker stores samples and returns them. */
export function composeCanary({ config, inForce, logger }: Context, deps: CanaryDeps): Canary {
  const { time, storage, ingestion, queries, deletes } = deps;
  return new Canary({
    brokerId: config.nodeId,
    // An operator's rules for all metrics must not reject or rename the sample, and the counters of senders leave it out.
    submit: ingestion.intake.forProtocol({ rules: { ranges: [], units: [] }, isCounted: false }).submit,
    query: async (hostId, expression, atMs) =>
      await evaluateRule(queries.deps, await openHostSeries(storage.source, hostId), expression, atMs),
    shards: () => storage.storeNode.redis?.shards ?? [],
    deleteGeneration: deletes.generation,
    // The broker records its own metrics at the same interval.
    intervalMs: () => Math.min(4 * inForce.config.alerts.everyMs, 60_000),
    clock: time.correctedClock,
    logger,
  });
}
