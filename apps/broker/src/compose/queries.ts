import type { SharedWatches } from "@mon/cluster-node/member";
import type { BrokerConfig } from "@mon/config";
import { unlimitedSamples } from "@mon/config";
import { createCountSamples, createRemoteRead } from "@mon/prometheus";
import { PartNode, QueryRunner, ResultCache } from "@mon/query-node";
import { ConcurrencyLimiter, type Routes } from "@mon/rpc";
import {
  type CallerServices,
  createQueryService,
  QueryActivityNode,
  type QueryDeps,
  QueryLog,
} from "@mon/server";
import {
  createChangeService,
  createExportService,
  createPromqlService,
  type ExportDeps,
  exportRoutes,
  prometheusRoutes,
  readAccess,
  UsageNode,
} from "@mon/server/prometheus-api";
import { queryMemoryBoundsBytes } from "../memory.ts";
import { memoryUse } from "../memory-pressure.ts";
import { queryWorkersMax, startQueryWorker } from "../query-workers.ts";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";

/** The read APIs: mon's own queries, PromQL, and Prometheus remote read. They share one concurrency limit. */
export interface Queries {
  readonly deps: Required<QueryDeps> & ExportDeps & Pick<Core["ingestion"], "descriptions">;
  readonly results: ResultCache;
  readonly usage: UsageNode;
  readonly activity: QueryActivityNode;
  /** Divides queries among the members. It is undefined for a standalone broker. */
  readonly parts: PartNode | undefined;
  /** Gathers the reports that other members store, for watches. It is undefined unless the members share a store. */
  readonly sharedWatches: SharedWatches | undefined;
  readonly services: Pick<
    CallerServices,
    "query" | "promql" | "metadata" | "export" | "usage" | "changes" | "queryActivity"
  >;
  readonly routes: Routes;
  /** Returns the most memory that queries and their workers may hold with the current settings. */
  readonly memoryBoundsBytes: () => number;
  /** The RPC that counts stored samples, which `monctl import` uses to verify an import. */
  readonly countSamples: ReturnType<typeof createCountSamples>;
  configure(config: BrokerConfig): void;
}

/** Maximum number of concurrent exports. Each one holds tens of megabytes. */
const exportsMax = 4;

/** Returns the limit of the reads whose memory is not counted, and of the sample that "What changed?" examines. */
function unmeteredSamplesMax({ samplesMax }: BrokerConfig["query"]): number {
  return samplesMax === unlimitedSamples ? 50_000_000 : samplesMax;
}

export function composeQueries(
  context: Context,
  { time, health, storage, ingestion, hosts }: Core,
  gapWarnings: Required<QueryDeps>["gapWarnings"],
): Queries {
  const { config, identity, created, store, cluster, member } = context;
  const { draining } = health.lifecycle;
  const { source, replication, watchHub } = storage;
  const { descriptions, telemetry, budget } = ingestion;
  const sharedWatches =
    cluster &&
    member &&
    created.redis &&
    new member.SharedWatches({ cluster: cluster.peers, watchHub, draining });
  const results = new ResultCache(config.query.cacheBytesMax);
  const limiter = new ConcurrencyLimiter(config.query.concurrencyMax, "queries");
  const limits = { ...config.query };
  const workers = {
    startWorker: startQueryWorker,
    sizeMax: () => queryWorkersMax(limits),
    clock: context.clock,
    onFailure: (err: Error) => context.logger.error({ err }, "a query worker has failed"),
  };
  const log = new QueryLog(identity.brokerId, time.correctedClock.now);
  const deps = {
    source,
    liveness: hosts.liveness,
    watch: hosts.node.watch,
    clock: time.correctedClock,
    clockProblem: time.clockProblem,
    draining,
    version: identity.version,
    results,
    watchHub: replication?.watches ?? sharedWatches?.union ?? watchHub,
    limiter,
    runner: new QueryRunner({
      limiter,
      draining,
      limits,
      workers,
      heapUse: memoryUse,
      onEnd: (query) => log.record(query),
    }),
    exportLimiter: new ConcurrencyLimiter(exportsMax, "exports"),
    longestRetentionMs: () => storage.storeNode.retention.longestMs,
    descriptions,
    gapWarnings,
    replicaLagMsMax: () =>
      storage.storeNode.redis === undefined ? 0 : context.inForce.config.store.redis.replicaLagMs,
    samplesMax: unmeteredSamplesMax(config.query),
    timeoutMs: config.query.timeoutMs,
  };
  const { monotonicNow } = time.correctedClock;
  const usage = new UsageNode({
    queries: deps,
    store,
    retention: () => storage.storeNode.retention,
    cluster: cluster?.peers,
    log: ingestion.intake.limited,
    monotonicNow,
  });
  const activity = new QueryActivityNode({ runner: deps.runner, log, cluster: cluster?.peers });
  const onDiscard = (err: unknown): void => context.logger.debug({ err }, "discarded the parts of a query");
  const parts = cluster && new PartNode({ runner: deps.runner, source, cluster: cluster.peers, onDiscard });
  deps.runner.brokers = parts;

  return {
    deps,
    memoryBoundsBytes: () => queryMemoryBoundsBytes({ ...config, query: limits }, workers.sizeMax()),
    parts,
    activity,
    usage,
    results,
    sharedWatches,
    services: {
      query: telemetry.queries.measured(createQueryService(deps)),
      promql: telemetry.queries.measuredPromql(createPromqlService(deps)),
      metadata: descriptions.service,
      usage: usage.service,
      queryActivity: activity.service,
      changes: telemetry.queries.measuredChanges(createChangeService(deps)),
      export: createExportService(deps),
    },
    routes: {
      ...telemetry.queries.measuredRoutes(prometheusRoutes(deps)),
      ...exportRoutes(deps),
      "POST /api/v1/read": createRemoteRead(
        Object.assign(readAccess(deps), { budget, haPairs: ingestion.haPairs }),
      ),
    },
    countSamples: createCountSamples(Object.assign(readAccess(deps), { haPairs: ingestion.haPairs })),
    configure({ query }) {
      deps.limiter.max = query.concurrencyMax;
      deps.samplesMax = unmeteredSamplesMax(query);
      Object.assign(limits, query);
      deps.timeoutMs = query.timeoutMs;
      results.resize(query.cacheBytesMax);
    },
  };
}
