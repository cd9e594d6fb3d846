import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ServiceImpl } from "@connectrpc/connect";
import type { Clock } from "@mon/base";
import type { ByteBudget, Intake } from "@mon/intake";
import { type AdminService, BrokerState, FindingSeverity, type StoreServerSchema } from "@mon/proto";
import { type BrokerIdentity, durabilityMessage, reasonMessage } from "@mon/rpc";
import { memoryLimitBytes } from "@mon/runtime";
import type { MetricStore, StoreStats } from "@mon/store";
import type { AlertFacts, LimitedHostFacts } from "../health/facts.ts";
import type { Finding } from "../health/finding.ts";
import type { Lifecycle } from "../lifecycle.ts";
import type { AvailabilityShares } from "../observe/availability.ts";
import type { BrokerAvailability } from "../observe/broker-availability.ts";
import type { Telemetry } from "../observe/telemetry.ts";
import { ownIdsRequest } from "./own-ids.ts";

/** The store, as operators see it. It may come to be another one. */
export interface StoreStatus {
  readonly store: MetricStore;
  /** Where it is. */
  readonly location: string;
  /** The servers that it is on; none where it is on this machine. */
  servers(): Promise<MessageInitShape<typeof StoreServerSchema>[]>;
  /** Servers that must have a report before it is acknowledged. */
  readonly copies: number;
  /** What an operator should see to. */
  readonly warnings: readonly string[];
  /** How long data is kept that no rule names. */
  readonly retentionMs: number;
}

/** What the service works with. */
export interface AdminDeps {
  readonly identity: BrokerIdentity;
  /** The cluster that the broker is in; empty when it is alone. */
  readonly clusterId: () => string;
  readonly lifecycle: Lifecycle;
  /** Alerts of the whole cluster that fire, without silenced ones. */
  readonly alerts?: () => Promise<readonly AlertFacts[]>;
  /** Hosts of the whole cluster that are at a series limit. */
  readonly limitedHosts?: () => Promise<readonly LimitedHostFacts[]>;
  readonly stored: StoreStatus;
  readonly intake: Intake;
  /** The collisions that were noticed when samples arrived. */
  readonly collisions?: { readonly count: number };
  readonly budget: ByteBudget;
  /** What bounds its memory, added up. */
  readonly memoryBoundsBytes: number;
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

/** `mon.v1.AdminService`, without backups: port 7480 does not have those, since their streams may take hours. */
export function createAdminService(deps: AdminDeps): Pick<ServiceImpl<typeof AdminService>, "status"> {
  return {
    async status() {
      const { identity, lifecycle, clock, availability } = deps;
      const [alerts, limitedHosts] = await Promise.all([deps.alerts?.(), deps.limitedHosts?.()]);
      const { state, problems, findings, isReady } = await lifecycle.health(alerts, limitedHosts);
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

async function storeStatus({ stored, collisions }: AdminDeps) {
  const { store, location, copies, retentionMs } = stored;
  const stats = await store.stats();
  // The status has to answer when the store does not.
  const own = stats.unavailable === undefined ? await store.hosts(ownIdsRequest).catch(() => []) : [];
  return {
    kind: store.kind,
    durability: durabilityMessage(store.durability),
    hosts: BigInt(Math.max(0, stats.hosts - own.length)),
    series: BigInt(Math.max(0, stats.series - own.reduce((sum, { series }) => sum + series, 0))),
    seriesOverLimit: BigInt(stats.seriesOverLimit),
    bytes: BigInt(stats.bytes),
    retentionMs: BigInt(retentionMs),
    // Writes and reads each notice some of the same conflicts.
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

function processStatus({ telemetry, memoryBoundsBytes }: AdminDeps) {
  const memory = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  return {
    pid: process.pid,
    residentBytes: BigInt(memory.rss),
    heapBytes: BigInt(memory.heapUsed),
    cpuSeconds: (user + system) / 1e6,
    eventLoopDelayP99Ms: telemetry.eventLoopDelayP99Ms,
    memoryLimitBytes: BigInt(memoryLimitBytes()),
    memoryBoundsBytes: BigInt(memoryBoundsBytes),
  };
}
