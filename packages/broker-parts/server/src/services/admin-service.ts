import { getHeapStatistics } from "node:v8";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ServiceImpl } from "@connectrpc/connect";
import type { Clock } from "@mon/base/internal";
import type { HaFacts } from "@mon/cluster";
import type { ByteBudget, Intake, RejectionEntry } from "@mon/intake";
import {
  type AdminService,
  type BackupStatusSchema,
  BrokerState,
  FindingSeverity,
  type StoreServerSchema,
  type StoreStatusSchema,
} from "@mon/proto";
import { type BrokerIdentity, durabilityMessage, reasonMessage } from "@mon/rpc";
import { memoryLimitBytes, residentMemoryBytes } from "@mon/runtime";
import type { StoreStats } from "@mon/store";
import type { CompleteStore, StatsReporter } from "@mon/store/internal";
import { unlistedHostsRequest } from "@mon/store/internal";
import type { AlertFacts, LimitedHostFacts, MemoryFacts } from "../health/facts.ts";
import type { Finding } from "../health/finding.ts";
import type { Lifecycle } from "../lifecycle.ts";
import type { AvailabilityShares } from "../observe/availability.ts";
import type { BrokerAvailability } from "../observe/broker-availability.ts";
import type { Telemetry } from "../observe/telemetry.ts";

/** The store as the status shows it. The store may be replaced while the broker runs. */
export interface StoreStatus {
  readonly store: CompleteStore;
  /** Replaces the statistics of the store, to add the recorded losses. */
  readonly stats?: StatsReporter["stats"];
  /** The store's location. */
  readonly location: string;
  /** Lists the store's servers; empty for an embedded store. */
  servers(): Promise<MessageInitShape<typeof StoreServerSchema>[]>;
  /** Servers that must have a report before it is acknowledged. */
  readonly copies: number;
  /** Problems that an operator should fix. */
  readonly warnings: readonly string[];
  /** The default retention, for data that no retention rule matches. */
  readonly retentionMs: number;
}

/** Dependencies of {@link createAdminService}. */
export interface AdminDeps {
  readonly identity: BrokerIdentity;
  /** Returns the id of the broker's cluster, or "" for a standalone broker. */
  readonly clusterId: () => string;
  readonly lifecycle: Lifecycle;
  /** Alerts of the whole cluster that fire, without silenced ones. */
  readonly alerts?: () => Promise<readonly AlertFacts[]>;
  /** Hosts of the whole cluster that are at a series limit. */
  readonly limitedHosts?: () => Promise<readonly LimitedHostFacts[]>;
  /** The summaries of the rejection logs of all brokers. */
  readonly rejections?: () => Promise<readonly RejectionEntry[]>;
  /** The problems of all agents that scrape. */
  readonly scrapeProblems?: () => Promise<readonly string[]>;
  readonly ha?: () => Promise<HaFacts>;
  /** The memory of the store's servers, if it is limited. */
  readonly memory?: () => Promise<MemoryFacts | undefined>;
  /** Asks all brokers about their scheduled backups, which also updates the findings about them. */
  readonly backups?: () => Promise<MessageInitShape<typeof BackupStatusSchema>>;
  readonly stored: StoreStatus;
  readonly intake: Intake;
  /** The collisions that were noticed when samples arrived. */
  readonly collisions?: { readonly count: number };
  readonly budget: ByteBudget;
  /** The sum of the broker's memory limits, in bytes. */
  readonly memoryBoundsBytes: number;
  /** Returns the sum of the limits of queries and their workers, which is not part of `memoryBoundsBytes`. */
  readonly queryMemoryBoundsBytes?: () => number;
  readonly telemetry: Telemetry;
  readonly availability: BrokerAvailability;
  readonly clock: Clock;
}

const states = {
  starting: BrokerState.STARTING,
  serving: BrokerState.SERVING,
  degraded: BrokerState.DEGRADED,
  draining: BrokerState.DRAINING,
} as const;

const severities = {
  notice: FindingSeverity.NOTICE,
  warning: FindingSeverity.WARNING,
  critical: FindingSeverity.CRITICAL,
} as const;

/**
 * Creates `mon.v1.AdminService.Status`. Backups are served separately and not on the HTTP port, since their streams may take
 * hours.
 */
export function createAdminService(deps: AdminDeps): Pick<ServiceImpl<typeof AdminService>, "status"> {
  return {
    async status() {
      const { identity, lifecycle, clock, availability } = deps;
      const [backups, ...facts] = await Promise.all([
        deps.backups?.(),
        deps.alerts?.(),
        deps.limitedHosts?.(),
        deps.rejections?.(),
        deps.scrapeProblems?.(),
        deps.ha?.(),
        deps.memory?.(),
      ]);
      const { state, problems, findings, isReady } = await lifecycle.health(...facts);
      return {
        brokerId: identity.brokerId,
        version: identity.version,
        state: states[state],
        problems: [...problems],
        timeMs: BigInt(clock.now()),
        uptimeMs: BigInt(Math.round(process.uptime() * 1_000)),
        intake: intakeStatus(deps),
        store: await storeStatus(deps),
        process: processStatus(deps),
        clusterId: deps.clusterId(),
        findings: findings.map(findingMessage),
        refusesReports: !isReady,
        availability: availabilityMessage(availability.own.shares()),
        clusterAvailability: availabilityMessage(availability.cluster?.shares()),
        backups,
      };
    },
  };
}

function findingMessage({ severity, brokerIds, ...texts }: Finding) {
  return { ...texts, severity: severities[severity], brokerIds: [...brokerIds] };
}

function availabilityMessage(shares: AvailabilityShares | undefined) {
  if (shares === undefined) return undefined;
  return {
    hourPercent: shares["1h"] * 100,
    dayPercent: shares["1d"] * 100,
    monthPercent: shares["30d"] * 100,
  };
}

function intakeStatus({ intake, budget, telemetry }: AdminDeps) {
  const { counters } = intake;
  const { count, p50Ms, p99Ms, maxMs } = telemetry.ackLatency.summary();
  return {
    batches: BigInt(counters.batches),
    reports: BigInt(counters.reports),
    samples: BigInt(counters.samples),
    reportsRepeated: BigInt(counters.reportsRepeated),
    reportsRefused: BigInt(counters.reportsRefused),
    rejections: [...counters.rejections].map(([reason, times]) => ({
      reason: reasonMessage(reason),
      count: BigInt(times),
    })),
    bytesInFlight: BigInt(budget.used),
    bytesInFlightMax: BigInt(budget.max),
    streams: telemetry.streams,
    ackLatency: { count: BigInt(count), p50Ms, p99Ms, maxMs },
    reportsPerSecond: telemetry.reportRate.perSecond,
    samplesPerSecond: telemetry.sampleRate.perSecond,
    timestampsConverted: BigInt(counters.timestampsConverted),
  };
}

export async function storeStatus({
  stored,
  collisions,
}: Pick<AdminDeps, "stored" | "collisions">): Promise<MessageInitShape<typeof StoreStatusSchema>> {
  const { store, location, copies, retentionMs } = stored;
  const stats = await (stored.stats?.() ?? store.stats());
  // The status must be available even if the store is not, or its hosts are still being migrated.
  const canListHosts = stats.unavailable === undefined && stats.migration === undefined;
  const own = canListHosts ? await store.hosts(unlistedHostsRequest).catch(() => []) : [];
  return {
    kind: store.kind,
    durability: durabilityMessage(store.durability),
    hosts: BigInt(Math.max(0, stats.hosts - own.length)),
    series: BigInt(Math.max(0, stats.series - own.reduce((sum, { series }) => sum + series, 0))),
    seriesOverLimit: BigInt(stats.seriesOverLimit),
    bytes: BigInt(stats.bytes),
    retentionMs: BigInt(retentionMs),
    // Writes and reads detect some of the same conflicts, so the larger count is used rather than the sum.
    conflicts: BigInt(Math.max(stats.conflicts, collisions?.count ?? 0)),
    damage: [...stats.damage],
    location,
    warnings: [...(stats.warnings ?? []), ...stored.warnings],
    servers: await stored.servers(),
    copies,
    ...(stats.segments && { segments: segmentStatus(stats.segments) }),
  };
}

function segmentStatus(segments: NonNullable<StoreStats["segments"]>) {
  const { directoryFormat, count, backlog, isConverting, chunkBytes, convertedBytes } = segments;
  return {
    directoryFormat,
    count,
    mergeBacklog: backlog,
    isConverting,
    chunkBytes: BigInt(chunkBytes),
    convertedBytes: BigInt(convertedBytes),
  };
}

function processStatus({ telemetry, memoryBoundsBytes, queryMemoryBoundsBytes }: AdminDeps) {
  const { user, system } = process.cpuUsage();
  return {
    pid: process.pid,
    residentBytes: BigInt(residentMemoryBytes()),
    heapBytes: BigInt(getHeapStatistics().used_heap_size),
    cpuSeconds: (user + system) / 1e6,
    eventLoopDelayP99Ms: telemetry.eventLoopDelayP99Ms,
    memoryLimitBytes: BigInt(memoryLimitBytes()),
    memoryBoundsBytes: BigInt(memoryBoundsBytes),
    queryMemoryBoundsBytes: BigInt(queryMemoryBoundsBytes?.() ?? 0),
  };
}
