import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ConnectRouter } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import type { BrokerLoadSchema, CopyProgressSchema } from "@mon/proto";
import type { Fragment, WriteFate } from "@mon/store";
import type { CopyReceiver } from "../copies/replica-service.ts";
import type { SeriesReceiver } from "../forwarding/series-messages.ts";
import type { Seed } from "../joining/seeds.ts";
import type { OwnResources } from "../members/own-symptoms.ts";
import type { PeerGate } from "./peer-gate.ts";

/** The services that the rest of the broker offers to other members. Undefined ones are not offered. */
export interface MemberServices {
  /** The port for agents. */
  readonly agentPort: number;
  /** Stores reports that other brokers have forwarded, and never forwards them again. Returns undefined if the budget is full. */
  readonly take: (
    fragments: readonly Fragment[],
    bytes: number,
    epoch: number,
  ) => Promise<readonly WriteFate[]> | undefined;
  readonly series?: SeriesReceiver | undefined;
  /** How busy this broker is. */
  readonly load?: (() => MessageInitShape<typeof BrokerLoadSchema>) | undefined;
  /** Called on every heartbeat. */
  readonly resources?: (() => OwnResources) | undefined;
  readonly replicas?: ReplicaServices | undefined;
  /** Called with each new state of the cluster. */
  readonly deletes?: { follow(): void } | undefined;
  readonly hosts?: HostServices | undefined;
  readonly discovery?: DiscoveryServices | undefined;
  /** With a shared store, streams the reports that this broker stores to watchers on other brokers. */
  readonly watches?: PeerRoutes | undefined;
  /** Says which alerts this broker has. */
  readonly alerts?: PeerRoutes | undefined;
  /** Validates changes of the configuration, and says which version this broker has. */
  readonly config?: PeerRoutes | undefined;
  /** Signs certificates of new brokers. */
  readonly certificates?: PeerRoutes | undefined;
  /** With a shared store, returns whether this broker can currently write to it. */
  readonly takesReports?: (() => boolean) | undefined;
}

/** Something that other brokers can call. */
export interface PeerRoutes {
  /** Adds its services to the peer port. */
  routes(router: ConnectRouter, gate: PeerGate): void;
}

/** Copies of the cluster's data, where each broker has a store of its own. */
export interface ReplicaServices extends PeerRoutes {
  /** Stores the copies that other brokers send. */
  readonly receiver: CopyReceiver;
  /** Whether this broker is currently refusing copies. */
  readonly refusesCopies: boolean;
  /** This broker's copy progress during a ring change. */
  readonly copying: MessageInitShape<typeof CopyProgressSchema> | undefined;
  /** Called with each new state of the cluster. */
  follow(state: ClusterState): void;
}

/** The service that watches this broker's share of the hosts. */
export interface HostServices extends PeerRoutes {
  /** Called with each new state of the cluster, from when the log has been replayed. */
  follow(state: ClusterState): void;
  /**
   * Called when the replicated records of these hosts change, or with undefined for all hosts. It is called only after the first
   * `follow`.
   */
  agreedOn(keys: readonly string[] | undefined): void;
}

/** The discovery of hosts and brokers. */
export interface DiscoveryServices extends PeerRoutes {
  /** Returns the peer addresses from a cluster's beacons, and the reason if there are none. @param clusterId - empty for any cluster */
  brokersOf(clusterId: string): { readonly addresses: readonly Seed[]; readonly problem: string };
}
