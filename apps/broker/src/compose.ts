import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { AlertNode } from "@mon/alert-node";
import type { Authority } from "@mon/certificates";
import {
  createClusterService,
  createEnrollService,
  createScalingService,
  createTokenService,
  Enrolment,
  OwnLoad,
  type PeerTls,
} from "@mon/cluster-node";
import type { ClusterNode, Replication, Scaling, SharedWatches } from "@mon/cluster-node/member";
import { type BrokerConfig, isLoopback } from "@mon/config";
import { ConfigNode, type LocalConfig } from "@mon/config-node";
import { HostNode } from "@mon/host-watch";
import type { BrokerProvider } from "@mon/hostmgr/scaling";
import { ByteBudget, type Clock, Collisions, Intake, storedOf } from "@mon/intake";
import { createMetricsRoute, createMetricsService, MetricsExport, metricsServiceLimits } from "@mon/otlp";
import { createRemoteRead, createRemoteWrite } from "@mon/prometheus";
import { MetricsService } from "@mon/proto/otlp";
import { StoreSource } from "@mon/query";
import { type AuditLog, ConcurrencyLimiter, WatchHub } from "@mon/rpc";
import { type Logger, memoryLimitBytes, steadyClock } from "@mon/runtime";
import {
  AccessControl,
  addCollisionMetrics,
  addProtocolMetrics,
  BrokerAvailability,
  CallerPorts,
  ClockCheck,
  ClockWatch,
  certificateFactsOf,
  clusterFactsOf,
  collisionFactsOf,
  createAdminService,
  createHostLookup,
  createMetrics,
  createQueryService,
  httpRoutes,
  Lifecycle,
  Liveness,
  MetadataWriter,
  MetricDescriptions,
  MonitorHandlers,
  type Page,
  ProtocolActivity,
  type QueryDeps,
  Readiness,
  RefusedNames,
  ReportAges,
  Senders,
  Telemetry,
  type TlsFiles,
} from "@mon/server";
import {
  createPromqlService,
  openSeries,
  prometheusRoutes,
  ResultCache,
  readAccess,
} from "@mon/server/prometheus-api";
import type { Fragment } from "@mon/store";
import { type CreatedStore, type Migrations, StoreNode } from "@mon/store-node";
import { batcherOptions, budgetsOf, intakeOptions, intakeRules } from "./intake-options.ts";
import { fitToMemory, memoryBoundsBytes } from "./memory.ts";
import { version } from "./version.ts";

/** What a broker is made of; `main.ts` makes these. */
export interface BrokerDeps {
  /** As it is at the start. */
  readonly config: BrokerConfig;
  readonly local: LocalConfig;
  readonly setLogLevel: (level: BrokerConfig["log"]["level"]) => void;
  readonly created: CreatedStore;
  /** Moves of the store to another one; undefined for a broker in a cluster. */
  readonly migrations: Migrations | undefined;
  readonly page: Page;
  /** The certificate of the ports for callers; its content may change. */
  readonly tls: TlsFiles | undefined;
  /** The certificate that other brokers see; as above. */
  readonly peerTls: PeerTls | undefined;
  /** Signs the certificates of brokers that show a join token; undefined where this broker signs none. */
  readonly authority: Authority | undefined;
  readonly audit: AuditLog;
  /** Undefined for a broker that is alone. */
  readonly cluster: ClusterNode | undefined;
  /** The code that only members run; undefined for a broker that is alone. */
  readonly member: typeof import("@mon/cluster-node/member") | undefined;
  /** Adds and removes brokers of the cluster; undefined when nothing does. */
  readonly scalingProvider: BrokerProvider | undefined;
  readonly hostNames: readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The parts of a broker that start, stop or change while it runs. */
export interface BrokerParts {
  /** Some of the configuration can change while the broker runs. */
  readonly inForce: { config: BrokerConfig };
  readonly configuration: ConfigNode;
  readonly lifecycle: Lifecycle;
  readonly readiness: Readiness;
  readonly availability: BrokerAvailability;
  readonly telemetry: Telemetry;
  readonly clockWatch: ClockWatch;
  readonly store: StoreNode;
  readonly intake: Intake;
  readonly metadataWriter: MetadataWriter;
  readonly descriptions: MetricDescriptions;
  readonly hosts: HostNode;
  readonly alerts: AlertNode;
  readonly queries: QueryDeps;
  readonly ports: CallerPorts;
  /** The names of ports that are open, for metrics. */
  readonly portNames: Map<number, string>;
  readonly enrolment: Enrolment;
  readonly load: OwnLoad;
  /** Bytes of reports that other brokers sent: apart from those of agents, so that no two brokers wait for each other. */
  readonly peerBudget: ByteBudget;
  /** Copies of reports on other brokers; undefined where the broker is alone, or all share a store. */
  readonly replication: Replication | undefined;
  /** Undefined where the broker is alone, or each has a store of its own. */
  readonly sharedWatches: SharedWatches | undefined;
  /** Undefined for a broker that is alone. */
  readonly scaling: Scaling | undefined;
}

/** Of a request of another protocol, after decompression: senders such as vmagent repeat what is refused as too large for ever. */
const writeBytesMax = 33_554_432;
/** Objects that it may become. */
const writeElementsMax = 1_000_000;

/** Makes the parts of a broker and connects them. Nothing runs yet. */
export function composeBroker(deps: BrokerDeps): BrokerParts {
  const { config, created, migrations, cluster, member, page, tls, peerTls, audit, clock, logger } = deps;
  const { nodeId, limits } = config;
  const identity = { brokerId: nodeId, version };
  const inForce = { config };
  const store = migrations?.store ?? created.store;
  const monotonicNow = (): number => performance.now();

  // Time: ages are counted from the clock that the others, or the time since the last start, confirm.
  const clockCheck = new ClockCheck({
    now: () => clock.now(),
    monotonicNow,
    aheadMs: () => inForce.config.intake.aheadMs,
    retentionMs: () => inForce.config.store.retentionMs,
  });
  const knownClock: Clock = {
    // Clocks are compared by halves of a millisecond, and times are whole.
    now: () =>
      cluster?.skewMs === undefined ? clockCheck.ageClockMs : Math.round(clock.now() - cluster.skewMs),
    monotonicNow,
    setTimeout: (callback, delayMs) => clock.setTimeout(callback, delayMs),
  };
  const knownNow = (): number => knownClock.now();
  const clockProblem = (): string | undefined =>
    cluster === undefined ? storeNode.redis?.clockProblem : cluster.clockProblem;

  // State: whether the broker takes reports, and what an operator should know of.
  const refusal = (): string | undefined => (cluster === undefined ? clockProblem() : cluster.refusal);
  const accessProblem = (): string | undefined =>
    cluster?.knowsTokens === false ? "this broker does not know yet who may call it" : undefined;
  const certificates = () => certificateFactsOf({ callers: tls, peers: peerTls });
  const refusedNames = new RefusedNames(monotonicNow);
  const collisions = new Collisions(monotonicNow);
  const lifecycle = new Lifecycle(
    store,
    () => ({
      refusal: accessProblem() ?? refusal() ?? replication?.problem,
      clock: { offset: clockProblem(), doubt: clockCheck.problem },
      hostListProblems: hosts.watch.listProblems,
      silence: hosts.watch.silence,
      ruleProblems: alerts.problems,
      deliveryProblems: alerts.deliveryProblems,
      refusedNames: refusedNames.facts,
      collisions: collisionFactsOf(collisions),
      config: configuration.facts,
      pendingRetentions: storeNode.pendingRetentions,
      certificates: certificates(),
      cluster: cluster && clusterFactsOf(cluster, replication, knownNow()),
      nowMs: clock.now(),
    }),
    () => cluster?.waitsFor,
  );
  const { draining } = lifecycle;
  const readiness = new Readiness(lifecycle);
  const availability = new BrokerAvailability({
    fileOf: (name) => fileOf(config, name),
    isReady: () => readiness.isReady,
    cluster,
    now: knownNow,
    monotonicNow,
    logger,
  });

  // Reports: from the intake to the store, or to the brokers whose they are.
  const budget = new ByteBudget(budgetsOf(config).agents);
  const peerBudget = new ByteBudget(budgetsOf(config).peers);
  const watchHub = new WatchHub();
  const ages = new ReportAges();
  const stored = (fragments: readonly Fragment[]): void => {
    watchHub.show(fragments);
    ages.record(fragments, clock.now());
    collisions.inspect(fragments);
  };
  const forgetRepeats = (): void => intake.forgetRepeats();
  const replication =
    cluster &&
    member &&
    created.ownStore &&
    new member.Replication({
      cluster,
      store: created.ownStore,
      watchHub,
      stored,
      budget: peerBudget,
      knownNow,
      draining,
      logger,
      retentionMs: () => storeNode.copyRetentionMs,
      copyBytesPerSecondMax: config.cluster.copyBytesPerSecondMax,
      epochChanged: forgetRepeats,
    });
  const router =
    cluster &&
    member &&
    new member.Router({
      cluster,
      store: {
        write: async (fragments) => {
          const fates = await store.write(fragments);
          stored(storedOf(fragments, fates));
          return fates;
        },
      },
      ringChanged: forgetRepeats,
    });
  const followRetention = (): void => intake.configure(intakeRules(inForce.config, storeNode.retention));
  const storeNode: StoreNode = new StoreNode({
    config,
    identity,
    created,
    migrations,
    clock: knownClock,
    clockProblem,
    clockCheck,
    draining,
    logger,
    restoreTarget: replication && member && new member.OwnersTarget(replication),
    writeTo: (other) => intake.writeTo(other),
    take: (fragments) => intake.take(fragments),
    isRefusing: () => refusal() !== undefined,
    isConfigSettled: () => configuration.isSettled,
    share: router,
    contentChanged: forgetRepeats,
    switched: () => {
      forgetRepeats();
      followRetention();
    },
    retentionChanged: followRetention,
    cluster,
  });
  const source = replication ?? new StoreSource(store);
  const intake: Intake = new Intake(
    {
      store: created.store,
      queue: storeNode.queue,
      routes: replication ?? router,
      refusal,
      clock,
      stored,
      judge: clockCheck.judgeOf(undefined),
      received: (fragments) => {
        hosts.watch.received(fragments);
        // Other members may store these, and the sender's operator may ask this one.
        if (cluster !== undefined) collisions.inspect(fragments);
      },
      collisions,
      hostExists: createHostLookup(source, (hostId) => hosts.watch.find(hostId)),
    },
    intakeOptions(config, storeNode.retention),
  );
  const telemetry = new Telemetry(steadyClock, intake.counters);
  const metadataWriter = new MetadataWriter({ store: replication ?? store, logger });
  const descriptions = new MetricDescriptions({
    brokerId: nodeId,
    cluster,
    file: fileOf(config, "metric-metadata.json"),
    storedName: (name, kind) => intake.storedName(name, kind),
    retentionMs: () => inForce.config.store.retentionMs,
    now: () => Math.round(knownNow()),
    logger,
  });

  // Hosts.
  const liveness = new Liveness((hostId, nowMs) => hosts.watch.heartbeat(hostId, nowMs));
  const hosts = new HostNode({
    config,
    version,
    cluster,
    store,
    source,
    liveness,
    clock: knownClock,
    draining,
    logger,
    file: fileOf(config, "hosts.jsonl"),
    intake: () => intake,
  });

  // The cluster, as operators and other brokers see it.
  const sharedWatches =
    cluster && member && created.redis && new member.SharedWatches({ cluster, watchHub, draining });
  const enrolment = new Enrolment({ cluster, authority: deps.authority, audit, now: () => clock.now() });
  const scaling =
    cluster && member && new member.Scaling({ config, cluster, provider: deps.scalingProvider, logger });

  // Calls.
  const access = new AccessControl({
    cluster,
    audit,
    now: () => clock.now(),
    adminToken: config.access.adminToken,
    isGuarded: isGuarded(config),
  });
  const senders = new Senders();
  const judges = {
    "same machine": clockCheck.judgeOf("same machine"),
    elsewhere: clockCheck.judgeOf("elsewhere"),
  };
  const samplesMax = (): number => inForce.config.limits.samplesPerMessageMax;
  // Other protocols: NaN and the infinities have a meaning, and names and repeats are accepted as in Prometheus 3.
  const foreign = intake.forProtocol({ nan: "keep", infinite: "keep", utf8Names: true, exactRepeats: true });
  const monitor = new MonitorHandlers({
    scrapeProtocol: foreign,
    identity,
    intake,
    budget,
    metadataWriter,
    liveness,
    telemetry,
    clock: knownClock,
    draining,
    samplesMax,
    judgeOf: (address, bootId) => judges[senders.of(address, bootId)],
    get heartbeatIntervalMs() {
      return inForce.config.agents.heartbeatIntervalMs;
    },
    brokerAddresses: cluster && (() => cluster.agentAddresses),
    ring: cluster && (() => cluster.reportRing),
    clusterId: cluster && (() => cluster.state.clusterId),
    registered: (hostId, agentVersion) => hosts.watch.registered(hostId, agentVersion),
    get messageBytesMax() {
      return inForce.config.limits.messageBytesMax;
    },
  });
  const results = new ResultCache(config.query.cacheBytesMax);
  const queries = {
    source,
    liveness,
    watch: hosts.watch,
    clock: knownClock,
    clockProblem,
    draining,
    version,
    results,
    watchHub: replication?.watches ?? sharedWatches?.union ?? watchHub,
    limiter: new ConcurrencyLimiter(config.query.concurrencyMax, "queries"),
    descriptions,
    samplesMax: config.query.samplesMax,
    timeoutMs: config.query.timeoutMs,
  };
  const admin = createAdminService({
    identity,
    lifecycle,
    availability,
    stored: storeNode,
    intake,
    budget,
    telemetry,
    clock,
    collisions,
    alerts: () => alerts.firing(),
    clusterId: () => cluster?.state.clusterId ?? "",
    memoryBoundsBytes: memoryBoundsBytes(config, budget.max + peerBudget.max),
  });

  const protocols = { remote_write: new ProtocolActivity(), otlp: new ProtocolActivity() };
  const keepsNames = (): boolean => inForce.config.intake.keepNames === true;
  const writesBy = ({ counters, rejected }: ProtocolActivity) => ({
    rejected,
    draining,
    budget,
    samplesMax,
    bodyBytesMax: writeBytesMax,
    describe: descriptions.describe,
    keepsNames,
    submit: (
      reports: Parameters<typeof foreign.submit>[0],
      mayReportFor: ((hostId: string) => boolean) | undefined,
    ) => foreign.submit(reports, mayReportFor, counters),
  });
  const otlpWrites = { ...writesBy(protocols.otlp), elementsMax: writeElementsMax };
  const otlp = new MetricsExport({
    ...otlpWrites,
    settings: () => inForce.config.otlp ?? {},
    collided: (collision) => collisions.add(collision),
    sawInstance: (hostId) => hosts.watch.sawInstance(hostId),
  });

  const portNames = new Map<number, string>();
  const metrics = createMetrics({
    intake,
    budget,
    store,
    watchHub,
    telemetry,
    lifecycle,
    certificates,
    ports: portNames,
    dataDir: config.dataDir,
    now: () => clock.now(),
  });
  addProtocolMetrics(metrics, intake.counters, protocols);
  addCollisionMetrics(metrics, collisions);
  ages.addTo(metrics);
  refusedNames.addTo(metrics);
  availability.addTo(metrics);
  storeNode.addMetrics(metrics);
  hosts.addMetrics(metrics);
  results.addMetrics(metrics);
  if (cluster !== undefined && router !== undefined)
    member?.addClusterMetrics(metrics, cluster, router, replication);

  const alerts = new AlertNode({
    config,
    cluster,
    metrics,
    clock: knownClock,
    draining,
    logger,
    file: fileOf(config, "alerts.json"),
    // Every start writes this file, and this one has not done so yet.
    isRestart: existsSync(fileOf(config, "clock.json") ?? ""),
    keepsNames,
    series: () => openSeries(source),
    hostStates: () => hosts.watch.upByKey(),
    mutedHosts: () => hosts.watch.mutedKeys(),
    senders: () => liveness.senders(clock.now()),
    submit: intake.forProtocol(foreign.rules, false).submit,
  });

  // Live keys: calls that are under way end as they began. Parts that can refuse a value come first.
  const configure = (changed: BrokerConfig): void => {
    const configureStore = storeNode.prepare(changed);
    for (const part of [hosts, alerts, scaling, cluster]) part?.configure(changed);
    if (`${changed.listen.hostNames}` !== `${inForce.config.listen.hostNames}`) refusedNames.clear();
    inForce.config = changed;
    configureStore();
    intake.configure(intakeRules(changed, storeNode.retention));
    intake.configureBatching(batcherOptions(changed));
    budget.resize(budgetsOf(changed).agents);
    peerBudget.resize(budgetsOf(changed).peers);
    replication?.setCopyRate(changed.cluster.copyBytesPerSecondMax);
    ports.setLimits(changed.limits);
    ports.setHostNames(changed.listen.hostNames);
    queries.limiter.max = changed.query.concurrencyMax;
    queries.samplesMax = changed.query.samplesMax;
    queries.timeoutMs = changed.query.timeoutMs;
    results.resize(changed.query.cacheBytesMax);
    deps.setLogLevel(changed.log.level);
  };
  const configuration = new ConfigNode({
    local: deps.local,
    cluster,
    now: knownNow,
    logger,
    configure: (loaded) => configure(fitToMemory(loaded, memoryLimitBytes())),
    previewRetention: (changed) => storeNode.previewRetention(changed),
  });
  configuration.addMetrics(metrics);
  const lifetimes = (): BrokerConfig["access"] => inForce.config.access;

  const ports = new CallerPorts({
    services: {
      monitor,
      query: telemetry.queries.measured(createQueryService(queries)),
      promql: telemetry.queries.measuredPromql(createPromqlService(queries)),
      metadata: descriptions.service,
      hosts: hosts.service,
      scaling: createScalingService({ config, cluster, scaling }),
      alerts: alerts.service,
      admin: {
        ...admin,
        ...storeNode.migrationService,
        ...storeNode.retentionService,
        ...createClusterService(cluster),
        ...createTokenService({
          cluster,
          enrolment,
          lifetimes,
          isOpen: () => access.isOpen,
          now: () => clock.now(),
        }),
        ...configuration.service,
      },
      adminByGrpc: storeNode.streamingService,
      enroll: createEnrollService(enrolment),
      others: (calls) => void calls.service(MetricsService, createMetricsService(otlp)),
      otherLimits: { [MetricsService.typeName]: metricsServiceLimits(otlpWrites) },
    },
    routes: {
      ...httpRoutes({ lifecycle, metrics }),
      ...telemetry.queries.measuredRoutes(prometheusRoutes(queries)),
      "POST /api/v1/write": createRemoteWrite(writesBy(protocols.remote_write)),
      "POST /api/v1/read": createRemoteRead(Object.assign(readAccess(queries), { budget })),
      "POST /v1/metrics": createMetricsRoute({ ...otlpWrites, metrics: otlp }),
      ...hosts.routes,
      ...alerts.routes,
    },
    hostNames: [...deps.hostNames, config.cluster.advertisedHost ?? []].flat(),
    refusedName: (header, value, path) => {
      refusedNames.add(header, value);
      if (path === "/api/v1/write") protocols.remote_write.rejected("name_refused", 1);
      if (path === "/v1/metrics") protocols.otlp.rejected("name_refused", 1);
    },
    page,
    access,
    limits,
    samplesMax,
    lifecycle,
    tls,
    telemetry,
    logger,
  });
  ports.setHostNames(config.listen.hostNames);
  return {
    inForce,
    lifecycle,
    readiness,
    availability,
    telemetry,
    store: storeNode,
    intake,
    metadataWriter,
    descriptions,
    clockWatch: new ClockWatch({ check: clockCheck, file: fileOf(config, "clock.json"), logger }),
    configuration,
    hosts,
    alerts,
    queries,
    ports,
    portNames,
    enrolment,
    peerBudget,
    replication,
    sharedWatches,
    scaling,
    load: new OwnLoad({ ackLatency: telemetry.ackLatency, connections: () => ports.connections }),
  };
}

/** Whether callers have to show something even while there are no tokens. */
function isGuarded({ listen, insecure, tls, access }: BrokerConfig): boolean {
  const isExposed = !isLoopback(listen.address) && !insecure;
  return isExposed || tls.clientCaFile !== undefined || access.adminToken !== undefined;
}

/** The directory of the broker's own files; undefined with a store in memory, which has none. */
function fileOf({ dataDir, store }: BrokerConfig, name: string): string | undefined {
  return store.kind === "memory" ? undefined : join(resolve(dataDir), name);
}
