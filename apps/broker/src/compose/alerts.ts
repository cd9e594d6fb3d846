import { existsSync } from "node:fs";
import { AlertNode } from "@mon/alert-node";
import { openSeries } from "@mon/server/prometheus-api";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import type { Metrics } from "./metrics.ts";

/** Creates what evaluates rules and sends notifications. */
export function composeAlerts(context: Context, core: Core, metrics: Metrics): AlertNode {
  const { config, cluster, clock, logger, fileOf } = context;
  const { time, health, storage, hosts } = core;
  const { intake, foreign, keepsNames } = core.ingestion;
  return new AlertNode({
    config,
    cluster,
    metrics,
    clock: time.knownClock,
    draining: health.lifecycle.draining,
    logger,
    file: fileOf("alerts.json"),
    // Every start writes this file, and this one has not done so yet.
    isRestart: existsSync(fileOf("clock.json") ?? ""),
    keepsNames,
    series: () => openSeries(storage.source),
    hostStates: () => hosts.node.watch.upByKey(),
    mutedHosts: () => hosts.node.watch.mutedKeys(),
    senders: () => hosts.liveness.senders(clock.now()),
    submit: intake.forProtocol(foreign.rules, false).submit,
  });
}
