import type { AlertNode } from "@mon/alert-node";
import type { BrokerConfig } from "@mon/config";
import { ConfigNode } from "@mon/config-node";
import { memoryLimitBytes } from "@mon/runtime";
import type { CallerPorts } from "@mon/server";
import { batcherOptions, budgetsOf, intakeRules } from "../intake-options.ts";
import { fitToMemory } from "../memory.ts";
import type { PrometheusFile } from "../prometheus-file.ts";
import type { Administration } from "./administration.ts";
import { clusterForConfiguration } from "./cluster-views.ts";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import type { Metrics } from "./metrics.ts";
import type { Queries } from "./queries.ts";

/** The parts that have live keys: settings that can change without a restart. */
interface ConfigurableParts extends Core {
  readonly queries: Queries;
  readonly alerts: AlertNode;
  readonly prometheusFile: PrometheusFile;
  readonly administration: Administration;
  readonly ports: CallerPorts;
}

interface ConfigurationDeps extends Core {
  readonly metrics: Metrics;
  readonly configurable: () => ConfigurableParts;
}

/** Creates the config node, which watches the configuration file and the cluster's versions, and applies their changes. */
export function composeConfiguration(context: Context, deps: ConfigurationDeps): ConfigNode {
  const { local, cluster, logger } = context;
  const { time, storage, metrics, configurable } = deps;
  const configuration = new ConfigNode({
    local,
    cluster: cluster && clusterForConfiguration(cluster),
    log: context.log,
    now: time.correctedClock.now,
    logger,
    configure: (loaded) => applyLiveKeys(context, configurable(), fitToMemory(loaded, memoryLimitBytes())),
    reconciled: () => storage.storeNode.advanceExpiry(),
    previewRetention: (changed) => storage.storeNode.previewRetention(changed),
  });
  configuration.addMetrics(metrics);
  return configuration;
}

/** Applies a changed configuration. Calls in progress keep the values that they began with. */
function applyLiveKeys(context: Context, parts: ConfigurableParts, changed: BrokerConfig): void {
  const { inForce, cluster } = context;
  const { health, hosts, queries, alerts, administration, ports } = parts;
  const { storeNode, replication, peerBudget } = parts.storage;
  const { intake, budget, haPairs } = parts.ingestion;

  // Parts that can reject a value come first.
  const configureStore = storeNode.prepare(changed);
  parts.prometheusFile.configure(changed.alerts);
  for (const part of [hosts.node, alerts, administration.scaling, cluster]) part?.configure(changed);

  if (`${changed.listen.hostNames}` !== `${inForce.config.listen.hostNames}`) health.refusedNames.clear();
  inForce.config = changed;
  configureStore();
  intake.configure(intakeRules(changed, storeNode.retention));
  intake.configureBatching(batcherOptions(changed));
  haPairs.configure(changed);
  budget.resize(budgetsOf(changed).agents);
  peerBudget.resize(budgetsOf(changed).peers);
  replication?.setCopyRate(changed.cluster.copyBytesPerSecondMax);
  ports.setLimits(changed.limits);
  ports.setHostNames(changed.listen.hostNames);
  queries.configure(changed);
  context.setLogLevel(changed.log.level);
}
