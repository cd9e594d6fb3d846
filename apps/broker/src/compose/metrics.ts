import { addDurationHistograms } from "@mon/runtime";
import { addCollisionMetrics, addRejectionMetrics, addSampleMetric, createMetrics } from "@mon/server";
import type { Canary } from "@mon/store-node";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import type { Protocols } from "./protocols.ts";
import type { Queries } from "./queries.ts";

/** The registry of the broker's own metrics, which `/metrics` serves. */
export type Metrics = ReturnType<typeof createMetrics>;

interface MetricsDeps extends Core {
  readonly protocols: Protocols;
  readonly queries: Queries;
  readonly canary: Canary;
  readonly portNames: ReadonlyMap<number, string>;
}

export function composeMetrics(context: Context, deps: MetricsDeps): Metrics {
  const { config, store, cluster, member, clock } = context;
  const { hosts, protocols, queries, portNames } = deps;
  const { lifecycle, availability, refusedNames, collisions, certificates } = deps.health;
  const { storeNode, replication, router, watchHub, ages } = deps.storage;
  const { intake, budget, telemetry } = deps.ingestion;
  const metrics = createMetrics({
    intake,
    budget,
    store,
    stats: () => storeNode.stats(),
    watchHub,
    telemetry,
    lifecycle,
    certificates,
    ports: portNames,
    dataDir: config.dataDir,
    now: () => clock.now(),
  });
  addSampleMetric(metrics, intake.counters, protocols.activity, { import: protocols.imported });
  addDurationHistograms(
    metrics,
    "mon_protocol_write_duration_seconds",
    "From the arrival of a remote write or an OTLP export to its response.",
    () =>
      Object.entries(protocols.activity).map(([protocol, { latency }]) => [{ protocol }, latency] as const),
  );
  addRejectionMetrics(metrics, intake.rejected, () => clock.now());
  addCollisionMetrics(metrics, collisions);
  ages.addTo(metrics);
  deps.ingestion.shedder.addTo(metrics);
  deps.ingestion.haPairs.addMetrics(metrics);
  deps.health.connectionRefusals.addTo(metrics);
  refusedNames.addTo(metrics);
  availability.addTo(metrics);
  deps.canary.addTo(metrics);
  storeNode.addMetrics(metrics);
  hosts.node.addMetrics(metrics);
  hosts.scrapeGroups.addMetrics(metrics);
  queries.results.addMetrics(metrics);
  queries.activity.addMetrics(metrics);
  queries.parts?.addMetrics(metrics);
  if (cluster !== undefined && router !== undefined && protocols.forwarded !== undefined)
    member?.addClusterMetrics(metrics, cluster, router, protocols.forwarded.forwarder, replication);
  return metrics;
}
