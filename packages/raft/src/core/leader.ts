import type { ConfChange } from "../conf-change.ts";
import { type ConfState, encodeConfState, isJoint, isVoter, membersOf } from "../conf-state.ts";
import type { Entry, EntryType, LogIndex, LogPosition, NodeId, Proposal } from "../entry.ts";
import { orRefusal, RaftError } from "../errors.ts";
import type { AppendResponse, HeartbeatResponse } from "../message.ts";
import { applyChange, leaveJoint } from "./confchange/changer.ts";
import { VoterCheck } from "./confchange/voter-check.ts";
import { quorumIndex, quorumVote } from "./quorum/joint.ts";
import { ReadQueue, type ReadRequest } from "./read-queue.ts";
import { Replicator } from "./replicator.ts";
import type { Requester, ServerState } from "./server-state.ts";
import type { Progress } from "./tracker/progress.ts";
import { Uncommitted } from "./uncommitted.ts";

/** A pending transfer of leadership. */
interface Transfer {
  readonly target: NodeId;
  ticks: number;
}

/** A change of membership that this node or a follower has requested. */
interface ChangeRequest extends Requester {
  readonly change: ConfChange;
}

/** The leader role of a server (§5.3, §6, §8). A new instance is created for each term. */
export class Leader {
  readonly kind = "leader";
  readonly reads: ReadQueue;
  readonly uncommitted: Uncommitted;
  readonly replicator: Replicator;
  readonly #raft: ServerState;
  /** The first entry of this leader's term; once it is committed, so is everything before it (§5.4.2). */
  #firstIndex: LogIndex = 0;
  #heartbeatElapsed = 0;
  #quorumElapsed = 0;
  #transfer: Transfer | undefined;
  /** The change that waits for responses from its voters. */
  #waitingChange: (ChangeRequest & { readonly check: VoterCheck }) | undefined;

  constructor(raft: ServerState) {
    this.#raft = raft;
    this.reads = new ReadQueue(raft.options.maxPendingReads);
    this.uncommitted = new Uncommitted(raft.options.maxUncommittedBytes);
    this.replicator = new Replicator(raft);
  }

  /** The target of the pending transfer. */
  get transferTarget(): NodeId | undefined {
    return this.#transfer?.target;
  }

  /** Whether an entry of this term is committed, so that the commit index includes all earlier commits. */
  get settled(): boolean {
    return this.#raft.log.committed >= this.#firstIndex;
  }

  /** Appends the first entry of the term (§8). */
  begin(): void {
    this.replicator.setMembers(membersOf(this.#raft.log.conf.conf), false);
    this.#firstIndex = this.#append("noop", NO_DATA, 0).index;
  }

  tick(): void {
    this.#heartbeatElapsed++;
    this.#quorumElapsed++;
    const { electionTicks, heartbeatTicks, checkQuorum } = this.#raft.options;
    this.#tickTransfer(electionTicks);
    if (this.#quorumElapsed >= electionTicks) {
      this.#quorumElapsed = 0;
      if (checkQuorum && !this.#hearsQuorum()) {
        this.#raft.becomeFollower(this.#raft.term, undefined);
        return;
      }
    }
    this.replicator.tick();
    if (this.#heartbeatElapsed >= heartbeatTicks) {
      this.#sendHeartbeats();
    }
    this.#waitingChange?.check.tick();
    this.#decideChange();
  }

  /** Refuses the waiting change, if any. Called when this node steps down. */
  end(): void {
    this.#answerChange(
      new RaftError("RAFT_NOT_LEADER", "this node lost the leadership before it made the change"),
    );
  }

  /**
   * Appends all proposals or none.
   *
   * @returns the position of the first; the others follow it
   * @throws {RaftError} RAFT_TRANSFER_IN_PROGRESS, RAFT_PROPOSAL_TOO_LARGE or RAFT_OVERLOADED
   */
  propose(proposals: readonly Proposal[]): LogPosition {
    if (proposals.length === 0) {
      throw new RangeError("the list of proposals is empty");
    }
    this.#refuseDuringTransfer();
    const { maxEntryBytes } = this.#raft.options;
    let bytes = 0;
    for (const { data } of proposals) {
      if (data.byteLength > maxEntryBytes) {
        throw new RaftError(
          "RAFT_PROPOSAL_TOO_LARGE",
          `expected a proposal of at most ${maxEntryBytes} bytes, got ${data.byteLength}`,
        );
      }
      bytes += data.byteLength;
    }
    if (!this.uncommitted.admits(bytes)) {
      throw new RaftError(
        "RAFT_OVERLOADED",
        `no room for ${bytes} bytes: ${this.uncommitted.bytes} are not committed yet`,
      );
    }
    const first = { index: this.#raft.log.lastIndex + 1, term: this.#raft.term };
    for (const { data, timestampMs } of proposals) {
      this.#append("command", data, timestampMs);
    }
    this.uncommitted.add(this.#raft.log.lastIndex, bytes);
    return first;
  }

  /**
   * Appends a change of membership, which takes effect immediately.
   *
   * Requires a committed entry of this term. Otherwise two leaders could change the same membership differently and both commit,
   * each by a majority unknown to the other. A joint membership that waits for a new voter can be changed; otherwise a voter that
   * never starts could not be removed.
   *
   * @throws {RaftError} RAFT_CHANGE_IN_PROGRESS, RAFT_CHANGE_REFUSED or RAFT_TRANSFER_IN_PROGRESS
   */
  proposeChange(change: ConfChange): LogPosition {
    return this.#append("config", encodeConfState(this.confAfter(change)), change.timestampMs);
  }

  /**
   * Appends a change of membership once a majority of its voters has responded; see {@link VoterCheck}.
   *
   * @returns its position if it needs no responses. Otherwise the requester gets the outcome later
   * @throws {RaftError} as {@link proposeChange}
   */
  requestChange({ from, requestId, change }: ChangeRequest): LogPosition | undefined {
    const waiting = this.#waitingChange;
    if (waiting !== undefined) {
      // Refusing a duplicated message would tell its sender that the change will not happen.
      if (waiting.from === from && waiting.requestId === requestId) {
        return undefined;
      }
      throw new RaftError(
        "RAFT_CHANGE_IN_PROGRESS",
        "another change of membership is waiting for its voters",
      );
    }
    const { voters } = this.confAfter(change);
    const current = this.#raft.log.conf.conf.voters;
    if (voters.length === current.length && voters.every((id) => current.includes(id))) {
      return this.proposeChange(change);
    }
    const check = new VoterCheck(this.#raft, voters, this.replicator.nextSession());
    if (check.passed) {
      return this.proposeChange(change);
    }
    this.#waitingChange = { from, requestId, change, check };
    check.sendHeartbeats();
    return undefined;
  }

  #decideChange(): void {
    const waiting = this.#waitingChange;
    if (waiting?.check.passed) {
      this.#answerChange(orRefusal(() => this.proposeChange(waiting.change)));
    } else if (waiting?.check.expired) {
      this.#answerChange(waiting.check.refusal());
    }
  }

  #answerChange(result: LogPosition | RaftError): void {
    if (this.#waitingChange !== undefined) {
      this.#raft.respond(this.#waitingChange, result);
      this.#waitingChange = undefined;
    }
  }

  /** Returns the membership that a change would give, if it is allowed now. @throws {RaftError} as {@link proposeChange} */
  confAfter(change: ConfChange): ConfState {
    this.#refuseDuringTransfer();
    const { log } = this.#raft;
    const { index, conf } = log.conf;
    if (!this.settled || index > log.committed) {
      throw new RaftError(
        "RAFT_CHANGE_IN_PROGRESS",
        this.settled
          ? `another change of membership, at ${index}, is not done yet`
          : "the leader has not committed an entry of its term yet",
      );
    }
    const next = applyChange(conf, change);
    this.#assertElectable(conf, next);
    return next;
  }

  /**
   * Refuses a change that could leave the cluster unable to elect a leader. A joining voter votes only for a candidate that
   * is adding it (see `handleVote`), so a majority of the incoming voters must be either new in this change or already
   * joined.
   */
  #assertElectable(conf: ConfState, { voters }: ConfState): void {
    const before = isJoint(conf) ? conf.votersOutgoing : conf.voters;
    const able = voters.filter((id) => !before.includes(id) || this.#hasJoined(id));
    if (able.length <= voters.length / 2) {
      throw new RaftError(
        "RAFT_CHANGE_REFUSED",
        `the voters ${voters} would have no majority: only [${able}] are new or have caught up once, as far as this leader has heard from them`,
        { reason: "unsafe" },
      );
    }
  }

  /**
   * Starts a transfer of leadership.
   *
   * @throws {RaftError} RAFT_TRANSFER_REFUSED when the target is not another voter; RAFT_TRANSFER_IN_PROGRESS when
   *   there is a transfer to another one
   */
  transfer(target: NodeId): void {
    const { id, log } = this.#raft;
    if (target === id || !log.conf.conf.voters.includes(target)) {
      throw new RaftError(
        "RAFT_TRANSFER_REFUSED",
        target === id
          ? "the target is the leader itself: choose another voter"
          : `${target} is not a voter, so it cannot lead`,
      );
    }
    if (this.#transfer !== undefined) {
      if (this.#transfer.target === target) {
        return;
      }
      this.#refuseDuringTransfer();
    }
    this.#transfer = { target, ticks: 0 };
    const progress = this.replicator.get(target)!;
    progress.due = true;
    this.#finishTransfer(progress);
  }

  /** Steps down in favour of the reachable voter with the longest log, if any. */
  resign(): void {
    const best = this.replicator.mostAdvanced(this.#raft.log.conf.conf.voters);
    // Before stepping down, send the commit index and then ask the successor to start an election.
    this.flush();
    if (best !== undefined) {
      this.#sendTimeoutNow(best.id);
    }
    this.#raft.becomeFollower(this.#raft.term, undefined);
  }

  /**
   * Starts a read: once the reader has applied the returned index, it sees everything that was committed at the time of the
   * request.
   *
   * @throws {RaftError} RAFT_OVERLOADED when it is a request of this node and too many are pending
   */
  readIndex(request: ReadRequest): void {
    const { id, log } = this.#raft;
    if (this.reads.full) {
      if (request.from !== id) {
        return;
      }
      throw new RaftError("RAFT_OVERLOADED", `${this.reads.size} reads are waiting already`);
    }
    if (this.settled) {
      this.reads.add(request, log.committed);
      this.#confirmReads();
    } else {
      this.reads.park(request);
    }
  }

  handleAppendResponse(message: AppendResponse): void {
    const { log } = this.#raft;
    const progress = this.replicator.answering(message.from, message.session);
    if (progress === undefined) {
      return;
    }
    if (message.index > log.lastIndex) {
      throw new RaftError(
        "RAFT_MALFORMED",
        `a follower answers about entry ${message.index}, but the log ends at ${log.lastIndex}`,
      );
    }
    progress.recentlyActive = true;
    const { joined } = progress;
    const { hint } = message;
    if (hint !== undefined) {
      if (progress.state === "probe" && message.index === progress.match) {
        this.replicator.restart(progress);
        return;
      }
      // Both sides skip whole terms: the follower cannot have this log's entries after the hint's term.
      const agreed = hint.index <= log.base.index ? hint.index : log.lastAtMost(hint.index, hint.term).index;
      progress.retreat(message.index, agreed);
      return;
    }
    const news = progress.advance(message.index);
    if (progress.joined && !joined) {
      this.#continueChange();
    }
    if (!news && !(progress.state === "probe" && progress.match === message.index)) {
      return;
    }
    this.replicator.accepted(progress, message.index);
    if (news) {
      this.maybeCommit();
    }
    if (this.#transfer?.target === progress.id) {
      this.#finishTransfer(progress);
    }
  }

  handleHeartbeatResponse(message: HeartbeatResponse): void {
    this.#waitingChange?.check.handleResponse(message);
    this.#decideChange();
    const progress = this.replicator.answering(message.from, message.session);
    if (progress === undefined) {
      return;
    }
    progress.recentlyActive = true;
    progress.applied = message.applied ?? progress.match;
    this.replicator.heard(progress);
    if (message.readSequence > progress.readSequence) {
      progress.readSequence = Math.min(message.readSequence, this.reads.sequence);
      this.#confirmReads();
    }
  }

  /**
   * Commits the entries that a quorum has, if they include one of this term (§5.4.2). It also runs after each local write.
   */
  maybeCommit(): void {
    const { log, term } = this.#raft;
    const index = quorumIndex(log.conf.conf, (id) => this.#matchOf(id));
    if (index <= log.committed || log.term(index) !== term) {
      return;
    }
    const wasSettled = this.settled;
    log.commitTo(index);
    this.uncommitted.commitTo(index);
    if (!wasSettled && this.settled) {
      this.reads.unpark(log.committed);
      this.#confirmReads();
    }
    this.#continueChange();
  }

  /** Sends pending entries, the commit index, and the heartbeats that reads wait for. */
  flush(): void {
    if (this.reads.due) {
      this.#sendHeartbeats();
    }
    this.replicator.flush();
  }

  /**
   * Ends a joint membership once it is committed and all new voters have joined, and steps down once a membership without this
   * node is committed. Depends only on the log and the followers, so that a new leader can complete it.
   *
   * A joining voter votes only while the membership is joint (see `handleVote`). If the joint membership ended before it
   * had joined, its vote would be missing from every election, and the cluster might be unable to replace this leader.
   */
  #continueChange(): void {
    const { id, log } = this.#raft;
    const { index, conf } = log.conf;
    if (!this.settled || index > log.committed || this.#transfer !== undefined) {
      return;
    }
    if (isJoint(conf)) {
      const { voters, votersOutgoing } = conf;
      if (voters.every((id) => votersOutgoing.includes(id) || this.#hasJoined(id))) {
        this.#append("config", encodeConfState(leaveJoint(conf)), 0);
      }
    } else if (!isVoter(conf, id)) {
      this.resign();
    }
  }

  #append(type: EntryType, data: Uint8Array, timestampMs: number): LogPosition {
    const { log, term } = this.#raft;
    const entry: Entry = { index: log.lastIndex + 1, term, type, data, timestampMs };
    log.push(entry);
    if (type === "config") {
      this.replicator.setMembers(membersOf(log.conf.conf), true);
    }
    return { index: entry.index, term };
  }

  #matchOf(id: NodeId): LogIndex {
    return id === this.#raft.id ? this.#raft.log.stable : (this.replicator.get(id)?.match ?? 0);
  }

  #hasJoined(id: NodeId): boolean {
    return id === this.#raft.id || this.replicator.get(id)?.joined === true;
  }

  #confirmReads(): void {
    const { id, log, outbox, readStates, term } = this.#raft;
    const confirmed = quorumIndex(log.conf.conf, (voter) =>
      voter === id ? this.reads.sequence : (this.replicator.get(voter)?.readSequence ?? 0),
    );
    for (const { from, requestId, index } of this.reads.confirm(confirmed)) {
      if (from === id) {
        readStates.push({ requestId, index });
      } else {
        outbox.send({ type: "readIndexResponse", from: id, to: from, term, requestId, index });
      }
    }
  }

  #hearsQuorum(): boolean {
    const { id, log } = this.#raft;
    const heard = quorumVote(
      log.conf.conf,
      (voter) => voter === id || (this.replicator.get(voter)?.recentlyActive ?? false),
    );
    this.replicator.forgetActivity();
    return heard === "won";
  }

  #sendHeartbeats(): void {
    this.#heartbeatElapsed = 0;
    this.reads.markSent();
    this.replicator.sendHeartbeats(this.reads.sequence);
  }

  #tickTransfer(electionTicks: number): void {
    if (this.#transfer === undefined) {
      return;
    }
    this.#transfer.ticks++;
    if (this.#transfer.ticks >= electionTicks) {
      this.#transfer = undefined;
      this.#continueChange();
    }
  }

  #finishTransfer(progress: Progress): void {
    if (progress.match === this.#raft.log.lastIndex) {
      this.#sendTimeoutNow(progress.id);
    }
  }

  #sendTimeoutNow(to: NodeId): void {
    const { id, outbox, term } = this.#raft;
    outbox.send({ type: "timeoutNow", from: id, to, term });
  }

  #refuseDuringTransfer(): void {
    if (this.#transfer !== undefined) {
      throw new RaftError(
        "RAFT_TRANSFER_IN_PROGRESS",
        `the leadership is being transferred to ${this.#transfer.target}`,
      );
    }
  }
}

const NO_DATA = new Uint8Array(0);
