import {
  type ClusterCommand,
  ClusterRefusal,
  type ClusterState,
  type Member,
  nextMembershipChange,
  planVoters,
} from "@mon/cluster";
import { type CallOptions, RaftError, type RaftNode, type Status, sameConf } from "@mon/raft";
import type { Logger } from "@mon/runtime";
import type { PartOutcome } from "../agreement/replicated-parts.ts";
import type { Heartbeats } from "./heartbeats.ts";

/** What {@link MembershipReconciler} works with. */
export interface MembershipReconcilerDeps {
  readonly nodeId: string;
  /** The member of Raft; undefined while its log cannot be used. */
  readonly raft: () => RaftNode<PartOutcome> | undefined;
  readonly state: () => ClusterState;
  readonly heartbeats: Heartbeats;
  /** See `MembershipSituation.mayActivate`. */
  readonly mayActivate: boolean;
  /** See `MembershipSituation.replaceAfterMs` and `VoterOptions.maxVoters`. Read for each check. */
  readonly options: () => { readonly replaceAfterMs: number; readonly votersMax: number };
  readonly propose: (command: ClusterCommand, options: CallOptions) => Promise<unknown>;
  readonly logger: Logger;
}

/** Entries that a learner may be behind and still count as caught up. */
const lagMax = 1_024;

/** How long one change may take, in milliseconds. It may still happen later, and the next check finds out. */
const timeoutMs = 3_000;

/** Keeps the membership up to date while this broker leads: which members are down or back, have a share, and vote. */
export class MembershipReconciler {
  readonly #deps: MembershipReconcilerDeps;
  #working: Promise<void> | undefined;

  constructor(deps: MembershipReconcilerDeps) {
    this.#deps = deps;
  }

  /** Makes the next change, if there is one, one at a time. To be called every heartbeat. */
  look(): void {
    if (this.#working !== undefined) return;
    const node = this.#deps.raft();
    const status = node?.status();
    // A broker whose process stalled may be the one that the others miss (R11).
    if (node === undefined || status?.role !== "leader" || this.#deps.heartbeats.isDoubtful) return;
    this.#working = this.#work(node, status).finally(() => {
      this.#working = undefined;
    });
  }

  /** Resolves when nothing is under way. */
  async idle(): Promise<void> {
    await this.#working;
  }

  async #work(node: RaftNode<PartOutcome>, status: Status): Promise<void> {
    const { logger } = this.#deps;
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      await this.#do(node, status, { signal });
    } catch (error) {
      // The next look finds what is left to do, or another leads.
      const isExpected = error instanceof RaftError || error instanceof ClusterRefusal || signal.aborted;
      if (!isExpected) throw error;
      logger.debug({ err: error }, "could not change the members");
    }
  }

  async #do(node: RaftNode<PartOutcome>, status: Status, options: CallOptions): Promise<void> {
    const { nodeId, heartbeats, logger, mayActivate, propose } = this.#deps;
    const { replaceAfterMs, votersMax } = this.#deps.options();
    const state = this.#deps.state();
    if (state.clusterId === "") return;
    const caughtUp = new Set(
      status.progress
        .filter(({ state: way, match }) => way === "replicate" && match + lagMax >= status.last.index)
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
      // By the clocks of the others: the state is theirs, too.
      nowMs: Date.now() - (heartbeats.skewMs ?? 0),
    });
    if (change !== undefined) {
      logger.info(change, "changing a member");
      await propose(change, options);
      return;
    }
    const { conf, committedConf, transferTarget } = status;
    if (!sameConf(conf, committedConf) || transferTarget !== undefined) return;
    const own = state.members.get(nodeId);
    if ((own === undefined || own.state === "left") && conf.voters.length > 1) {
      logger.info("handing leadership over: this broker has left");
      await node.transferLeadership(undefined, options);
      return;
    }
    const members = heldOn(state);
    const answering = members.map((member) => member.nodeId).filter((id) => heartbeats.answerOf(id));
    const situation = {
      members,
      voters: conf.voters,
      // Not empty while a new voter is waited for; when it never comes, another takes its place.
      votersOutgoing: conf.votersOutgoing,
      learners: [...conf.learners, ...conf.learnersNext],
      leaderId: nodeId,
      live: new Set([nodeId, ...answering]),
      silentSinceMs: heartbeats.silentSinceMs,
      caughtUp,
      nowMs: performance.now(),
    };
    const plan = planVoters(situation, { maxVoters: votersMax });
    if (plan === undefined) return;
    logger.info(plan, "changing who votes");
    await node.changeMembership(
      plan.steps.map(({ kind, nodeId: id }) => ({ kind, id })),
      options,
    );
  }
}

/** The members. One that has left counts as leaving while it may hold data of others: it has to apply the log until then. */
function heldOn({ members, past }: ClusterState): Member[] {
  const uncleared = new Set(past.flatMap((old) => old.uncleared));
  return [...members.values()].map((member) =>
    member.state === "left" && uncleared.has(member.nodeId) ? { ...member, state: "leaving" } : member,
  );
}
