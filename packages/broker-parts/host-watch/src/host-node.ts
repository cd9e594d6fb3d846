import { isDeepStrictEqual } from "node:util";
import type { ServiceImpl } from "@connectrpc/connect";
import type { Clock } from "@mon/base/internal";
import type { BrokerConfig } from "@mon/config";
import { createScanDialer } from "@mon/hostmgr-node";
import type { Intake } from "@mon/intake";
import type { HostService } from "@mon/proto";
import type { QuerySource } from "@mon/query";
import type { Routes } from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { HostLister } from "@mon/store/internal";
import type { Registry } from "prom-client";
import { AgentVerifier } from "./agent-verifier.ts";
import { AllowedAddresses } from "./allowed-addresses.ts";
import { Discovery } from "./discovery.ts";
import { createFleetService, type FleetHandlers, type FleetSources } from "./fleet/fleet-service.ts";
import { HostBackup } from "./host-backup.ts";
import type { HostCluster } from "./host-cluster.ts";
import { HostHistoryReader } from "./host-history-reader.ts";
import { HostHistoryWriter } from "./host-history-writer.ts";
import { addHostMetrics } from "./host-metrics.ts";
import { createHostService } from "./host-service.ts";
import { type HostLog, HostWatch, type HostWatchDeps } from "./host-watch.ts";
import { hostRoutes } from "./rest/host-routes.ts";
import { assertScanRanges } from "./scan-ranges.ts";
import { watchedHostsMax } from "./watched-hosts-max.ts";

/** Dependencies of {@link HostNode}. */
export interface HostNodeDeps extends Pick<HostWatchDeps, "isUnscraped"> {
  readonly config: Pick<BrokerConfig, "nodeId" | "hosts" | "agents" | "limits">;
  /** The broker's version, as semver. */
  readonly version: string;
  /** Undefined for a standalone broker. */
  readonly cluster: HostCluster | undefined;
  /** The records of hosts. */
  readonly log: HostLog;
  /** Where the broker keeps the report intervals of hosts; undefined to keep them in memory. */
  readonly rhythmFile: string | undefined;
  readonly store: HostLister;
  /** The intake, which stores the hosts' history and provides the log of recent rejections. */
  readonly intake: () => Pick<Intake, "native" | "rejected">;
  readonly source: QuerySource;
  /** The time of a host's last heartbeat to this broker; 0 without any. */
  readonly liveness: { lastHeartbeatMs(hostId: string): number };
  /** Whether the broker accepts reports. */
  readonly isReady: () => boolean;
  readonly clock: Clock;
  /** Aborted when the broker begins to stop. */
  readonly draining: AbortSignal;
  readonly logger: Logger;
}

/** The host subsystem of a broker. It discovers and watches hosts, stores their history, and serves the APIs for them. */
export class HostNode {
  readonly watch: HostWatch;
  readonly discovery: Discovery;
  readonly service: ServiceImpl<typeof HostService>;
  readonly routes: Routes;
  readonly backup: HostBackup;
  readonly #deps: HostNodeDeps;
  readonly #history: HostHistoryWriter;
  #config: Pick<BrokerConfig, "hosts" | "agents">;

  /** @throws {RangeError} for an invalid range */
  constructor(deps: HostNodeDeps) {
    const { config, version, cluster, store, source, liveness, clock, draining, logger } = deps;
    const { nodeId } = config;
    this.#deps = deps;
    this.#config = config;
    const addresses = new AllowedAddresses(config.hosts.ranges, config.hosts.scriptFolders);
    const agents = new AgentVerifier({
      addresses,
      dialer: createScanDialer(),
      clusterId: () => cluster?.state.clusterId ?? "",
    });
    this.#history = new HostHistoryWriter({
      nodeId,
      intake: deps.intake,
      source: () => source,
      logger,
      seriesMax: watchedHostsMax(),
      isWatched: (key) => this.watch.isWatched(key),
    });
    this.watch = new HostWatch({
      nodeId,
      cluster,
      store,
      source,
      config: config.hosts,
      addresses,
      agents,
      history: this.#history,
      isReady: deps.isReady,
      isUnscraped: deps.isUnscraped,
      rejected: () => deps.intake().rejected,
      clock,
      logger,
      log: deps.log,
      rhythmFile: deps.rhythmFile,
      heartbeatMs: config.agents.heartbeatIntervalMs,
    });
    this.backup = new HostBackup(this.watch, clock);
    this.discovery = new Discovery({
      config,
      version,
      hosts: this.watch,
      addresses,
      agents,
      cluster,
      clock,
      logger,
    });
    const { registrar, scans } = this.discovery;
    this.service = createHostService({
      hosts: this.watch,
      registrar,
      scans,
      draining,
      history: new HostHistoryReader({
        source,
        brokers: () => this.#brokerIds(),
        now: () => clock.now(),
      }),
    });
    this.routes = hostRoutes({
      version,
      source,
      liveness,
      watch: this.watch,
      registrar,
      bodyBytesMax: config.limits.httpBodyBytesMax,
    });
  }

  /**
   * Applies the settings under `hosts` that need no restart, and `agents.heartbeatIntervalMs`. Unchanged checks keep running. A
   * running scan is cancelled if it includes addresses that are no longer allowed.
   *
   * @throws {ConfigError} for an invalid check, or ranges that may not be scanned; then nothing has changed
   */
  configure({ hosts, agents }: Pick<BrokerConfig, "hosts" | "agents">): void {
    if (isDeepStrictEqual([hosts, agents], [this.#config.hosts, this.#config.agents])) return;
    assertScanRanges(hosts, { origin: "default", source: "default" });
    this.watch.configure(hosts, agents.heartbeatIntervalMs);
    this.discovery.configure(hosts);
    this.#config = { hosts, agents };
  }

  /** Creates the handlers of `mon.v1.FleetService`, which also need parts that are created after this one. */
  fleetService(sources: FleetSources): FleetHandlers {
    const { config, source, clock } = this.#deps;
    const { watch } = this;
    return createFleetService({
      ...sources,
      nodeId: config.nodeId,
      source,
      brokers: () => this.#brokerIds(),
      hosts: () => watch.hosts,
      outages: () => watch.silence.outages,
      alarms: () => watch.guards.alarms(),
      rejections: watch.rejections,
      now: () => clock.now(),
    });
  }

  addMetrics(registry: Registry): void {
    addHostMetrics(registry, this.watch);
    this.discovery.addMetrics(registry);
  }

  async start(): Promise<void> {
    await this.watch.start();
    this.#history.start();
    this.discovery.start();
  }

  /** Flushes the hosts' history and stops writing it. Call this while the intake still accepts reports. */
  async finishHistory(): Promise<void> {
    await this.#history.stop();
  }

  async stop(): Promise<void> {
    await this.discovery.stop();
    await this.watch.stop();
  }

  #brokerIds(): string[] {
    const { cluster, config } = this.#deps;
    return [...(cluster?.state.members.keys() ?? [config.nodeId])];
  }
}
