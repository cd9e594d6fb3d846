import type { CallOptions, RaftNode } from "@mon/raft";

/** A member of a cluster. */
export interface Member {
  readonly id: string;
  /** It is undefined for a moment after a cluster was restored from a backup. */
  readonly address: string | undefined;
  /** A learner is catching up, and has no vote yet. */
  readonly role: "leader" | "follower" | "learner";
}

/** One copy of a replicated state machine. Every call works on every replica. Errors are `RaftError`s, which have a `code`. */
export interface Replica<Command, Result> extends AsyncDisposable {
  readonly id: string;
  /** Where the other replicas reach this one, as `host:port`. */
  readonly address: string;
  /** The Raft node, for its status, metrics and events. */
  readonly node: Pick<RaftNode, "status" | "metrics" | "on" | "snapshot" | "transferLeadership">;
  /**
   * Resolves after `close` or `leave`. It rejects if the replica has closed itself, because its disk or its state machine failed, or
   * because it was removed. Unless the program handles that, the process exits.
   */
  readonly closed: Promise<void>;

  /**
   * Applies a command exactly once on every replica, and returns its result from this one. It resolves when a majority has the command on
   * disk. The commands of one replica are applied in the order of the calls.
   *
   * @throws {RaftError} RAFT_TIMEOUT, RAFT_OVERLOADED, RAFT_PROPOSAL_TOO_LARGE or RAFT_STOPPED: it was not applied. RAFT_OUTCOME_UNKNOWN: it
   *   may have been applied, or may still be, as after an abort of `signal`. RAFT_RESULT_UNAVAILABLE: it was applied
   * @throws {TypeError} if the command is neither a JSON value nor a `Uint8Array`
   */
  execute(command: Command, options?: CallOptions): Promise<Result>;

  /**
   * Runs a query when this replica has every command that was completed anywhere before the call. The query reads the state machine, and
   * must not change it. While an asynchronous query runs, this replica applies no commands, so it must not wait for other calls.
   *
   * @throws {RaftError} RAFT_TIMEOUT, RAFT_OVERLOADED, RAFT_FENCED or RAFT_STOPPED
   */
  read<Value>(query: () => Value | PromiseLike<Value>, options?: CallOptions): Promise<Value>;

  /** Returns the members of the cluster, sorted by id. It is linearizable like {@link read}. */
  members(): Promise<Member[]>;

  /** Removes another replica from the cluster, such as one whose machine is lost. @throws {RaftError} RAFT_CHANGE_REFUSED if it is no member */
  remove(id: string): Promise<void>;

  /** Removes this replica from the cluster, and closes it. Its data cannot be used again. */
  leave(): Promise<void>;

  /** Stops this replica, which stays a member. A leader first hands over to another replica. Idempotent. */
  close(): Promise<void>;
}
