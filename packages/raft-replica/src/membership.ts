import { setTimeout as delay } from "node:timers/promises";
import { type ConfState, RaftError, type RaftNode, type SessionResult } from "@mon/raft";
import { isJoint, membersOf } from "@mon/raft/internal";
import { type Change, type Description, requestChange, survey, within } from "./membership-calls.ts";
import type { ResolvedOptions } from "./options.ts";
import type { PeerNetwork } from "./peer-network.ts";

export interface MembershipDeps {
  readonly node: RaftNode<SessionResult<unknown>>;
  readonly network: PeerNetwork;
  readonly clusterId: string;
  readonly address: string;
  readonly options: ResolvedOptions;
  /** Aborted when the replica closes. */
  readonly signal: AbortSignal;
}

const pollMs = 50;

/** Keeps a running replica in its cluster: it promotes learners while it leads, and looks for the others while it has no leader. */
export class Membership {
  readonly #deps: MembershipDeps;
  /** The addresses of replicas that this one has found while it had no leader. Several may have moved at once. */
  readonly #found = new Map<string, string>();
  readonly #promoting = new Set<string>();

  constructor(deps: MembershipDeps) {
    this.#deps = deps;
  }

  addressOf(id: string): string | undefined {
    return this.#found.get(id) ?? this.#deps.node.addressOf(id);
  }

  get leaderAddress(): string | undefined {
    const { leaderId } = this.#deps.node.status();
    return leaderId === undefined ? undefined : this.addressOf(leaderId);
  }

  /** Runs until the replica closes. @throws {RaftError} RAFT_NOT_MEMBER when it learns that it was removed; RAFT_WRONG_NODE if another replica has taken its id */
  async maintain(): Promise<void> {
    const { node, options, signal } = this.#deps;
    for (let leaderlessMs = 0; ; ) {
      await delay(pollMs, undefined, { signal });
      const { leaderId, conf } = node.status();
      leaderlessMs = leaderId === undefined ? leaderlessMs + pollMs : 0;
      if (leaderId !== undefined) this.#found.clear();
      if (leaderId === node.id) for (const id of conf.learners) this.#promote(id);
      if (leaderlessMs >= options.raft.electionTimeoutMs) {
        await this.#rejoin();
        leaderlessMs = 0;
      }
    }
  }

  /** Waits until these replicas are voters, and the state machine of this one has caught up. */
  async untilVoters(ids: readonly string[]): Promise<void> {
    const { node, signal } = this.#deps;
    const areVoters = (): boolean => hasVoters(node.status().committedConf, ids);
    for (;;) {
      // Without the read, the membership may be an old one, in which an earlier replica with this id had a vote. A failed read is repeated.
      if (areVoters() && (await node.read(areVoters, { signal }).catch(() => false))) return;
      await delay(pollMs, undefined, { signal });
    }
  }

  /** Asks the leader to remove a replica, until it has. @throws {RaftError} RAFT_CHANGE_REFUSED, or RAFT_OUTCOME_UNKNOWN at the timeout */
  async remove(id: string): Promise<void> {
    const { clusterId, network, options } = this.#deps;
    const signal = within(options.timeoutMs, this.#deps.signal);
    const change: Change = { kind: "remove", clusterId, id };
    let cause: unknown;
    while (!signal.aborted) {
      try {
        const { leaderAddress } = this;
        const replicas = leaderAddress === undefined ? await this.#survey(signal) : [{ leaderAddress }];
        return await requestChange(network, replicas, change, signal);
      } catch (error) {
        if (error instanceof RaftError && error.code === "RAFT_CHANGE_REFUSED") throw error;
        cause = error;
      }
      await delay(pollMs);
    }
    throw new RaftError(
      "RAFT_OUTCOME_UNKNOWN",
      `no leader confirmed the removal of ${id} in time: try again`,
      { cause },
    );
  }

  #promote(id: string): void {
    if (this.#promoting.has(id)) return;
    this.#promoting.add(id);
    this.#deps.node
      .promote(id)
      // A learner that has not caught up is tried again. The transport reports it if it is unreachable.
      .catch(() => {})
      .finally(() => this.#promoting.delete(id));
  }

  /** Finds the others, and tells their leader where this replica is. */
  async #rejoin(): Promise<void> {
    const { address, clusterId, network, node, signal } = this.#deps;
    const replicas = await this.#survey(signal);
    this.#found.clear();
    for (const replica of replicas) this.#found.set(replica.id, replica.address);
    try {
      await requestChange(network, replicas, { kind: "move", clusterId, id: node.id, address }, signal);
    } catch (error) {
      // After any other error, the next round tries again.
      if (error instanceof RaftError && ["RAFT_NOT_MEMBER", "RAFT_WRONG_NODE"].includes(error.code))
        throw error;
    }
  }

  async #survey(signal: AbortSignal): Promise<Description[]> {
    const { clusterId, network, node, options } = this.#deps;
    const known = membersOf(node.status().conf).flatMap((id) => node.addressOf(id) ?? []);
    const { replicas } = await survey(network, [...options.join, ...known], signal);
    return replicas.filter((replica) => replica.clusterId === clusterId);
  }
}

function hasVoters(conf: ConfState, ids: readonly string[]): boolean {
  return !isJoint(conf) && ids.every((id) => conf.voters.includes(id));
}
