import type { AlertNode } from "@mon/alert-node";
import { OwnLoad } from "@mon/cluster-node";
import type { BrokerConfig } from "@mon/config";
import type { ConfigNode } from "@mon/config-node";
import type { ClaimNode } from "@mon/host-watch";
import type { CallerPorts } from "@mon/server";
import type { UnusedFiles } from "@mon/shared-state";
import type { Canary } from "@mon/store-node";
import { type Administration, composeAdministration } from "./compose/administration.ts";
import { composeAlerts } from "./compose/alerts.ts";
import { type Backups, composeBackups } from "./compose/backups.ts";
import { composeCanary } from "./compose/canary.ts";
import { composeClaims } from "./compose/claims.ts";
import { composeConfiguration } from "./compose/configuration.ts";
import { type BrokerDeps, createContext } from "./compose/context.ts";
import type { Core } from "./compose/core.ts";
import { composeDeletes, type Deletes } from "./compose/deletes.ts";
import { composeFleet } from "./compose/fleet.ts";
import { composeHealth, type Health } from "./compose/health.ts";
import { composeHosts } from "./compose/hosts.ts";
import { composeIngestion, type Ingestion } from "./compose/ingestion.ts";
import { composeMetrics } from "./compose/metrics.ts";
import { composePorts } from "./compose/ports.ts";
import { composeProtocols, type Protocols } from "./compose/protocols.ts";
import { composeQueries, type Queries } from "./compose/queries.ts";
import { composeReloading, type Reloading } from "./compose/reloading.ts";
import { composeStorage, type Storage } from "./compose/storage.ts";
import { composeTime } from "./compose/time.ts";
import { PrometheusFile } from "./prometheus-file.ts";

/** The parts of a broker that start, stop or change while it runs. */
export interface BrokerParts extends Core {
  readonly inForce: { readonly config: BrokerConfig };
  readonly protocols: Protocols;
  readonly queries: Queries;
  readonly deletes: Deletes;
  readonly canary: Canary;
  readonly unusedFiles: UnusedFiles;
  readonly backups: Backups;
  readonly alerts: AlertNode;
  readonly claims: ClaimNode;
  readonly configuration: ConfigNode;
  readonly prometheusFile: PrometheusFile;
  readonly reloading: Reloading;
  readonly administration: Administration;
  readonly ports: CallerPorts;
  /** The names of the open ports, for metrics. */
  readonly portNames: Map<number, string>;
  readonly load: OwnLoad;
}

/**
 * Creates the parts of a broker and connects them, area by area. Nothing runs yet.
 *
 * An area receives earlier areas as values. It reaches a later one through a function, which it must not call before the broker starts.
 */
export function composeBroker(deps: BrokerDeps): BrokerParts {
  const context = createContext(deps);

  const time = composeTime(context, () => storage.storeNode.redis?.clockProblem);
  const health: Health = composeHealth(context, time, () => ({
    storeNode: storage.storeNode,
    source: storage.source,
    replication: storage.replication,
    hosts: hosts.node,
    scrapeGroups: hosts.scrapeGroups.table,
    alerts,
    configuration,
    prometheusFile,
  }));
  const backups: Backups = composeBackups(context, time, () => [
    configuration.backup,
    hosts.node.backup,
    ...alerts.backups.filter(({ name }) => name === "acknowledgements"),
  ]);
  const storage: Storage = composeStorage(context, {
    backups,
    time,
    health,
    intake: () => ingestion.intake,
    openAccount: (reader) => queries.deps.runner.openAccount(reader),
    isOverloaded: () => ingestion.shedder.isOverloaded,
    isConfigSettled: () => configuration.isSettled,
  });
  const ingestion: Ingestion = composeIngestion(context, { time, health, storage, hosts: () => hosts.node });
  const hosts = composeHosts(context, { time, health, storage, ingestion });
  const core: Core = { time, health, storage, ingestion, hosts };

  const protocols = composeProtocols(context, core);
  const queries: Queries = composeQueries(context, core, (...query) => alerts.gapWarnings(...query));
  const deletes = composeDeletes(context, core, queries);
  const canary = composeCanary(context, { ...core, queries, deletes });
  const portNames = new Map<number, string>();
  const metrics = composeMetrics(context, { ...core, protocols, queries, canary, portNames });
  const alerts = composeAlerts(context, { ...core, queries, metrics, portNames });
  const configuration = composeConfiguration(context, { ...core, metrics, configurable: () => parts });
  const prometheusFile = new PrometheusFile({
    apply: (settings) => alerts.configurePrometheus(settings),
    suggestRetention: (retentionMs) => core.storage.storeNode.suggestRetention(retentionMs),
    logger: context.logger,
  });
  const reloading = composeReloading(context, { configuration, prometheusFile, alerts });
  const claims = composeClaims(context, {
    ...core,
    queries,
    fileLabels: () => prometheusFile.externalLabels,
  });
  claims.addMetrics(metrics);
  const administration = composeAdministration(context, {
    ...core,
    claims,
    queries,
    alerts,
    configuration,
    portNames,
  });
  const ports = composePorts(context, {
    ...core,
    claims,
    protocols,
    queries,
    deletes,
    metrics,
    alerts,
    administration,
    reloading,
    fleet: composeFleet(context, hosts, queries, configuration),
  });
  const load = new OwnLoad({
    ackLatency: ingestion.telemetry.ackLatency,
    connections: () => ports.connections,
  });
  load.addTo(metrics);

  const parts: BrokerParts = {
    ...core,
    inForce: context.inForce,
    unusedFiles: context.unusedFiles,
    backups,
    protocols,
    queries,
    deletes,
    canary,
    claims,
    alerts,
    configuration,
    administration,
    prometheusFile,
    reloading,
    ports,
    portNames,
    load,
  };
  return parts;
}
