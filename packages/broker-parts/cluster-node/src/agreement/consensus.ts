import { assertAgreed, type ClusterCommand, ClusterRefusal, type ClusterState } from "@mon/cluster";
import type { CallOptions, FSM, Status } from "@mon/raft";
import type { PartOutcome, ReplicatedPart, SharedLog } from "@mon/shared-state";
import type { IdentityFile } from "../joining/identity-file.ts";
import type { AgreedLog, AgreedPart } from "./agreed-log.ts";

/** How the services of a member read and change what the cluster agrees on. */
export class Consensus {
  readonly #log: AgreedLog;
  readonly #identity: IdentityFile;
  readonly #stopped: AbortSignal;

  constructor(log: AgreedLog, identity: IdentityFile, stopped: AbortSignal) {
    this.#log = log;
    this.#identity = identity;
    this.#stopped = stopped;
  }

  /** The local state, which may lag behind that of other members. It stays available while the log is down or being replayed. */
  get state(): ClusterState {
    return this.#log.known.cluster.state;
  }

  /**
   * Whether the broker knows enough of the cluster's tokens to authorise callers. While it replays its log after a start, its
   * state may still predate the first token.
   */
  get knowsTokens(): boolean {
    const { clusterId, isGuarded } = this.state;
    return clusterId !== "" && (isGuarded || this.#identity.identity.isGuarded !== true);
  }

  /** Reads the cluster's state linearizably. @throws {RaftError} while there is no majority */
  async read(options?: CallOptions): Promise<ClusterState> {
    return await this.#log.read(options);
  }

  /** Returns a snapshot of the cluster's state and all replicated parts. Like {@link state}, it may lag. */
  snapshot(): Promise<Uint8Array> {
    return this.#log.snapshot();
  }

  /**
   * Proposes a command, and waits until it is applied. Any member may call this.
   *
   * @returns the state after the command, which may include later commands
   * @throws {ClusterRefusal} when it is refused, and has changed nothing
   * @throws {RaftError} if it was not committed, or the outcome is unknown; RangeError for an invalid value
   */
  async propose(command: ClusterCommand, options?: CallOptions): Promise<ClusterState> {
    assertAgreed(this.state, command);
    const result = await this.#log.proposeToCluster(command, options);
    // The current state is returned rather than the command's, because later commands of the same batch have been applied too.
    if (result.ok) return this.state;
    throw new ClusterRefusal(result.code, result.reason);
  }

  /** The Raft log, for services that also run on standalone brokers. */
  get sharedLog(): SharedLog {
    return this.#log.shared(this.#stopped);
  }

  /** One of the replicated parts, as this member has it. */
  part<Machine extends FSM<PartOutcome>, Command, Change>(
    part: ReplicatedPart<Machine, Command, Change>,
  ): AgreedPart<Machine, Command, Change> {
    return this.#log.part(part);
  }

  /** Returns this member's Raft status, or undefined while its log cannot be used. */
  raftStatus(): Status | undefined {
    return this.#log.status;
  }

  /** Times that this member saw members differ in the cluster's state. */
  get divergences(): number {
    return this.#log.divergences;
  }

  /** Returns a hash of the replicated state. It is equal on members that have applied the same entries. */
  stateHash(): string {
    return this.#log.stateHash;
  }

  /** Transfers the leadership to `to`, or to the best candidate. @throws {RaftError} as `RaftNode.transferLeadership` */
  async transferLeadership(to?: string, options?: CallOptions): Promise<void> {
    await this.#log.transferLeadership(to, options);
  }
}
