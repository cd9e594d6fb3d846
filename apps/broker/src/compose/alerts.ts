import { existsSync } from "node:fs";
import { isIPv6 } from "node:net";
import { AlertNode } from "@mon/alert-node";
import {
  evaluateRule,
  heldWhileMigrating,
  openRuleSeries,
  openSeries,
  withReachableShards,
} from "@mon/query-node";
import { clusterForAlerts } from "./cluster-views.ts";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import { foreignRules } from "./ingestion.ts";
import type { Metrics } from "./metrics.ts";
import type { Queries } from "./queries.ts";

interface AlertsDeps extends Core {
  readonly queries: Queries;
  readonly metrics: Metrics;
  readonly portNames: ReadonlyMap<number, string>;
}

/** Creates the alert node, which evaluates rules and sends notifications. */
export function composeAlerts(context: Context, deps: AlertsDeps): AlertNode {
  const { config, cluster, clock, logger, fileOf } = context;
  const { time, health, storage, hosts, queries, metrics, portNames } = deps;
  const { intake, keepsNames } = deps.ingestion;
  const { submit, submitHistograms } = intake.forProtocol({ rules: { ...foreignRules }, isCounted: false });
  const source = withReachableShards(storage.source, () => health.readiness.shardOutageMs);
  const node = new AlertNode({
    config,
    cluster: cluster && clusterForAlerts(cluster),
    metrics,
    clock: time.correctedClock,
    draining: health.lifecycle.draining,
    logger,
    log: context.log,
    notificationsFile: fileOf("notifications.json"),
    postedFile: fileOf("posted-alerts.json"),
    // Every start writes `clock.json`, but only after this point, so the file exists only if the broker has run before.
    isRestart: existsSync(fileOf("clock.json") ?? ""),
    writes: {
      // With replication, samples can be stored through a broker whose own disk has failed.
      canStore: () =>
        health.refusal() === undefined &&
        (storage.replication ? storage.replication.problem === undefined : health.readiness.isReady),
      isDegraded: () => health.readiness.hasUnavailableShard || (storage.replication?.refusedShare ?? 0) > 0,
      downtimeMs: () => health.availability.own.downtimeBeforeStartMs,
    },
    lacksHolders: () => (storage.replication?.missedHolders.length ?? 0) > 0,
    keepsNames,
    isRestoring: () => storage.storeNode.backups.isRestoring(),
    series: () => openSeries(source),
    ruleSeries: () => openRuleSeries(storage.source),
    evaluate: async (...query) => heldWhileMigrating(await evaluateRule(queries.deps, ...query)),
    queryLimits: queries.deps,
    pageUrl: () => pageUrl(context, portNames),
    hostStates: () => hosts.node.watch.upByKey(),
    mutedHosts: () => hosts.node.watch.mutedKeys(),
    scrapeGaps: hosts.scrapeGroups.table,
    *senders() {
      yield* hosts.liveness.senders(clock.now());
      for (const [hostId, clockOffsetMs] of hosts.node.watch.takeClockOffsets())
        yield [hostId, { clockOffsetMs, reportsDropped: 0 }];
    },
    submit,
    submitHistograms,
  });
  node.addMetrics(metrics);
  return node;
}

/** Returns the URL at which other machines most likely reach this broker's console; undefined until the port is open. */
function pageUrl(
  { config, hostNames, tls }: Context,
  portNames: AlertsDeps["portNames"],
): string | undefined {
  const [port] = [...portNames].find(([, name]) => name === "http") ?? [];
  const { address } = config.listen;
  const isWildcard = address === "0.0.0.0" || address === "::";
  const host = isWildcard ? (config.cluster.advertisedHost ?? hostNames[0]) : address;
  if (port === undefined || host === undefined) return undefined;
  return `${tls === undefined ? "http" : "https"}://${isIPv6(host) ? `[${host}]` : host}:${port}`;
}
