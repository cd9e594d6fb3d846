import type { LogIndex, NodeId } from "./entry.ts";

/** The identity of a node. Peers exchange it first and refuse one that does not match. */
export interface Identity {
  readonly nodeId: NodeId;
  /** The id of the cluster; a node never communicates with members of another. */
  readonly clusterId: string;
  /**
   * A random number that is created and stored with new storage: a node that returns with an empty disk has another one, and is
   * refused, because it has lost its votes. An integer from 1 to 2^48 − 1.
   */
  readonly incarnation: number;
}

/** A peer that the node has communicated with. */
export interface MetPeer {
  readonly incarnation: number;
  /** The entry of the newest membership under which the peer is known to have this incarnation. */
  readonly confIndex: LogIndex;
}

/** The content of a {@link StableStore}. */
export interface StableState {
  readonly identity: Identity;
  /** Every known member; detects a peer with a wiped disk, even after a restart. */
  readonly peers: Readonly<Record<NodeId, MetPeer>>;
  /**
   * Present while the state machine and its snapshots are invalid, because a quorum had another fingerprint: a snapshot from the
   * leader must replace it first, even after a restart.
   */
  readonly fenced?: true;
}

/**
 * Stores the identity of a node. Written rarely; votes and terms are in the {@link LogStore}.
 */
export interface StableStore {
  /**
   * @returns the last saved record, or undefined for new storage
   * @throws {RaftError} RAFT_LOG_CORRUPT when the record is damaged, so that the node does not mistake itself for a new one
   */
  load(): Promise<StableState | undefined>;

  /**
   * Replaces the record atomically; resolves when the new one is durable. One call at a time.
   *
   * @throws {RaftError} RAFT_STORAGE_FAILED when the disk is full or fails
   */
  save(state: StableState): Promise<void>;

  /** Closes the storage. Idempotent. */
  close(): Promise<void>;
}
