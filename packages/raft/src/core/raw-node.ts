import { assertCommand, assertSteps } from "../arguments.ts";
import type { ConfChange } from "../conf-change.ts";
import { emptyConfState } from "../conf-state.ts";
import type { Entry, LogIndex, LogPosition, NodeId, Proposal, Term } from "../entry.ts";
import { invariant, RaftError } from "../errors.ts";
import { type HardState, initialHardState } from "../hard-state.ts";
import type { LogBatch, LogState } from "../log-store.ts";
import type { Message, SnapshotMessage } from "../message.ts";
import type { SnapshotMeta, SnapshotPoint } from "../snapshot.ts";
import type { ConfAt } from "./conf-history.ts";
import { campaign } from "./election.ts";
import type { Leader } from "./leader.ts";
import { RaftLog } from "./log.ts";
import { type RawNodeOptionsInput, resolveRawNodeOptions } from "./options.ts";
import { Raft } from "./raft.ts";
import type { Application, Ready, SoftState } from "./ready.ts";
import type { ProgressStatus, Status } from "./status.ts";

/** The initial state of a `RawNode`. */
export interface RawNodeState {
  /** From `LogStore.open`. */
  readonly log: LogState;
  /** The newest snapshot in the store. Its index must be at least that of the log's base. */
  readonly snapshot?: SnapshotMeta | undefined;
  /** The last index in the state machine: 0 if it is new, that of `snapshot` if it was restored, or a later one if it is on disk. */
  readonly applied: LogIndex;
  /** The timestamp of the last command in the log, for {@link RawNode.timestampMs}. Default 0. */
  readonly timestampMs?: number;
}

/**
 * One server of a Raft cluster as a deterministic state machine without I/O, timers and clock. Inputs are method calls; {@link
 * ready} returns the operations to perform, and further calls report their completion.
 *
 * Not reentrant. After a RAFT_INVARIANT error it must not be used any more.
 */
export class RawNode {
  readonly #raft: Raft;
  /** The hard state of the append in progress, if any. */
  #writing: HardState | undefined;
  /** The last index of the batch being applied; 0 when the state machine is idle. */
  #applying: LogIndex = 0;
  /** The id of the pending read of entries to apply, or 0 for none. Its result is kept in `#toApply`. */
  #applyFetch = 0;
  #toApply: readonly Entry[] = [];
  #softState: SoftState;

  /**
   * @throws {RaftError} RAFT_LOG_CORRUPT when the state is inconsistent; RAFT_SNAPSHOT_MISSING when the log was
   *   compacted and there is no snapshot
   * @throws {RangeError} or {TypeError} when an option is out of its range
   */
  constructor(
    input: RawNodeOptionsInput,
    { log: logState, snapshot, applied, timestampMs = 0 }: RawNodeState,
  ) {
    const options = resolveRawNodeOptions(input);
    if (logState.base.index > (snapshot?.index ?? 0)) {
      throw new RaftError(
        "RAFT_SNAPSHOT_MISSING",
        `the log is compacted up to ${logState.base.index}, but the newest snapshot is at ${snapshot?.index ?? "none"}`,
        { index: logState.base.index },
      );
    }
    // The snapshot may be newer than the base; the memberships in later entries replace its own.
    const base =
      snapshot === undefined
        ? { index: 0, conf: emptyConfState }
        : { index: Math.min(snapshot.confIndex, logState.base.index), conf: snapshot.conf };
    const log = new RaftLog({
      state: logState,
      base,
      applied: 0,
      maxCachedBytes: options.maxCachedBytes,
      timestampMs: Math.max(timestampMs, snapshot?.timestampMs ?? 0),
    });
    this.#raft = new Raft(options, logState.hardState ?? initialHardState, log, snapshot);
    this.#recover(snapshot, applied);
    this.#softState = this.#currentSoftState();
  }

  // ── Inputs ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Advances the time by one tick. */
  tick(): void {
    this.#raft.tick();
  }

  /**
   * Handles a message of another node.
   *
   * @throws {RaftError} RAFT_WRONG_NODE, RAFT_MALFORMED, RAFT_INDEX_OVERFLOW or RAFT_TERM_FAR_AHEAD: the message is
   *   refused and nothing has changed. RAFT_INVARIANT: stop the node
   */
  step(message: Message): void {
    this.#raft.step(message);
  }

  /**
   * Appends all proposals or none to the leader's log. They are committed when {@link ready} returns them to be applied at the
   * same index and term. Another term at that index means that they are lost.
   *
   * @returns the position of the first; the others follow it
   * @throws {RaftError} RAFT_NOT_LEADER, RAFT_TRANSFER_IN_PROGRESS, RAFT_PROPOSAL_TOO_LARGE or RAFT_OVERLOADED
   */
  propose(proposals: readonly Proposal[]): LogPosition {
    for (const { data } of proposals) {
      assertCommand(data);
    }
    return this.#leader().propose(proposals);
  }

  /**
   * Sends proposals to the leader. {@link ready} returns the response as an outcome, unless a message is lost.
   *
   * @param requestId - the id of the response
   * @throws {RaftError} RAFT_NOT_LEADER when no leader is known
   */
  forwardProposals(requestId: number, proposals: readonly Proposal[]): void {
    for (const { data } of proposals) {
      assertCommand(data);
    }
    const { id, term } = this.#raft;
    this.#raft.outbox.send({
      type: "propose",
      from: id,
      to: this.#knownLeader(),
      term,
      requestId,
      proposals,
    });
  }

  /**
   * Appends a change of membership to the leader's log. It takes effect immediately and is final when committed; for a change of
   * voters, the leader appends a second entry that ends the joint membership.
   *
   * It does not check that the new voters are running. Prefer {@link requestConfChange}, which does.
   *
   * @throws {RaftError} RAFT_NOT_LEADER, RAFT_CHANGE_IN_PROGRESS, RAFT_CHANGE_REFUSED or RAFT_TRANSFER_IN_PROGRESS
   */
  proposeConfChange(change: ConfChange): LogPosition {
    return this.#leader().proposeChange(change);
  }

  /**
   * As {@link proposeConfChange}, but appends a change of voters only when a majority of the new voters has responded to a
   * heartbeat. If that takes more than two election timeouts, the outcome is RAFT_CHANGE_REFUSED.
   *
   * @returns the position of a change that needs no responses. Otherwise {@link ready} returns an outcome for `requestId`
   * @throws {RaftError} as {@link proposeConfChange}
   */
  requestConfChange(requestId: number, change: ConfChange): LogPosition | undefined {
    return this.#leader().requestChange({ from: this.#raft.id, requestId, change });
  }

  /** As {@link forwardProposals}, for a change of membership. The leader handles it as in {@link requestConfChange}. */
  forwardConfChange(requestId: number, change: ConfChange): void {
    assertSteps(change.steps);
    const { id, term } = this.#raft;
    this.#raft.outbox.send({
      type: "proposeChange",
      from: id,
      to: this.#knownLeader(),
      term,
      requestId,
      change,
    });
  }

  /**
   * Requests a read index (§8), on a follower from the leader. {@link ready} returns the response as a read state, unless a
   * message is lost: ask again when the leader changes or after a timeout.
   *
   * @throws {RaftError} RAFT_NOT_LEADER when no leader is known; RAFT_OVERLOADED when too many reads are pending
   */
  readIndex(requestId: number): void {
    const { id, leader, term } = this.#raft;
    if (leader !== undefined) {
      leader.readIndex({ from: id, requestId });
    } else {
      this.#raft.outbox.send({ type: "readIndex", from: id, to: this.#knownLeader(), term, requestId });
    }
  }

  /**
   * Transfers leadership to another voter: waits until it has the complete log, then lets it start an election. Proposals are
   * refused meanwhile; after an election timeout the leader cancels the transfer. A follower forwards the request to the leader.
   *
   * @throws {RaftError} RAFT_NOT_LEADER when no leader is known; on the leader also RAFT_TRANSFER_REFUSED when the
   *   target is a learner, no member or the leader itself, and RAFT_TRANSFER_IN_PROGRESS
   */
  transferLeadership(target: NodeId): void {
    const { id, leader, term } = this.#raft;
    if (leader !== undefined) {
      leader.transfer(target);
    } else {
      this.#raft.outbox.send({ type: "transferLeadership", from: id, to: this.#knownLeader(), term, target });
    }
  }

  /** Starts an election now, if this node is electable and not the leader. */
  campaign(): void {
    const raft = this.#raft;
    if (raft.leader === undefined && raft.promotable) {
      campaign(raft, raft.options.preVote ? "preVote" : "vote");
    }
  }

  /** Steps down now, in favour of a reachable voter if there is one. Call it when the leader can no longer work. */
  resign(): void {
    this.#raft.leader?.resign();
  }

  /** Reports that messages to a member were probably lost. */
  reportUnreachable(id: NodeId): void {
    this.#raft.leader?.replicator.unreachable(id);
  }

  /** Reports whether the bytes of a `snapshot` message reached the member. Required for each such message. */
  reportSnapshot(id: NodeId, ok: boolean): void {
    this.#raft.leader?.replicator.snapshotSent(id, ok);
  }

  /**
   * Marks the state machine as invalid. From now on nothing is applied to it, and this node sends no snapshot of it, until a
   * snapshot of another node, of at least the index that is applied or being applied now, has replaced it. Log and vote stay
   * valid: this node votes and acknowledges as before. Idempotent.
   */
  rebuild(): void {
    const raft = this.#raft;
    raft.rebuildFrom ??= Math.max(raft.log.applied, this.#applying);
  }

  /** See {@link Status.rebuildFrom}. */
  get rebuildFrom(): LogIndex | undefined {
    return this.#raft.rebuildFrom;
  }

  /** The newest snapshot in this node's store; undefined when there is none. */
  get newestSnapshot(): SnapshotMeta | undefined {
    return this.#raft.snapshot;
  }

  /**
   * Returns the message with which the leader sends a snapshot that a member requested, regardless of that member's log.
   *
   * @returns undefined when this node is not the leader, has an invalid state machine, or does not know the member
   */
  snapshotMessage(to: NodeId, snapshot: SnapshotMeta): SnapshotMessage | undefined {
    const { id, leader, rebuildFrom, term } = this.#raft;
    const session = leader?.replicator.get(to)?.session;
    return session === undefined || rebuildFrom !== undefined
      ? undefined
      : { type: "snapshot", from: id, to, term, session, snapshot };
  }

  // ── Completions ───────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Reports that the append of the last {@link Ready} is durable. If it failed, stop the node instead.
   */
  appended(): void {
    const raft = this.#raft;
    invariant(this.#writing !== undefined, "no append is in progress");
    raft.durable = this.#writing;
    this.#writing = undefined;
    raft.log.endWrite();
    for (const message of raft.outbox.endWrite(raft.id)) {
      raft.step(message);
    }
    raft.leader?.maybeCommit();
  }

  /** Reports that the state machine has completed {@link Ready.apply}. */
  applied(index: LogIndex): void {
    const raft = this.#raft;
    invariant(
      this.#applying !== 0 && index === this.#applying,
      `entry ${index} is reported as applied, but the batch in progress ends at ${this.#applying}`,
    );
    this.#applying = 0;
    if (raft.restoring?.index === index) {
      raft.restoring = undefined;
      if (raft.rebuildFrom !== undefined && index >= raft.rebuildFrom) {
        raft.rebuildFrom = undefined;
      }
    }
    // A newer snapshot may have arrived meanwhile.
    if (index > raft.log.applied) {
      raft.log.appliedTo(index);
    }
  }

  /**
   * Delivers the entries for a request in {@link Ready.fetches}.
   *
   * @param entries - empty when they were compacted meanwhile
   */
  fetched(id: number, entries: readonly Entry[]): void {
    if (this.#raft.fetches.end(id, entries)) {
      this.#applyFetch = 0;
      this.#toApply = entries;
    }
  }

  /**
   * Reports that a snapshot of this node is durable, and compacts the log before it except the trailing entries.
   *
   * @param keptAfter - the entries after this index stay too
   * @returns the position for `LogStore.compact`; undefined when there is nothing to compact
   */
  snapshotSaved(snapshot: SnapshotMeta, keptAfter: LogIndex = snapshot.index): LogPosition | undefined {
    const raft = this.#raft;
    if (raft.snapshot !== undefined && snapshot.index <= raft.snapshot.index) {
      return undefined;
    }
    raft.snapshot = snapshot;
    const index = Math.min(
      snapshot.index - raft.options.trailingEntries,
      keptAfter,
      raft.log.applied,
      raft.log.stable,
    );
    if (index <= raft.log.base.index) {
      return undefined;
    }
    raft.log.compact(index);
    return raft.log.base;
  }

  // ── Outputs ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** The operations to perform; undefined when there are none. */
  ready(): Ready | undefined {
    const raft = this.#raft;
    raft.leader?.flush();
    const softState = this.#changedSoftState();
    const append = this.#beginAppend();
    if (append === undefined && this.#writing === undefined) {
      raft.outbox.settle();
    }
    const messages = raft.outbox.take(raft.termDurable);
    const apply = this.#beginApply();
    const fetches = raft.fetches.take();
    const { readStates, outcomes } = raft;
    if (
      softState === undefined &&
      append === undefined &&
      apply === undefined &&
      messages.length + fetches.length + readStates.length + outcomes.length === 0
    ) {
      return undefined;
    }
    raft.readStates = [];
    raft.outcomes = [];
    return { softState, messages, append, apply, fetches, readStates, outcomes };
  }

  /**
   * The position and membership for a snapshot of the state machine at `index`, which is applied and not before the log's base.
   */
  snapshotPoint(index: LogIndex): SnapshotPoint {
    const { log } = this.#raft;
    const term = log.term(index);
    invariant(
      term !== undefined && index <= log.applied,
      `expected an index from ${log.base.index} to ${log.applied}, got ${index}`,
    );
    const { index: confIndex, conf } = log.confAt(index);
    const { timestampMs } = log;
    return { index, term, conf, confIndex, ...(timestampMs > 0 && { timestampMs }) };
  }

  /** The latest timestamp of a command that this node has had. A driver gives new proposals at least this one. */
  get timestampMs(): number {
    return this.#raft.log.timestampMs;
  }

  /** The current membership and the index of its entry. */
  get conf(): ConfAt {
    return this.#raft.log.conf;
  }

  /** The latest term that this node has seen. */
  get term(): Term {
    return this.#raft.term;
  }

  /** The leader of the term, if known; possibly this node. */
  get leaderId(): NodeId | undefined {
    return this.#raft.leaderId;
  }

  /** Whether this node knows that an entry of the current term is committed. */
  get termCommitted(): boolean {
    const { log, term } = this.#raft;
    return log.term(log.committed) === term;
  }

  /** The status of the node. O(members). */
  status(): Status {
    const { id, leader, leaderId, log, rebuildFrom, role, term, votedFor } = this.#raft;
    const { index: confIndex, conf } = log.conf;
    return {
      id,
      role: role.kind,
      term,
      votedFor,
      leaderId,
      base: log.base,
      last: log.last,
      stable: log.stable,
      committed: log.committed,
      applied: log.applied,
      rebuildFrom,
      conf,
      confIndex,
      committedConf: log.committedConf,
      cachedBytes: log.cachedBytes,
      uncommittedBytes: leader?.uncommitted.bytes ?? 0,
      pendingReads: leader?.reads.size ?? 0,
      transferTarget: leader?.transferTarget,
      progress: leader === undefined ? [] : progressStatus(leader),
    };
  }

  // ── Private ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** Reconciles the log with the snapshot. After a crash, the log may not reflect the newest snapshot yet. */
  #recover(snapshot: SnapshotMeta | undefined, applied: LogIndex): void {
    const raft = this.#raft;
    const { log } = raft;
    if (snapshot !== undefined) {
      if (snapshot.term > raft.term) {
        raft.raiseTerm(snapshot.term);
      }
      if (log.has(snapshot)) {
        log.commitTo(snapshot.index);
      } else if (snapshot.index > log.committed) {
        // The node stopped after it stored the snapshot and before it reset the log.
        log.reset(snapshot);
      } else {
        throw new RaftError(
          "RAFT_LOG_CORRUPT",
          `the snapshot has term ${snapshot.term} at committed entry ${snapshot.index}, but the log has term ${log.term(snapshot.index)}`,
          { index: snapshot.index },
        );
      }
      if (applied < snapshot.index && applied < log.base.index) {
        raft.restoring = snapshot;
      }
    }
    assertInLog(applied, log.lastIndex);
    // The stored commit index may lag behind a state machine on disk.
    log.commitTo(applied);
    log.appliedTo(applied);
  }

  #leader(): Leader {
    const { leader, leaderId } = this.#raft;
    if (leader === undefined) {
      const message = leaderId === undefined ? NO_LEADER : `this node does not lead: ask ${leaderId}`;
      throw new RaftError("RAFT_NOT_LEADER", message, { leaderId });
    }
    return leader;
  }

  #knownLeader(): NodeId {
    const { leaderId } = this.#raft;
    if (leaderId === undefined) {
      throw new RaftError("RAFT_NOT_LEADER", NO_LEADER);
    }
    return leaderId;
  }

  #currentSoftState(): SoftState {
    const { leaderId, role, term } = this.#raft;
    return { role: role.kind, leaderId, term };
  }

  #changedSoftState(): SoftState | undefined {
    const now = this.#currentSoftState();
    const before = this.#softState;
    if (now.role === before.role && now.leaderId === before.leaderId && now.term === before.term) {
      return undefined;
    }
    this.#softState = now;
    return now;
  }

  #beginAppend(): LogBatch | undefined {
    const raft = this.#raft;
    if (this.#writing !== undefined || (raft.termDurable && !raft.log.dirty)) {
      return undefined;
    }
    const { reset, entries } = raft.log.beginWrite();
    raft.outbox.beginWrite(raft.termDurable);
    this.#writing = raft.hardState;
    return { hardState: this.#writing, reset, entries };
  }

  #beginApply(): Application | undefined {
    const { log, restoring } = this.#raft;
    if (this.#applying !== 0) {
      return undefined;
    }
    if (restoring !== undefined) {
      // The reset of the log to this snapshot must be durable before the snapshot is restored.
      if (log.resetPending) {
        return undefined;
      }
      this.#applying = restoring.index;
      return { snapshot: restoring, index: restoring.index };
    }
    const entries = this.#raft.rebuildFrom === undefined ? this.#entriesToApply() : [];
    if (entries.length === 0) {
      return undefined;
    }
    this.#applying = entries[entries.length - 1]!.index;
    return { entries, index: this.#applying };
  }

  #entriesToApply(): readonly Entry[] {
    const { fetches, log, options } = this.#raft;
    const next = log.applied + 1;
    const end = Math.min(log.committed, log.stable) + 1;
    if (next >= end) {
      return [];
    }
    const cached = log.cached(next, end, options.maxApplyBytes);
    if (cached !== undefined) {
      return cached;
    }
    const fetched = this.#toApply;
    this.#toApply = [];
    if (fetched[0]?.index === next) {
      return fetched;
    }
    if (this.#applyFetch === 0) {
      this.#applyFetch = fetches.ask(undefined, next, end, options.maxApplyBytes);
    }
    return [];
  }
}

/** @throws {RaftError} RAFT_LOG_CORRUPT if the state machine has applied entries that the log lacks */
export function assertInLog(applied: LogIndex, lastIndex: LogIndex): void {
  if (applied <= lastIndex) return;
  throw new RaftError(
    "RAFT_LOG_CORRUPT",
    `the state machine is at entry ${applied}, but the log ends at ${lastIndex}: they do not belong together, so start with both or neither`,
    { index: applied },
  );
}

const NO_LEADER = "no leader is known: try again after an election";

function progressStatus({ replicator }: Leader): ProgressStatus[] {
  return [...replicator.members.values()].map((progress) => ({
    id: progress.id,
    state: progress.state,
    session: progress.session,
    match: progress.match,
    applied: progress.applied,
    next: progress.next,
    inflightMessages: progress.inflights.count,
    inflightBytes: progress.inflights.bytes,
    recentlyActive: progress.recentlyActive,
    paused: progress.paused,
    pendingSnapshot: progress.pendingSnapshot,
  }));
}
