import {
  type ClusterCommand,
  ClusterRefusal,
  type ClusterState,
  nextMembershipChange,
  planSuccessor,
  planVoters,
  unclearedMembers,
} from "@mon/cluster";
import { type CallOptions, RaftError, type RaftNode, type Status } from "@mon/raft";
import { sameConf } from "@mon/raft/internal";
import type { Logger } from "@mon/runtime";
import type { Heartbeats } from "./heartbeats.ts";

type Raft = Pick<RaftNode, "status" | "transferLeadership" | "changeMembership">;

export interface MembershipReconcilerDeps {
  readonly nodeId: string;
  /** Returns the Raft node, or undefined while its log cannot be used. */
  readonly raft: () => Raft | undefined;
  readonly state: () => ClusterState;
  readonly heartbeats: Heartbeats;
  /** See `MembershipSituation.mayActivate`. */
  readonly mayActivate: boolean;
  /** See `MembershipSituation.replaceAfterMs` and `VoterOptions.maxVoters`. Read for each check. */
  readonly options: () => { readonly replaceAfterMs: number; readonly votersMax: number };
  readonly propose: (command: ClusterCommand, options: CallOptions) => Promise<unknown>;
  /** A monotonic clock and the wall clock, in milliseconds. */
  readonly monotonicNow: () => number;
  readonly wallNow: () => number;
  readonly logger: Logger;
}

/** Entries that a learner may be behind and still count as caught up. */
const lagMax = 1_024;

/** How long one change may take, in milliseconds. It may still happen later, and the next check finds out. */
const timeoutMs = 3_000;

/** The time between two attempts of an impaired leader to step down, in milliseconds. Proposals wait during each attempt. */
const stepDownEveryMs = 5_000;

/** Keeps the membership up to date while this broker leads: which members are down or back, have a share, and vote. */
export class MembershipReconciler {
  readonly #deps: MembershipReconcilerDeps;
  #working: Promise<void> | undefined;
  #steppedDownMs = Number.NEGATIVE_INFINITY;
  /** The state and the term of the last plan, and the last entry of the log when they were first seen. */
  #seen: { readonly state: ClusterState; readonly term: number; readonly index: number } | undefined;

  constructor(deps: MembershipReconcilerDeps) {
    this.#deps = deps;
  }

  /** Starts the next change, unless there is none or one is in progress. Call it on every heartbeat. */
  look(): void {
    if (this.#working !== undefined) return;
    const node = this.#deps.raft();
    const status = node?.status();
    // A leader whose process has stalled makes no changes, because it may be the one that has failed (R11).
    if (node === undefined || status?.role !== "leader" || this.#deps.heartbeats.isDoubtful) return;
    this.#working = this.#work(node, status).finally(() => {
      this.#working = undefined;
    });
  }

  /** Resolves when nothing is under way. */
  async idle(): Promise<void> {
    await this.#working;
  }

  async #work(node: Raft, status: Status): Promise<void> {
    const { logger } = this.#deps;
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      if (!(await this.#stepDownIfImpaired(node, status, { signal })))
        await this.#do(node, status, { signal });
    } catch (error) {
      // The next check retries what is left, or another broker has become the leader.
      const isExpected = error instanceof RaftError || error instanceof ClusterRefusal || signal.aborted;
      if (!isExpected) throw error;
      logger.debug({ err: error }, "could not change the members");
    }
  }

  /** @returns whether a healthy voter has taken over the leadership */
  async #stepDownIfImpaired(node: Raft, { conf, progress }: Status, options: CallOptions): Promise<boolean> {
    const { nodeId, heartbeats, logger, monotonicNow } = this.#deps;
    const { health } = heartbeats;
    const cause = health.impairmentOf(nodeId);
    if (cause === undefined || monotonicNow() - this.#steppedDownMs < stepDownEveryMs) return false;
    const [successor] = progress
      .filter(
        ({ id }) =>
          conf.voters.includes(id) && heartbeats.isHeard(id) && health.impairmentOf(id) === undefined,
      )
      .sort((a, b) => b.match - a.match);
    if (successor === undefined) return false;
    this.#steppedDownMs = monotonicNow();
    logger.warn({ successor: successor.id, cause }, "transferring the leadership: this broker is impaired");
    await node.transferLeadership(successor.id, options);
    return true;
  }

  async #do(node: Raft, status: Status, options: CallOptions): Promise<void> {
    const { nodeId, heartbeats, logger, mayActivate, propose, monotonicNow, wallNow } = this.#deps;
    const { replaceAfterMs, votersMax } = this.#deps.options();
    const state = this.#deps.state();
    if (state.clusterId === "") return;
    // A member that has applied less than the base of the log still has to restore a snapshot, which may fail.
    const appliedMin = Math.max(status.base.index, status.last.index - lagMax);
    const caughtUp = new Set(
      status.progress
        .filter(
          ({ state: way, match, applied }) => way === "replicate" && Math.min(match, applied) >= appliedMin,
        )
        .map(({ id }) => id),
    );
    const change = nextMembershipChange({
      state,
      leaderId: nodeId,
      healthOf: (id) => heartbeats.healthOf(id),
      silentMsOf: (id) => heartbeats.silentMsOf(id),
      answeringAs: (id) => heartbeats.answerOf(id)?.incarnation,
      caughtUp,
      mayActivate,
      replaceAfterMs,
      // If this clock is off, the command gets the peers' time, because it becomes part of the shared state.
      nowMs: wallNow() - (heartbeats.skewMs ?? 0),
    });
    if (change !== undefined) {
      logger.info(change, "changing a member");
      await propose(change, options);
      return;
    }
    const { conf, committedConf, transferTarget } = status;
    if (!sameConf(conf, committedConf) || transferTarget !== undefined) return;
    const members = [...state.members.values()];
    const answering = members.map((member) => member.nodeId).filter((id) => heartbeats.answerOf(id));
    // A broker that has left gets no heartbeats, but its vote may be needed to remove it.
    const departed = status.progress
      .filter(({ id, recentlyActive }) => recentlyActive && heartbeats.healthOf(id) === undefined)
      .map(({ id }) => id);
    // A member that has just died still counts as responding. So it counts as live only once it has replicated the log up to the
    // latest change.
    const isNews = this.#seen?.state !== state || this.#seen.term !== status.term;
    if (isNews) this.#seen = { state, term: status.term, index: status.last.index };
    const { index } = this.#seen!;
    const behind = new Set(status.progress.filter(({ match }) => match < index).map(({ id }) => id));
    const responsive = [...answering, ...departed];
    // Members that run get one heartbeat interval to acknowledge the entry.
    if (isNews && responsive.some((id) => behind.has(id))) return;
    const situation = {
      members,
      voters: conf.voters,
      // This is not empty during a joint configuration that waits for a new voter. If that voter never responds, another replaces
      // it.
      votersOutgoing: conf.votersOutgoing,
      learners: [...conf.learners, ...conf.learnersNext],
      leaderId: nodeId,
      live: new Set([nodeId, ...responsive.filter((id) => !behind.has(id))]),
      silentSinceMs: heartbeats.silentSinceMs,
      caughtUp,
      uncleared: unclearedMembers(state),
      nowMs: monotonicNow(),
    };
    const successor = planSuccessor(situation);
    if (successor !== undefined) {
      logger.info({ successor }, "transferring the leadership: this broker is leaving");
      await node.transferLeadership(successor, options);
      return;
    }
    const plan = planVoters(situation, { maxVoters: votersMax });
    if (plan === undefined) return;
    logger.info(plan, "changing who votes");
    await node.changeMembership(
      plan.steps.map(({ kind, nodeId: id }) => ({ kind, id })),
      options,
    );
  }
}
