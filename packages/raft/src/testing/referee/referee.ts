import { type ConfState, isJoint, sameConf } from "../../conf-state.ts";
import type { Status } from "../../core/status.ts";
import {
  ENTRY_OVERHEAD_BYTES,
  type Entry,
  type LogIndex,
  type LogPosition,
  type NodeId,
  type Term,
} from "../../entry.ts";
import { initialHardState } from "../../hard-state.ts";
import type { LogBatch } from "../../log-store.ts";
import type { LogImage } from "../../memory/log-image.ts";
import type { AppendResponse, Message } from "../../message.ts";
import type { RaftMetrics } from "../../node/metrics.ts";
import type { RaftNodeOptions } from "../../node/options.ts";
import type { SnapshotPoint } from "../../snapshot.ts";
import { ChangeHistory } from "./change-history.ts";
import { CommitHistory } from "./commit-history.ts";
import { ElectionHistory } from "./election-history.ts";
import { EntryHistory, isSame, termIn } from "./entry-history.ts";
import { MachineHistory } from "./machine-history.ts";
import { hold, violate } from "./violation.ts";

/** The limits that a node must stay within. */
export type RefereeLimits = Pick<
  RaftNodeOptions,
  | "maxEntryBytes"
  | "maxInboxMessages"
  | "maxInflightBytes"
  | "maxInflightMessages"
  | "maxMessageBytes"
  | "maxPendingBytes"
  | "maxPendingProposals"
  | "maxPendingReads"
  | "maxUncommittedBytes"
>;

/** The referee's record of a node. */
interface View {
  readonly id: NodeId;
  /** The disk generation, which increases each time the disk is wiped. */
  life: number;
  /** The node's durable log. */
  image: LogImage;
  /** The logs of its wiped disks. Entries that they acknowledged still count towards a quorum. */
  readonly lost: LogImage[];
  /** This and the following fields are the last status of the current process. */
  term: Term;
  committed: LogIndex;
  applied: LogIndex;
  leads: boolean;
  conf: ConfState | undefined;
  /** The membership that was last checked against its log entry. */
  checkedConf: ConfState | undefined;
}

/**
 * Checks Raft's invariants from outside the nodes, by observing their writes, messages, applied entries, responses and
 * status. It knows what is durable on each node. After each step it checks only what that step could have violated, so the
 * cost does not grow with the length of the logs or the number of nodes.
 */
export class Referee {
  readonly elections: ElectionHistory = new ElectionHistory();
  readonly entries: EntryHistory = new EntryHistory();
  readonly commits: CommitHistory = new CommitHistory(this.entries);
  readonly machines: MachineHistory = new MachineHistory();
  readonly changes: ChangeHistory = new ChangeHistory();
  readonly #limits: RefereeLimits;
  readonly #views = new Map<NodeId, View>();
  /** The appends, messages and deferred checks of the current step. */
  #batches: { readonly id: NodeId; readonly batch: LogBatch }[] = [];
  #messages: { readonly id: NodeId; readonly messages: readonly Message[] }[] = [];
  #checks: (() => void)[] = [];
  #acknowledged: LogIndex = 0;

  /** @param bootstrap - the first batch in the logs of the initial members */
  constructor(bootstrap: LogBatch, limits: RefereeLimits) {
    this.#limits = limits;
    for (const entry of bootstrap.entries) {
      this.entries.record(entry, 0).ruled = true;
      this.commits.commit(entry.index, entry.term);
    }
  }

  /** The highest index that any client has seen. A read that starts now must reflect it. */
  get acknowledged(): LogIndex {
    return this.#acknowledged;
  }

  /**
   * Records that a node has started.
   *
   * @param life - its disk generation, which increases with each wipe
   * @param image - the durable log on its current disk
   */
  booted(id: NodeId, life: number, image: LogImage): void {
    const before = this.#views.get(id);
    const lost = before?.lost ?? [];
    if (before !== undefined && before.life !== life) {
      lost.push(before.image);
    }
    this.#views.set(id, {
      id,
      life,
      image,
      lost,
      term: 0,
      committed: 0,
      applied: 0,
      leads: false,
      conf: undefined,
      checkedConf: undefined,
    });
  }

  /** Records that a node has started to append a batch. */
  appending(id: NodeId, batch: LogBatch): void {
    this.#batches.push({ id, batch });
  }

  /** Records that a node has sent messages. */
  sent(id: NodeId, messages: readonly Message[]): void {
    this.#messages.push({ id, messages });
  }

  /** Runs a check at the end of the step. */
  later(check: () => void): void {
    this.#checks.push(check);
  }

  /** Records that a client was told that its proposal was applied. */
  answered({ index, term }: LogPosition): void {
    this.later(() => {
      hold(
        this.commits.term(index) === term,
        "acknowledged is committed",
        () => `entry ${index}/${term} was acknowledged before it was committed`,
      );
      this.#acknowledged = Math.max(this.#acknowledged, index);
    });
  }

  /**
   * Checks that a completed read was not stale.
   *
   * @param floor - the value of {@link acknowledged} when the read started
   * @param revision - the last command that the state machine had applied
   */
  wasRead(floor: LogIndex, revision: LogIndex): void {
    this.later(() => {
      hold(
        revision >= floor,
        "reads are linearizable",
        () => `a read saw the state at ${revision} and missed entry ${floor}`,
      );
      this.#acknowledged = Math.max(this.#acknowledged, revision);
    });
  }

  /** Checks a snapshot that was taken or is being sent. */
  snapshotSeen(point: SnapshotPoint): void {
    hold(
      this.commits.term(point.index) === point.term,
      "a snapshot is its log",
      () => `a snapshot ends at ${point.index}/${point.term}, which is not committed`,
    );
    const conf = this.commits.confAt(point.index)?.conf;
    hold(
      conf !== undefined && sameConf(conf, point.conf),
      "a snapshot is its log",
      () =>
        `the snapshot at ${point.index} has the membership ${JSON.stringify(point.conf)} instead of ${JSON.stringify(conf)}`,
    );
  }

  /**
   * Checks the effects of one step.
   *
   * @param status - the status of the node whose code ran; undefined if it is not running or the step belonged to no node
   */
  afterStep(status: Status | undefined): void {
    const batches = this.#batches;
    const sent = this.#messages;
    const checks = this.#checks;
    for (const { id, batch } of batches) {
      this.#recordBatch(this.#views.get(id)!, batch);
    }
    for (const { messages } of sent) {
      this.#recordEntries(messages);
    }
    if (status !== undefined) {
      this.#checkStatus(this.#views.get(status.id)!, status);
    }
    if (batches.length > 0) {
      this.#batches = [];
      for (const { id, batch } of batches) {
        this.#checkBatch(this.#views.get(id)!, batch);
      }
    }
    if (sent.length > 0) {
      this.#messages = [];
      for (const { id, messages } of sent) {
        const view = this.#views.get(id)!;
        for (const message of messages) {
          this.#checkMessage(view, message);
        }
      }
    }
    if (checks.length > 0) {
      this.#checks = [];
      for (const check of checks) {
        check();
      }
    }
  }

  /**
   * Checks every durable entry on every node: it must be a known entry and, up to that node's commit index, the committed
   * one. This is O(nodes × entries), so it runs only about every 64 steps.
   */
  sweep(): void {
    for (const { id, image } of this.#views.values()) {
      const commit = image.hardState?.commit ?? 0;
      for (const entry of image.entries) {
        const fact = this.entries.find(entry.index, entry.term);
        if (fact === undefined || (fact.entry !== entry && !isSame(fact.entry, entry))) {
          violate("log matching", `${id} holds an unknown entry at ${entry.index}/${entry.term}`);
        }
        if (entry.index <= commit && entry.term !== this.commits.term(entry.index)) {
          violate(
            "state machine safety",
            `${id} holds term ${entry.term} instead of the committed ${entry.index}/${this.commits.term(entry.index)}`,
          );
        }
      }
    }
  }

  /** Checks a node's peak queue sizes. The node tracks the peaks itself, so an occasional check is enough. */
  measured(id: NodeId, metrics: Readonly<RaftMetrics>): void {
    const { maxEntryBytes, maxInboxMessages, maxPendingBytes, maxPendingProposals } = this.#limits;
    const { inboxMessagesMax, pendingBytesMax, pendingProposalsMax } = metrics;
    if (
      inboxMessagesMax > maxInboxMessages ||
      pendingProposalsMax > maxPendingProposals ||
      pendingBytesMax > Math.max(maxPendingBytes, maxEntryBytes)
    ) {
      violate(
        "bounds",
        `${id} exceeds its bounds: ${inboxMessagesMax} messages, ${pendingProposalsMax} proposals ` +
          `of ${pendingBytesMax} bytes`,
      );
    }
  }

  // ── Writes ────────────────────────────────────────────────────────────────────────────────────────────────────

  #recordBatch({ image }: View, { entries, reset }: LogBatch): void {
    let prevTerm: Term | undefined;
    if (entries.length > 0) {
      prevTerm = reset === undefined ? termIn(image, entries[0]!.index - 1) : reset.term;
    }
    for (const entry of entries) {
      this.entries.record(entry, prevTerm);
      prevTerm = entry.term;
    }
  }

  #recordEntries(messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.type !== "append") {
        continue;
      }
      let { prevTerm } = message;
      for (const entry of message.entries) {
        this.entries.record(entry, prevTerm);
        prevTerm = entry.term;
      }
    }
  }

  #checkBatch(view: View, batch: LogBatch): void {
    const { id, image } = view;
    const before = image.hardState ?? initialHardState;
    const { commit, term, votedFor } = batch.hardState;
    hold(
      term > before.term ||
        (term === before.term && (before.votedFor === undefined || votedFor === before.votedFor)),
      "term, vote and commit never go back",
      () => `${id} went from term and vote ${before.term}/${before.votedFor} to ${term}/${votedFor}`,
    );
    hold(
      commit >= before.commit && commit <= this.commits.last,
      "term, vote and commit never go back",
      () => `${id} wrote the commit index ${commit}, outside ${before.commit} to ${this.commits.last}`,
    );
    this.#checkOverwritten(view, batch);
    for (const entry of batch.entries) {
      if (entry.type === "config") {
        this.#checkChange(view, batch, entry);
      }
    }
  }

  /**
   * Checks that a leader overwrites nothing, and that a committed entry that is durable on a node stays there.
   *
   * There is one exception (Figure 8, with late messages). A node that has not reached the committing leader's term was not
   * part of its quorum, and may still accept entries from a leader of an earlier term. That leader may have been elected
   * without the entry before it was committed. Its entries can never be committed.
   */
  #checkOverwritten({ id, image }: View, { entries, hardState, reset }: LogBatch): void {
    const from = reset?.index ?? entries[0]?.index ?? image.lastIndex + 1;
    hold(
      this.elections.leader(hardState.term) !== id || (reset === undefined && from > image.lastIndex),
      "leaders only append",
      () =>
        `leader ${id} of term ${hardState.term} overwrote its log from ${from}; it ended at ${image.lastIndex}`,
    );
    if (reset !== undefined) {
      hold(
        this.commits.term(reset.index) === reset.term,
        "a snapshot is its log",
        () => `${id} reset its log to ${reset.index}/${reset.term}, which is not committed`,
      );
    }
    const last = Math.min(image.lastIndex, this.commits.last);
    const termBefore = image.hardState?.term ?? 0;
    const newTerm = reset === undefined ? (entries.at(-1)?.term ?? 0) : Number.POSITIVE_INFINITY;
    for (let index = Math.max(from, image.base.index + 1); index <= last; index++) {
      const committed = this.commits.term(index);
      if (termIn(image, index) !== committed) {
        continue;
      }
      const first = entries[0]?.index ?? index + 1;
      const now = reset !== undefined && index <= reset.index ? committed : entries[index - first]?.term;
      hold(
        now === committed || Math.max(termBefore, newTerm) < this.commits.leaderTerm(index)!,
        "state machine safety",
        () => `${id} replaced committed entry ${index}/${committed} by ${now}`,
      );
    }
  }

  /**
   * Checks that consecutive memberships share a quorum, and that the first is committed before the second is appended (§6).
   * The leader must also have committed an entry of its own term, which is the 2015 correction to the thesis.
   */
  #checkChange({ id, image }: View, batch: LogBatch, entry: Entry): void {
    const fact = this.entries.record(entry, undefined);
    if (fact.ruled) {
      return;
    }
    fact.ruled = true;
    hold(
      this.commits.hasCommitted(entry.term),
      "one change of membership at a time",
      () =>
        `the leader of term ${entry.term} had committed no entry of its term when it changed the ` +
        `membership at ${entry.index}`,
    );
    const before =
      findConfig(batch.entries, entry.index) ??
      (batch.reset === undefined ? findConfig(image.entries, batch.entries[0]!.index) : undefined);
    const previous =
      before === undefined
        ? this.commits.confAt(batch.reset?.index ?? image.base.index)
        : { index: before.index, conf: this.entries.record(before, undefined).conf! };
    if (previous === undefined) {
      return;
    }
    hold(
      previous.index <= this.commits.last,
      "one change of membership at a time",
      () => `${id} changed the membership at ${entry.index} before ${previous.index} was committed`,
    );
    hold(
      follows(previous.conf, fact.conf!),
      "one change of membership at a time",
      () => `the membership ${JSON.stringify(fact.conf)} cannot follow ${JSON.stringify(previous.conf)}`,
    );
    const { voters } = fact.conf!;
    if (voters.join("\n") !== previous.conf.voters.join("\n")) {
      this.changes.votersChanged(this.elections.leader(entry.term) ?? id, entry, voters);
    }
  }

  // ── Node status ───────────────────────────────────────────────────────────────────────────────────────────────

  #checkStatus(view: View, status: Status): void {
    const { applied, committed, conf, role, term } = status;
    const leads = role === "leader";
    if (leads) {
      this.#checkBounds(status);
    }
    if (
      term === view.term &&
      committed === view.committed &&
      applied === view.applied &&
      leads === view.leads &&
      conf === view.conf
    ) {
      return;
    }
    if (
      term < Math.max(view.term, view.image.hardState?.term ?? 0) ||
      committed < view.committed ||
      applied < view.applied
    ) {
      violate(
        "term, vote and commit never go back",
        `${view.id} went back from term ${view.term}, commit ${view.committed}, applied ${view.applied} ` +
          `to ${term}, ${committed}, ${applied}`,
      );
    }
    this.#checkConf(view, status);
    if (leads && this.elections.led(term, view.id)) {
      this.#checkComplete(view, term);
    }
    // The leader may have committed and stepped down in the same turn, possibly to a later term.
    if (view.leads && committed > (view.term === term ? view.committed : this.commits.last)) {
      this.#checkCommit(view, committed, view.term, conf);
    }
    if (committed > this.commits.last) {
      violate(
        "commit by a quorum of the term",
        `${view.id} has the commit index ${committed}, but only ${this.commits.last} is committed`,
      );
    }
    this.#checkApplied(view, status);
    view.term = term;
    view.committed = committed;
    view.applied = applied;
    view.leads = leads;
    view.conf = conf;
  }

  /** Checks a node's membership against its log entry. This waits until the entry is durable, when its term is known. */
  #checkConf(view: View, { base, conf, confIndex, stable }: Status): void {
    const { id, image, checkedConf } = view;
    const isBefore = confIndex <= Math.max(base.index, image.base.index);
    if (checkedConf === conf || isBefore || confIndex > stable) {
      return;
    }
    view.checkedConf = conf;
    const fact = this.entries.find(confIndex, termIn(image, confIndex) ?? 0);
    if (fact?.conf === undefined || !sameConf(fact.conf, conf)) {
      violate(
        "one change of membership at a time",
        `${id} uses ${JSON.stringify(conf)} instead of the membership at ${confIndex}`,
      );
    }
  }

  #checkComplete({ id, image }: View, term: Term): void {
    const last = this.commits.lastBefore(term);
    hold(
      image.base.index >= last || termIn(image, last) === this.commits.term(last),
      "leader completeness",
      () => `leader ${id} of term ${term} lacks committed entry ${last}/${this.commits.term(last)}`,
    );
  }

  #checkCommit(view: View, committed: LogIndex, term: Term, conf: ConfState | undefined): void {
    hold(
      this.entries.find(committed, term) !== undefined,
      "commit by a quorum of the term",
      () => `leader ${view.id} of term ${term} committed entry ${committed}, which is of another term`,
    );
    // In one turn a leader may commit under one membership and append the next.
    hold(
      (conf !== undefined && this.#isDurable(conf, committed, term)) ||
        (view.conf !== undefined && this.#isDurable(view.conf, committed, term)),
      "commit by a quorum of the term",
      () => `committed entry ${committed}/${term} is not durable on a quorum of ${JSON.stringify(conf)}`,
    );
    this.commits.commit(committed, term);
  }

  #isDurable(conf: ConfState, index: LogIndex, term: Term): boolean {
    const isMajority = (voters: readonly NodeId[]): boolean => {
      const count = voters.filter((id) => this.#hasStored(id, index, term)).length;
      return count > voters.length / 2;
    };
    return isMajority(conf.voters) && (!isJoint(conf) || isMajority(conf.votersOutgoing));
  }

  #hasStored(id: NodeId, index: LogIndex, term: Term): boolean {
    const view = this.#views.get(id);
    const has = (image: LogImage): boolean => image.base.index >= index || termIn(image, index) === term;
    return view !== undefined && (has(view.image) || view.lost.some(has));
  }

  #checkApplied({ applied: before, id, image }: View, { applied, base, committed }: Status): void {
    if (applied > committed && applied >= base.index) {
      violate("state machine safety", `${id} applied entry ${applied}, beyond its commit index ${committed}`);
    }
    // Entries up to the base are covered by a snapshot, even if the durable log does not reflect that yet.
    for (let index = Math.max(before, image.base.index, base.index) + 1; index <= applied; index++) {
      const term = termIn(image, index);
      if (term === undefined || term !== this.commits.term(index)) {
        violate(
          "state machine safety",
          `${id} applied term ${term} instead of the committed ${index}/${this.commits.term(index)}`,
        );
      }
    }
  }

  #checkBounds({ id, pendingReads, progress, uncommittedBytes }: Status): void {
    const { maxEntryBytes, maxInflightMessages, maxPendingReads, maxUncommittedBytes } = this.#limits;
    const { maxInflightBytes, maxMessageBytes } = this.#limits;
    if (uncommittedBytes > Math.max(maxUncommittedBytes, maxEntryBytes) || pendingReads > maxPendingReads) {
      violate("bounds", `${id} exceeds its bounds: ${uncommittedBytes} bytes and ${pendingReads} reads`);
    }
    // The last message may exceed the window's byte limit, and a single entry may exceed the message limit.
    const maxBytes = maxInflightBytes + Math.max(maxMessageBytes, maxEntryBytes + ENTRY_OVERHEAD_BYTES);
    for (const { inflightBytes, inflightMessages, match, next } of progress) {
      if (inflightMessages > maxInflightMessages || inflightBytes > maxBytes || match >= next) {
        violate(
          "bounds",
          `${id} exceeds its window: ${inflightMessages} messages of ${inflightBytes} bytes, ` +
            `${match} to ${next}`,
        );
      }
    }
  }

  // ── Sent messages ─────────────────────────────────────────────────────────────────────────────────────────────

  #checkMessage(view: View, message: Message): void {
    const { id, image, life } = view;
    const durable = image.hardState ?? initialHardState;
    const { from, term, to, type } = message;
    // A pre-vote carries a term that no node has adopted yet, and a state hash does not depend on the term.
    if (durable.term < term && type !== "preVote" && type !== "preVoteResponse" && type !== "stateHash") {
      violate(
        "sent is durable",
        `${id} sent ${type} in term ${term} while only term ${durable.term} was durable`,
      );
    }
    switch (message.type) {
      case "vote":
        this.#checkVote(view, term, from, type);
        this.elections.voted(`${id}#${life}`, term, from);
        return;
      case "voteResponse":
        if (message.granted) {
          this.#checkVote(view, term, to, type);
          this.elections.voted(`${id}#${life}`, term, to);
        }
        return;
      case "appendResponse":
        this.#checkAccepted(view, message);
        return;
      case "append":
        this.elections.led(term, id);
        // The last messages of a failing node may announce commits that never appeared in its status.
        if (message.commit > this.commits.last) {
          this.#checkCommit(view, message.commit, term, view.conf);
        }
        return;
      case "heartbeat":
        this.elections.led(term, id);
        return;
      case "snapshot":
        this.elections.led(term, id);
        this.snapshotSeen(message.snapshot);
        return;
      default:
        return;
    }
  }

  #checkVote({ id, image }: View, term: Term, candidate: NodeId, type: string): void {
    const durable = image.hardState ?? initialHardState;
    hold(
      durable.term !== term || durable.votedFor === candidate,
      "sent is durable",
      () => `${id} sent ${type} in term ${term} while its durable vote was ${durable.votedFor}`,
    );
  }

  #checkAccepted({ id, image }: View, { hint, index, term }: AppendResponse): void {
    if (hint === undefined && image.hardState?.term === term) {
      hold(
        image.lastIndex >= index,
        "sent is durable",
        () => `${id} acknowledged entry ${index} while its durable log ended at ${image.lastIndex}`,
      );
    }
  }
}

/**
 * Returns whether one membership may follow another, which requires that they share one half (§6). While the membership is
 * joint, the outgoing half must stay the same. It ends with the new voters, or with the old ones if the change is undone.
 */
function follows(before: ConfState, after: ConfState): boolean {
  const same = (a: readonly NodeId[], b: readonly NodeId[]): boolean => a.join("\n") === b.join("\n");
  const outgoing = isJoint(before) ? before.votersOutgoing : before.voters;
  return isJoint(after)
    ? same(after.votersOutgoing, outgoing)
    : same(after.voters, before.voters) || same(after.voters, outgoing);
}

/** The newest membership in a log before `index`. */
function findConfig(entries: readonly Entry[], index: LogIndex): Entry | undefined {
  return entries.findLast((entry) => entry.type === "config" && entry.index < index);
}
