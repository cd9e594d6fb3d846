import type { Entry, LogIndex, NodeId, Term } from "../entry.ts";
import type { LogBatch } from "../log-store.ts";
import type { Message } from "../message.ts";
import type { SnapshotMeta } from "../snapshot.ts";
import type { LogFetch } from "./fetches.ts";
import type { ForwardedOutcome } from "./raft.ts";
import type { RoleName } from "./role.ts";
import type { ReadState } from "./server-state.ts";

/** The volatile state, for programs that wait for a leader. */
export interface SoftState {
  readonly role: RoleName;
  readonly leaderId: NodeId | undefined;
  readonly term: Term;
}

/** The next operation of the state machine. */
export type Application =
  | {
      /** Contiguous entries of any type, which are committed and durable on this node. */
      readonly entries: readonly Entry[];
      readonly snapshot?: undefined;
      /** The last index of `entries`, for `RawNode.applied`. */
      readonly index: LogIndex;
    }
  | {
      readonly entries?: undefined;
      /** Replaces the state machine. */
      readonly snapshot: SnapshotMeta;
      readonly index: LogIndex;
    };

/**
 * The operations that a `RawNode` requests. They are independent: perform them in any order or concurrently. In particular
 * messages never wait for the append of the same `Ready`.
 */
export interface Ready {
  /** The new soft state, or undefined if it has not changed. */
  readonly softState: SoftState | undefined;
  /** Messages to send to their `to`. The state that they depend on is durable. */
  readonly messages: readonly Message[];
  /**
   * A batch to pass to `LogStore.append`. Then call `RawNode.appended`; no further batch is returned until
   * then.
   */
  readonly append: LogBatch | undefined;
  /** Work for the state machine. Then call `RawNode.applied`; no further work is returned until then. */
  readonly apply: Application | undefined;
  /** Reads to perform with `LogStore.entries`. Pass each result to `RawNode.fetched`. */
  readonly fetches: readonly LogFetch[];
  /** Reads of this node; answer them when their index is applied. */
  readonly readStates: readonly ReadState[];
  /** Answers of the leader to proposals that this node forwarded, and to its changes that waited for their voters. */
  readonly outcomes: readonly ForwardedOutcome[];
}
