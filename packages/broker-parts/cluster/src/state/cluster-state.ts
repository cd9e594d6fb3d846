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

/** A ring that holds or held. */
export interface RingState {
  /** Rises by one with each ring and each delete; 0 before the first. */
  readonly epoch: number;
  /** Sorted by id. */
  readonly members: readonly RingMember[];
  /** The replication factor is the one in force: in local scope at most the number of members. */
  readonly parameters: RingParameters;
}

/** A change of the ring that was asked for. */
export type RingWish =
  | {
      readonly kind: "add" | "remove" | "reweigh";
      readonly nodeId: string;
      /** Whether it is removed only because it is down, and keeps its share if it returns before the ring has changed. */
      readonly isEviction?: true | undefined;
    }
  | { readonly kind: "parameters"; readonly parameters: RingParameters }
  | ({ readonly kind: "set" } & RingSettings);

/** What an operator sets of the ring. */
export interface RingSettings {
  /** Copies of what is stored; absent to leave them as they are. */
  readonly copies?: number | undefined;
  /** Weights and zones of members; what is absent stays as it is. */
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
 * A hand-over in local scope (R24). While it is here its ring is pending: new writes go to the new owners, and sources refuse older
 * epochs. When all sources have drained, the data that moves is copied and verified; when all targets have it, the ring is in force.
 */
export interface RingChange {
  readonly ring: RingState;
  readonly wish: RingWish;
  readonly sinceMs: number;
  /** Members that have not reported yet that nothing written under the old ring is under way. */
  readonly undrained: readonly string[];
  /** Members that have not reported yet that they have all that becomes theirs. */
  readonly uncopied: readonly string[];
  readonly copied: ReadonlyMap<string, CopyProgress>;
}

/** A ring that is no longer in force, under which members may still hold data that they no longer own. Reads ask them too (R23). */
export interface PastRing {
  readonly ring: RingState;
  /** Members that have not handed over or deleted yet what they held under it. */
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
  readonly hostPattern: string;
  readonly expiresAtMs?: number | undefined;
  /** By the clock of the proposer. */
  readonly createdAtMs: number;
  /** What it is for, for people. */
  readonly note: string;
}

/** A broker that an operator has removed. */
export interface RemovedBroker {
  readonly nodeId: string;
  /** When, by the clock of the broker that was told, milliseconds since the Unix epoch. */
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
  /** The epoch of the ring that began with it. It removes what was written under older epochs. */
  readonly epoch: number;
  readonly deletion: SampleDeletion;
  /** Members of that time that have not reported yet that they have applied it. */
  readonly pending: readonly string[];
}

/** The last deletes of a cluster. */
export interface AgreedDeletes {
  /** Ascending by epoch; at most `deletesMax`. */
  readonly kept: readonly AgreedDelete[];
  /** The epoch of the newest delete that is no longer kept; 0 when there is none. */
  readonly droppedEpoch: number;
}

/** What brokers agree on. Immutable. */
export interface ClusterState {
  /** Empty until the cluster is formed; has a mark behind a dot once it was recovered. */
  readonly clusterId: string;
  readonly scope: StoreScope;
  readonly members: ReadonlyMap<string, Member>;
  /** The ring in force. */
  readonly ring: RingState;
  /** The wanted parameters. The ring in force may have another replication factor. */
  readonly parameters: RingParameters;
  readonly change: RingChange | undefined;
  /** Changes that wait for it, in order; at most {@link wishesMax}. */
  readonly wishes: readonly RingWish[];
  /** Former rings that are not cleared, the newest last. */
  readonly past: readonly PastRing[];
  readonly joinTokens: ReadonlyMap<string, JoinToken>;
  readonly tokens: ReadonlyMap<string, AccessToken>;
  /** Whether there has ever been a token: from then on callers need one. */
  readonly isGuarded: boolean;
  /**
   * The version of commands that all members know, from 2 on; absent for the first. Fields that came later than the first release are
   * absent until a command of their version sets them: released brokers have the same fingerprint then.
   */
  readonly commandVersion?: number | undefined;
  /** Brokers that are kept out, by incarnation; at most {@link removedMax}. Absent while none was removed. */
  readonly removed?: ReadonlyMap<string, RemovedBroker> | undefined;
  /** Absent until the first delete. */
  readonly deletes?: AgreedDeletes | undefined;
}

/** The id that a cluster was formed with, whether it was recovered since or not. */
export function originOf(clusterId: string): string {
  return clusterId.split(".", 1)[0]!;
}

/** The members that may still hold data of an earlier ring. */
export function unclearedMembers({ past }: Pick<ClusterState, "past">): Set<string> {
  return new Set(past.flatMap(({ uncleared }) => uncleared));
}

/** Changes of the ring that may wait. */
export const wishesMax = 64;
/** Tokens of each sort that are kept. */
export const tokensMax = 10_000;
/** Members that are remembered. */
export const membersMax = 1_000;
/** Removed brokers that are kept out. Beyond it the one that was removed first could join again. */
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
  // Absent, and named for their place in images.
  commandVersion: undefined,
  removed: undefined,
  deletes: undefined,
});

/**
 * The bytes of a state: JSON with a version, maps as sorted lists. Equal states give equal bytes. An image has the
 * version of the cluster's commands: a broker that knows these can read it.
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
    throw new RangeError(`expected a state of version ${knownVersion} at most, got ${image.version}`);
  }
  return { ...emptyClusterState, ...image.state };
}
