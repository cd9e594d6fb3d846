import { asNewerVersion } from "@mon/base/internal";
import type { RingParameters } from "@mon/hashring";
import { agreedCommandVersion, commandVersion } from "./command-version.ts";
import type { Member } from "./member.ts";

/** Whether brokers share one store, or each has its own. */
export type StoreScope = "shared" | "local";

/** A member's part in a ring. */
export interface RingMember {
  readonly id: string;
  readonly weight: number;
  readonly zone: string;
}

/** A current, pending or past ring. */
export interface RingState {
  /** Rises by one with each ring and each delete; 0 before the first. */
  readonly epoch: number;
  /** Sorted by id. */
  readonly members: readonly RingMember[];
  /** The effective parameters. In local scope, the replication factor is at most the number of members. */
  readonly parameters: RingParameters;
  /** Set if an acknowledgement needs copies in two zones: the cluster wants that, and the ring has three zones and three copies. */
  readonly zoneQuorum?: true | undefined;
  /** The zones outside of which every acknowledged sample has a copy. Any one of them may be absent from a complete read. */
  readonly coveredZones?: readonly string[] | undefined;
  /** The members that have yet to confirm that they have all their older data. After the last one, all zones are covered. */
  readonly unconfirmed?: readonly string[] | undefined;
}

/** A change of the ring that was asked for. */
export type RingWish =
  | {
      readonly kind: "add" | "remove" | "reweigh";
      readonly nodeId: string;
      /** Whether the member is removed only because it is down. It keeps its share if it returns before the ring has changed. */
      readonly isEviction?: true | undefined;
    }
  | { readonly kind: "parameters"; readonly parameters: RingParameters }
  | ({ readonly kind: "set" } & RingSettings);

/** The ring settings that an operator can change. */
export interface RingSettings {
  /** The replication factor. It is unchanged if absent. */
  readonly copies?: number | undefined;
  /** The points of a member of weight 1. They are unchanged if absent. */
  readonly vnodes?: number | undefined;
  /** Whether hosts stay with their owners. It is unchanged if absent. */
  readonly shardByHost?: boolean | undefined;
  /** Whether an acknowledgement needs copies in two zones. It is unchanged if absent. */
  readonly zoneQuorum?: boolean | undefined;
  /** New weights and zones of members. Absent values are unchanged. */
  readonly members: readonly {
    readonly nodeId: string;
    readonly weight?: number | undefined;
    readonly zone?: string | undefined;
  }[];
}

/** What a target has copied in a hand-over. */
export interface CopyProgress {
  readonly partitions: number;
  readonly bytes: number;
}

/**
 * A hand-over in local scope (R24). While it lasts, its ring is pending: new writes go to the new owners, and sources refuse
 * older epochs. Once all sources have drained, the data that moves is copied and verified. Once all targets have it, the ring
 * takes effect.
 */
export interface RingChange {
  readonly ring: RingState;
  readonly wish: RingWish;
  readonly sinceMs: number;
  /** Members that have not yet reported that their writes under the old ring have finished. */
  readonly undrained: readonly string[];
  /** Members that have not yet reported that they have copied all data that they own under the new ring. */
  readonly uncopied: readonly string[];
  readonly copied: ReadonlyMap<string, CopyProgress>;
}

/** A ring that is no longer in force, under which members may still hold data that they no longer own. Reads ask them too (R23). */
export interface PastRing {
  readonly ring: RingState;
  /** Members that have not yet handed over or deleted the data that they held under this ring. */
  readonly uncleared: readonly string[];
}

/** A token with which one broker gets its certificate. */
export interface JoinToken {
  readonly secretHash: string;
  readonly expiresAtMs: number;
  /** The broker that it is for. */
  readonly nodeId: string;
}

/** A token of an agent, reader, admin or scraper. */
export interface AccessToken {
  readonly secretHash: string;
  readonly role: "agent" | "reader" | "admin" | "metrics";
  /** Makes a reader an operator. */
  readonly isOperator?: true | undefined;
  /** Makes it the token of a sign-in proxy, which names the user in this header. */
  readonly userHeader?: string | undefined;
  readonly hostPattern: string;
  readonly expiresAtMs?: number | undefined;
  /** The time is that of the clock of the broker that proposed the command. */
  readonly createdAtMs: number;
  /** A human-readable description of its purpose. */
  readonly note: string;
}

/** A broker that an operator has removed. */
export interface RemovedBroker {
  readonly nodeId: string;
  /** The time of the removal by the proposer's clock, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/** Which samples to delete. It has the shape of `Deletion` of `@mon/store`. */
export interface SampleDeletion {
  readonly selectors: readonly (readonly {
    readonly label: string;
    readonly type: "=" | "!=" | "=~" | "!~";
    readonly value: string;
  }[])[];
  readonly range: { readonly startMs: number; readonly endMs: number };
  readonly removedHostIds?: readonly string[] | undefined;
}

/** A delete of samples that the cluster has agreed on. */
export interface AgreedDelete {
  /** Chosen by the proposer. */
  readonly id: string;
  /** The ring epoch that this delete started. The delete removes data that was written under older epochs. */
  readonly epoch: number;
  readonly deletion: SampleDeletion;
  /** The members at the time of the delete that have not yet reported applying it. */
  readonly pending: readonly string[];
}

/** The last deletes of a cluster. */
export interface AgreedDeletes {
  /** Ascending by epoch; at most `deletesMax`. */
  readonly kept: readonly AgreedDelete[];
  /** The epoch of the newest delete that is no longer kept; 0 when there is none. */
  readonly droppedEpoch: number;
}

/** The secret with which brokers that have no certificates authenticate to each other. */
export interface PeerSecret {
  readonly secret: string;
  /** The members at the time of its creation that have not yet reported saving it. Later members get it when they join. */
  readonly pending: readonly string[];
}

/** What brokers agree on. Immutable. */
export interface ClusterState {
  /** Empty until the cluster is formed. A recovery appends a dot and a suffix. */
  readonly clusterId: string;
  readonly scope: StoreScope;
  readonly members: ReadonlyMap<string, Member>;
  /** The ring in force. */
  readonly ring: RingState;
  /** The wanted parameters. The ring in force may have another replication factor. */
  readonly parameters: RingParameters;
  readonly change: RingChange | undefined;
  /** The ring changes that are queued behind `change`, in order; at most {@link wishesMax}. */
  readonly wishes: readonly RingWish[];
  /** Former rings that are not cleared, the newest last. */
  readonly past: readonly PastRing[];
  readonly joinTokens: ReadonlyMap<string, JoinToken>;
  readonly tokens: ReadonlyMap<string, AccessToken>;
  /** Whether there has ever been a token: from then on callers need one. */
  readonly isGuarded: boolean;
  /**
   * The command version that all members support, or absent for version 1. Fields that were added after the first release stay
   * absent until a command of their version sets them, so that the state has the same hash as on released brokers.
   */
  readonly commandVersion?: number | undefined;
  /** Removed brokers that may not rejoin, by incarnation; at most {@link removedMax}. Absent until the first removal. */
  readonly removed?: ReadonlyMap<string, RemovedBroker> | undefined;
  /** Absent until the first delete. */
  readonly deletes?: AgreedDeletes | undefined;
  /** Set if rings with enough zones and copies get {@link RingState.zoneQuorum}. */
  readonly zoneQuorum?: true | undefined;
  /** Absent in a cluster with certificates, and in backups. */
  readonly peerSecret?: PeerSecret | undefined;
}

/** The id that a cluster was formed with, whether it was recovered since or not. */
export function originOf(clusterId: string): string {
  return clusterId.split(".", 1)[0]!;
}

/** The members that may still hold data of an earlier ring. */
export function unclearedMembers({ past }: Pick<ClusterState, "past">): Set<string> {
  return new Set(past.flatMap(({ uncleared }) => uncleared));
}

/** Maximum queued ring changes. */
export const wishesMax = 64;
/** Maximum access tokens, and maximum join tokens. */
export const tokensMax = 10_000;
/** Maximum members, including those that have left. */
export const membersMax = 1_000;
/** Maximum removed brokers that are blocked. Beyond it, the broker that was removed first could join again. */
export const removedMax = 1_000;

const noParameters: RingParameters = Object.freeze({
  vnodes: 150,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 1,
});

/** The state before anything was agreed on. */
export const emptyClusterState: ClusterState = Object.freeze({
  clusterId: "",
  scope: "shared",
  members: new Map(),
  ring: Object.freeze({ epoch: 0, members: Object.freeze([]), parameters: noParameters }),
  parameters: noParameters,
  change: undefined,
  wishes: Object.freeze([]),
  past: Object.freeze([]),
  joinTokens: new Map(),
  tokens: new Map(),
  isGuarded: false,
  // These are listed although undefined, to fix their order in the encoded state.
  commandVersion: undefined,
  removed: undefined,
  deletes: undefined,
  zoneQuorum: undefined,
  peerSecret: undefined,
});

/**
 * Encodes a state as JSON, with maps as sorted lists, so that equal states give equal bytes. The encoding carries the agreed
 * command version, and any broker that supports that version can read it.
 */
export function encodeState(state: ClusterState): Uint8Array {
  return Buffer.from(
    JSON.stringify({ version: agreedCommandVersion(state), state }, (_, value) =>
      value instanceof Map ? { map: [...value].sort(([a], [b]) => (a < b ? -1 : 1)) } : value,
    ),
  );
}

/**
 * Reads what {@link encodeState} wrote.
 *
 * @param knownVersion - the newest version of commands that the caller knows
 * @throws {RangeError} when it is of a newer version, or not such a state
 */
export function decodeState(bytes: Uint8Array, knownVersion: number = commandVersion): ClusterState {
  const image = JSON.parse(Buffer.from(bytes).toString(), (_, value) =>
    value !== null && typeof value === "object" && Array.isArray(value.map) ? new Map(value.map) : value,
  ) as { version: number; state: ClusterState };
  if (image.version > knownVersion || typeof image.state !== "object") {
    const error = new RangeError(`expected a state of version ${knownVersion} at most, got ${image.version}`);
    throw image.version > knownVersion ? asNewerVersion(error) : error;
  }
  return { ...emptyClusterState, ...image.state };
}
