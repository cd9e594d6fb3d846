import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ConnectRouter } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import type { BrokerLoadSchema, CopyProgressSchema } from "@mon/proto";
import type { Fragment, WriteFate } from "@mon/store";
import type { CopyReceiver } from "../copies/replica-service.ts";
import type { Seed } from "../joining/seeds.ts";
import type { PeerGate } from "./peer-gate.ts";

/** What the rest of a broker does for the other members. What is undefined it does not do. */
export interface MemberServices {
  /** The port for agents. */
  readonly agentPort: number;
  /** Stores reports that other brokers have taken in, and does not forward them; undefined while there is no room for so many bytes. */
  readonly take: (fragments: readonly Fragment[], bytes: number) => Promise<readonly WriteFate[]> | undefined;
  /** How busy this broker is. */
  readonly load?: (() => MessageInitShape<typeof BrokerLoadSchema>) | undefined;
  readonly replicas?: ReplicaServices | undefined;
  /** Called with each new state of the cluster. */
  readonly deletes?: { follow(): void } | undefined;
  readonly hosts?: HostServices | undefined;
  readonly discovery?: DiscoveryServices | undefined;
  /** Shows other brokers what this one stores, where all share a store. */
  readonly watches?: PeerRoutes | undefined;
  /** Says which alerts this broker has. */
  readonly alerts?: PeerRoutes | undefined;
  /** Validates changes of the configuration, and says which version this broker has. */
  readonly config?: PeerRoutes | undefined;
  /** Signs certificates of new brokers. */
  readonly certificates?: PeerRoutes | undefined;
  /** Where all share a store: whether this broker can write to it now. */
  readonly takesReports?: (() => boolean) | undefined;
}

/** Something that other brokers can call. */
export interface PeerRoutes {
  /** Adds its services to the peer port. */
  routes(router: ConnectRouter, gate: PeerGate): void;
}

/** Copies of the cluster's data, where each broker has a store of its own. */
export interface ReplicaServices extends PeerRoutes {
  /** What stores copies that other brokers send. */
  readonly receiver: CopyReceiver;
  /** Whether it stores no copies for now. */
  readonly refusesCopies: boolean;
  /** How far its copying is, while the ring changes. */
  readonly copying: MessageInitShape<typeof CopyProgressSchema> | undefined;
  /** Called with each new state of the cluster. */
  follow(state: ClusterState): void;
}

/** The watching of a broker's share of the hosts. */
export interface HostServices extends PeerRoutes {
  /** Called with each new state of the cluster, from when the log has been replayed. */
  follow(state: ClusterState): void;
  /** Called when what is agreed on changes for the hosts with these keys, or for all. After the first `follow`. */
  agreedOn(keys: readonly string[] | undefined): void;
}

/** The discovery of hosts and brokers. */
export interface DiscoveryServices extends PeerRoutes {
  /** Peer ports that beacons of a cluster's brokers name, and why there are none. @param clusterId - empty for any */
  brokersOf(clusterId: string): { readonly addresses: readonly Seed[]; readonly problem: string };
}
