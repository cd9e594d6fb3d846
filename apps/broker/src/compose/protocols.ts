import { Senders } from "@mon/clock-check";
import type { ProtocolOptions } from "@mon/intake";
import {
  createMetricsRoute,
  createMetricsService,
  MetricsExport,
  metricsServiceLimits,
  WriterPeers,
} from "@mon/otlp";
import { createRemoteWrite } from "@mon/prometheus";
import { MetricsService } from "@mon/proto/internal";
import type { Routes } from "@mon/rpc";
import { type CallerServices, MonitorHandlers } from "@mon/server";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import { composeForwarding, type SeriesForwarding } from "./forwarding.ts";
import { composeImports } from "./imports.ts";
import { foreignRules } from "./ingestion.ts";
import { createProtocolWrites, type ProtocolWrites, timed } from "./protocol-writes.ts";

/** The protocols by which reports arrive: mon's own, Prometheus remote write, OTLP, and imports. */
export interface Protocols {
  readonly services: Pick<CallerServices, "monitor" | "imports" | "others" | "otherLimits">;
  readonly routes: Routes;
  readonly activity: Readonly<Record<"remote_write" | "otlp", ProtocolWrites>>;
  readonly imported: ProtocolWrites;
  /** Undefined for a standalone broker. */
  readonly otlpPeers: WriterPeers | undefined;
  readonly forwarded: SeriesForwarding | undefined;
}

/** Maximum decompressed size of a remote write or OTLP request. Senders such as vmagent retry a larger one indefinitely. */
const writeBytesMax = 33_554_432;
/** Maximum number of objects that an OTLP request may decode into. */
const writeElementsMax = 1_000_000;

export function composeProtocols(context: Context, core: Core): Protocols {
  const { health, ingestion, hosts } = core;
  const { intake, budget, descriptions, samplesMax, keepsNames, haPairs } = ingestion;
  const senders = new Senders();
  const foreign: ProtocolOptions = {
    rules: foreignRules,
    // These protocols do not name the sender's machine, so another address may still be a container on this one.
    judgeOf: (address) =>
      core.time.clockCheck.judgeOf(
        senders.of(address, undefined) === "same machine" ? "same machine" : "unverified",
        address,
      ),
  };
  const activity = {
    remote_write: createProtocolWrites("remote_write", intake, foreign),
    otlp: createProtocolWrites("otlp", intake, foreign),
  };
  const writesBy = (writes: ProtocolWrites) => ({
    intake: writes.intake,
    rejected: writes.rejected,
    draining: health.lifecycle.draining,
    budget,
    samplesMax,
    bodyBytesMax: writeBytesMax,
    describe: descriptions.describe,
    keepsNames,
  });
  const otlpWrites = { ...writesBy(activity.otlp), elementsMax: writeElementsMax };
  const otlpPeers = context.cluster && new WriterPeers(context.cluster.peers, health.lifecycle.draining);
  const otlp = new MetricsExport({
    ...otlpWrites,
    clusterWriters: otlpPeers?.writers,
    settings: () => context.inForce.config.otlp,
    labelChange: () => ingestion.labelChange.settled(),
    collided: (collision) => health.collisions.add(collision),
    sawInstance: (hostId) => hosts.node.watch.sawInstance(hostId),
  });
  const otlpRoute = timed(activity.otlp, createMetricsRoute({ ...otlpWrites, metrics: otlp }));
  const exportByGrpc = timed(activity.otlp, createMetricsService(otlp).export);
  const forwarded = composeForwarding(context, core, activity.remote_write);
  const imports = composeImports(context, core);
  return {
    services: {
      monitor: createMonitorHandlers(context, core, senders),
      imports: imports.service,
      others: (calls) => void calls.service(MetricsService, { export: exportByGrpc }),
      otherLimits: { [MetricsService.typeName]: metricsServiceLimits(otlpWrites), ...imports.serviceLimits },
    },
    routes: {
      "POST /api/v1/write": timed(
        activity.remote_write,
        createRemoteWrite({ ...writesBy(activity.remote_write), haPairs, forwarding: forwarded?.forwarding }),
      ),
      ...haPairs.routes,
      "POST /v1/metrics": otlpRoute,
      "POST /api/v1/otlp/v1/metrics": otlpRoute,
      ...imports.routes,
    },
    activity,
    imported: imports.activity,
    otlpPeers,
    forwarded,
  };
}

function createMonitorHandlers(
  context: Context,
  { time, health, ingestion, hosts }: Core,
  senders: Senders,
): MonitorHandlers {
  const { inForce, identity, cluster } = context;
  const { correctedClock, clockCheck } = time;
  const { intake, budget, metadataWriter, telemetry, samplesMax } = ingestion;
  const judges = {
    "same machine": clockCheck.judgeOf("same machine"),
    elsewhere: clockCheck.judgeOf("elsewhere"),
  };
  return new MonitorHandlers({
    scrapeIntake: intake.forProtocol({ rules: foreignRules }),
    identity,
    intake,
    budget,
    metadataWriter,
    liveness: hosts.liveness,
    ownAgent: context.ownAgent,
    telemetry,
    failedWrites: ingestion.failedWrites,
    clock: correctedClock,
    draining: health.lifecycle.draining,
    samplesMax,
    judgeOf: (address, bootId) => judges[senders.of(address, bootId)],
    get heartbeatIntervalMs() {
      return inForce.config.agents.heartbeatIntervalMs;
    },
    brokerAddresses: cluster && (() => cluster.routing.agentAddresses),
    ring: cluster && (() => cluster.routing.reportRing),
    clusterId: cluster && (() => cluster.state.clusterId),
    registered: (hostId, agentVersion) => hosts.node.watch.registered(hostId, agentVersion),
    agentStopped: (hostId, nowMs) => hosts.node.watch.agentStopped(hostId, nowMs),
    get messageBytesMax() {
      return inForce.config.limits.messageBytesMax;
    },
  });
}
