import type { ConnectRouter } from "@connectrpc/connect";
import type { Clock } from "@mon/base/internal";
import type { BrokerConfig } from "@mon/config";
import type { Beacon } from "@mon/hostmgr/hosts";
import { type AddressChooser, createScanDialer } from "@mon/hostmgr-node";
import { ScanPeerService } from "@mon/proto/internal";
import { type MemberGate, servePeers } from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { Registry } from "prom-client";
import type { AgentVerifier } from "./agent-verifier.ts";
import { Beacons } from "./beacons.ts";
import type { PeerAddresses } from "./discovered-brokers.ts";
import type { HostCluster } from "./host-cluster.ts";
import { HostRegistrar } from "./host-registrar.ts";
import type { HostWatch } from "./host-watch.ts";
import { createScanPeerService } from "./scan-peer-service.ts";
import { ScanSchedule } from "./scan-schedule.ts";
import { type ScanLimits, Scans } from "./scans.ts";
import { SharedScans } from "./shared-scans.ts";

/** Dependencies of {@link Discovery}. */
export interface DiscoveryDeps {
  readonly config: Pick<BrokerConfig, "nodeId" | "hosts">;
  /** The broker's version, as semver, for its beacons. */
  readonly version: string;
  /** Receives the hosts that are found. */
  readonly hosts: HostWatch;
  /** Knows which addresses may be connected to. */
  readonly addresses: Pick<AddressChooser, "choose">;
  readonly agents: AgentVerifier;
  /** Undefined for a standalone broker. */
  readonly cluster: HostCluster | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Finds hosts that do not report to this broker, by registration, network scans and multicast beacons. Brokers find each other by
 * beacons, too.
 */
export class Discovery {
  readonly registrar: HostRegistrar;
  readonly scans: SharedScans;
  readonly #nodeId: string;
  readonly #own: Scans;
  readonly #schedule: ScanSchedule;
  /** Undefined without a multicast secret. */
  readonly #beacons: Beacons | undefined;

  /** @throws {RangeError} for an invalid range */
  constructor({ config, version, hosts, addresses, agents, cluster, clock, logger }: DiscoveryDeps) {
    const { nodeId } = config;
    const { scan, multicast } = config.hosts;
    const found = hosts.note.bind(hosts);
    this.#nodeId = nodeId;
    this.registrar = new HostRegistrar({ hosts, addresses, agents, clock });
    this.#own = new Scans({
      nodeId,
      ...scanLimitsOf(config.hosts),
      clusterId: () => cluster?.state.clusterId ?? "",
      dialer: createScanDialer(),
      clock,
      logger,
      found,
    });
    this.scans = new SharedScans({
      nodeId,
      own: this.#own,
      ownerOf: (name) => hosts.ownerOf(name) || nodeId,
      others: () => [...(cluster?.state.members.keys() ?? [])].filter((id) => id !== nodeId),
      peerOf: (id) => cluster!.scanPeerOf(id),
    });
    this.#schedule = new ScanSchedule({ ...scan, scans: this.scans, clock, logger });
    const { secret } = multicast;
    const self = (): Beacon | undefined => {
      const port = cluster?.peerPort;
      return port === undefined
        ? undefined
        : { role: "broker", id: nodeId, clusterId: cluster!.clusterId, port, version };
    };
    this.#beacons =
      secret === undefined
        ? undefined
        : new Beacons({ ...multicast, secret, self, agents, clock, logger, found });
  }

  /** Replaces the settings of scans. */
  configure(hosts: Pick<BrokerConfig["hosts"], "ranges" | "scan">): void {
    this.#own.configure(scanLimitsOf(hosts));
    this.#schedule.configure(hosts.scan);
  }

  /** Starts receiving beacons. This precedes {@link start}, because a broker may have to find its cluster first. */
  async listen(): Promise<void> {
    await this.#beacons?.start();
  }

  brokersOf(clusterId: string): PeerAddresses {
    return this.#beacons?.brokersOf(clusterId) ?? { addresses: [], problem: "" };
  }

  /** Adds the service for other brokers to the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    const deps = { nodeId: this.#nodeId, own: this.#own, shared: this.scans };
    servePeers(router, gate, ScanPeerService, createScanPeerService(deps));
  }

  addMetrics(registry: Registry): void {
    this.#beacons?.addMetrics(registry);
  }

  start(): void {
    this.#schedule.start();
    this.#beacons?.announce();
  }

  /** Idempotent, and safe before the start. */
  async stop(): Promise<void> {
    this.#schedule.stop();
    await Promise.all([this.#beacons?.stop(), this.#own.stop()]);
  }
}

function scanLimitsOf({ ranges, scan }: Pick<BrokerConfig["hosts"], "ranges" | "scan">): ScanLimits {
  const { excludes, probesPerSecond } = scan;
  return { allowed: ranges.length === 0 ? undefined : ranges, excludes, probesPerSecond };
}
