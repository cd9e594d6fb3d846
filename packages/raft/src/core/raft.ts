import { isMember, isVoter } from "../conf-state.ts";
import type { LogIndex, LogPosition, NodeId, Term } from "../entry.ts";
import { invariant, orRefusal, RaftError } from "../errors.ts";
import type { HardState } from "../hard-state.ts";
import type { Message, ProposeOutcome } from "../message.ts";
import type { SnapshotMeta } from "../snapshot.ts";
import { campaign, handleVote, handleVoteResponse } from "./election.ts";
import { Fetches } from "./fetches.ts";
import { handleAppend, handleHeartbeat, handleSnapshot, refuseOldLeader } from "./follow.ts";
import { Leader } from "./leader.ts";
import type { RaftLog } from "./log.ts";
import { assertMessage } from "./message-check.ts";
import type { RawNodeOptions } from "./options.ts";
import { Outbox } from "./outbox.ts";
import type { Candidate, Follower } from "./role.ts";
import type { ReadState, Requester, ServerState } from "./server-state.ts";

/** The result of proposals that were forwarded to the leader, or of a change that waited for its voters. */
export interface ForwardedOutcome {
  readonly requestId: number;
  readonly outcome: ProposeOutcome;
  /** The details of a refusal, if this node is the leader that refused. */
  readonly error?: RaftError;
}

/**
 * A server of the paper (Figure 2): its state, the rules about terms for all roles, and the transitions between roles. The rules
 * of each role are in `election.ts`, `follow.ts` and `leader.ts`.
 */
export class Raft implements ServerState {
  readonly id: NodeId;
  readonly options: RawNodeOptions;
  readonly log: RaftLog;
  readonly outbox: Outbox = new Outbox();
  readonly fetches: Fetches = new Fetches();

  term: Term;
  votedFor: NodeId | undefined;
  /** See {@link HardState.joining}. */
  joining: boolean;
  /** The durable term and vote. */
  durable: HardState;
  role: Follower | Candidate | Leader = { kind: "follower" };
  /** The leader of this term, if known. */
  leaderId: NodeId | undefined;
  /** Ticks since the last message from a leader, granted vote, or start of an election. Nothing else resets it (§5.2). */
  electionElapsed = 0;
  /** The newest snapshot in this node's store. */
  snapshot: SnapshotMeta | undefined;
  /** A snapshot that replaced the log and is not restored yet. */
  restoring: SnapshotMeta | undefined;
  /**
   * Set while the state machine is invalid: nothing is applied until a snapshot of the leader, of at least this index, replaces
   * it. Log and vote stay valid.
   */
  rebuildFrom: LogIndex | undefined;
  readStates: ReadState[] = [];
  outcomes: ForwardedOutcome[] = [];

  #electionTimeout = 0;

  constructor(
    options: RawNodeOptions,
    hardState: HardState,
    log: RaftLog,
    snapshot: SnapshotMeta | undefined,
  ) {
    this.id = options.id;
    this.options = options;
    this.log = log;
    this.term = hardState.term;
    this.votedFor = hardState.votedFor;
    this.joining = hardState.joining === true;
    this.durable = hardState;
    this.snapshot = snapshot;
    this.#drawElectionTimeout();
  }

  get hardState(): HardState {
    const { joining, log, term, votedFor } = this;
    return { term, votedFor, commit: log.committed, ...(joining && { joining }) };
  }

  /** Whether term, vote and the end of joining are durable. */
  get termDurable(): boolean {
    const { joining = false, term, votedFor } = this.durable;
    return term === this.term && votedFor === this.votedFor && joining === this.joining;
  }

  /** The leader role, while this server is the leader. */
  get leader(): Leader | undefined {
    return this.role.kind === "leader" ? this.role : undefined;
  }

  /**
   * Whether this server may start an election. Being a voter in the newest *committed* membership is enough: a leader that appended
   * its own removal, crashed and has the longest log must be able to complete the change. Its votes are still counted against the
   * newest membership in its log.
   *
   * A joining server never starts an election. It receives the log in pieces, and an outdated membership in the log may name it as
   * the only voter.
   */
  get promotable(): boolean {
    const { log } = this;
    return (
      !this.joining &&
      this.restoring === undefined &&
      (isVoter(log.conf.conf, this.id) || isVoter(log.committedConf, this.id))
    );
  }

  /** Whether this server has heard from a leader within the minimum election timeout. If so, it ignores candidates (§6). */
  get inLease(): boolean {
    return (
      this.options.checkQuorum &&
      this.leaderId !== undefined &&
      this.electionElapsed < this.options.electionTicks
    );
  }

  tick(): void {
    const { leader } = this;
    if (leader !== undefined) {
      this.electionElapsed = 0;
      leader.tick();
      return;
    }
    this.electionElapsed++;
    if (this.electionElapsed >= this.#electionTimeout) {
      this.electionElapsed = 0;
      if (this.promotable) {
        campaign(this, this.options.preVote ? "preVote" : "vote");
      } else {
        this.leaderId = undefined;
      }
    }
  }

  /**
   * Handles a message. @throws {RaftError} when it is refused, in which case nothing has changed, except with
   * RAFT_INVARIANT
   */
  step(message: Message): void {
    assertMessage(message, this.id);
    switch (message.type) {
      // Forwarded client requests and their responses are valid in any term.
      case "propose":
      case "proposeChange":
        this.#answerProposal(message);
        return;
      case "proposeResponse":
        this.outcomes.push({ requestId: message.requestId, outcome: message.outcome });
        return;
      case "readIndex":
        // No response when this is not the leader: the reader asks again when it knows another one.
        this.leader?.readIndex(message);
        return;
      case "readIndexResponse":
        this.readStates.push({ requestId: message.requestId, index: message.index });
        return;
      case "transferLeadership":
        this.#answerTransfer(message.target);
        return;
      case "stateHash":
      case "diverged":
      case "snapshotRequest":
        return;
      default:
        if (this.#admit(message)) {
          this.#dispatch(message);
        }
    }
  }

  /**
   * Becomes a follower in a term, with its leader if known.
   *
   * If no leader is known, the election timer keeps running. etcd resets it here, but then a server that cannot win,
   * because its log is behind or it was removed, delays the others with each of its elections. Without pre-votes that can
   * last long.
   */
  becomeFollower(term: Term, leaderId: NodeId | undefined): void {
    this.raiseTerm(term);
    this.leader?.end();
    this.role = { kind: "follower" };
    this.leaderId = leaderId;
    if (leaderId !== undefined) {
      this.electionElapsed = 0;
      this.#drawElectionTimeout();
    }
  }

  /** Starts a pre-vote in the current term. */
  becomePreCandidate(): void {
    this.role = { kind: "preCandidate", votes: new Map() };
    this.leaderId = undefined;
    this.electionElapsed = 0;
    this.#drawElectionTimeout();
  }

  /** Starts an election in the next term and votes for itself. */
  becomeCandidate(): void {
    this.raiseTerm(this.term + 1);
    this.votedFor = this.id;
    this.role = { kind: "candidate", votes: new Map() };
    this.leaderId = undefined;
    this.electionElapsed = 0;
    this.#drawElectionTimeout();
  }

  /** Becomes the leader of the current term. */
  becomeLeader(): void {
    invariant(this.role.kind === "candidate", `a ${this.role.kind} cannot become leader`);
    const leader = new Leader(this);
    this.role = leader;
    this.leaderId = this.id;
    this.electionElapsed = 0;
    leader.begin();
  }

  /** Moves to a later term without a vote. */
  raiseTerm(term: Term): void {
    invariant(term >= this.term, `expected term ≥ ${this.term}, got ${term}`);
    if (term > this.term) {
      this.term = term;
      this.votedFor = undefined;
      this.outbox.raiseTerm(term);
    }
  }

  /**
   * The rules about terms (§5.1): adopts a later term, and refuses or ignores messages of an earlier one.
   *
   * @returns whether the message belongs to the current term and must be handled
   */
  #admit(message: Message): boolean {
    if (message.term > this.term) {
      return this.#joinTerm(message);
    }
    if (message.term < this.term) {
      this.#answerOldTerm(message);
      return false;
    }
    return true;
  }

  #joinTerm(message: Message): boolean {
    const { type, from, term } = message;
    this.#refuseFarTerm(from, term);
    switch (type) {
      case "vote":
      case "preVote":
        if (this.inLease && !message.transfer) {
          return false;
        }
        if (type === "vote") {
          this.becomeFollower(term, undefined);
        }
        return true;
      case "preVoteResponse":
        // A granted pre-vote carries the proposed term, which no server has adopted yet.
        if (!message.granted) {
          this.becomeFollower(term, undefined);
        }
        return true;
      case "append":
      case "heartbeat":
      case "snapshot":
        this.becomeFollower(term, from);
        return true;
      default:
        this.becomeFollower(term, undefined);
        return true;
    }
  }

  /**
   * Tells a leader or candidate of an earlier term the current term (Figure 2). Otherwise pre-votes and leases could block
   * it forever, or it could keep campaigning in old terms while a server that cannot win stays a few terms ahead.
   */
  #answerOldTerm(message: Message): void {
    switch (message.type) {
      case "append":
      case "heartbeat":
      case "snapshot":
        if (this.options.checkQuorum || this.options.preVote) {
          refuseOldLeader(this, message);
        }
        return;
      case "preVote":
      case "vote":
        this.outbox.sendWhenDurable({
          type: message.type === "vote" ? "voteResponse" : "preVoteResponse",
          from: this.id,
          to: message.from,
          term: this.term,
          granted: false,
        });
        return;
      default:
        return;
    }
  }

  #dispatch(message: Message): void {
    switch (message.type) {
      case "vote":
      case "preVote":
        handleVote(this, message);
        return;
      case "voteResponse":
      case "preVoteResponse":
        handleVoteResponse(this, message);
        return;
      case "append":
        this.#follow(message.from);
        handleAppend(this, message);
        return;
      case "heartbeat":
        this.#follow(message.from);
        handleHeartbeat(this, message);
        return;
      case "snapshot":
        this.#follow(message.from);
        handleSnapshot(this, message);
        return;
      case "appendResponse":
        this.leader?.handleAppendResponse(message);
        return;
      case "heartbeatResponse":
        this.leader?.handleHeartbeatResponse(message);
        return;
      case "timeoutNow":
        if (this.role.kind !== "leader" && this.promotable) {
          campaign(this, "transfer");
        }
        return;
      default:
        return;
    }
  }

  /** Follows the leader of this term. */
  #follow(from: NodeId): void {
    invariant(
      this.role.kind !== "leader" && (this.leaderId === undefined || this.leaderId === from),
      `term ${this.term} has two leaders, ${this.leaderId} and ${from}`,
    );
    if (this.role.kind === "follower" && this.leaderId === from) {
      this.electionElapsed = 0;
    } else {
      this.becomeFollower(this.term, from);
    }
  }

  /**
   * Terms increase by one per election, so no correct server is millions ahead. Members are accepted nevertheless; an unknown
   * server, which may be misconfigured or malicious, must not exhaust the terms.
   */
  #refuseFarTerm(from: NodeId, term: Term): void {
    const { conf } = this.log.conf;
    if (
      term > this.term + MAX_NON_MEMBER_TERM_JUMP &&
      conf.voters.length > 0 &&
      !isMember(conf, from) &&
      !isMember(this.log.committedConf, from)
    ) {
      throw new RaftError(
        "RAFT_TERM_FAR_AHEAD",
        `${from} is not a member, and its term ${term} is too far ahead of ${this.term}`,
      );
    }
  }

  /** Reports the outcome of a request to the node that made it, which may be this one. */
  respond({ from: to, requestId }: Requester, result: LogPosition | RaftError): void {
    const isRefused = result instanceof RaftError;
    const outcome = isRefused ? { refused: result.code } : result;
    if (to === this.id) {
      this.outcomes.push({ requestId, outcome, ...(isRefused && { error: result }) });
    } else {
      this.outbox.send({ type: "proposeResponse", from: this.id, to, term: this.term, requestId, outcome });
    }
  }

  #answerProposal(message: Extract<Message, { type: "propose" | "proposeChange" }>): void {
    const result = orRefusal(() => {
      const leader = this.#leaderFor(message);
      return message.type === "propose" ? leader.propose(message.proposals) : leader.requestChange(message);
    });
    if (result !== undefined) {
      this.respond(message, result);
    }
  }

  /** Returns the leader role, if it may handle a forwarded request. */
  #leaderFor({ from, term }: Message): Leader {
    const { leader } = this;
    if (leader !== undefined && !isMember(this.log.conf.conf, from)) {
      throw new RaftError("RAFT_NOT_MEMBER", `${from} is not a member`);
    }
    // A request for the leader of an earlier term is refused even if that was this node. The sender may have resent it since.
    if (leader === undefined || term < this.term) {
      throw new RaftError("RAFT_NOT_LEADER", `this node does not lead in term ${term}`);
    }
    return leader;
  }

  #answerTransfer(target: NodeId): void {
    // A refusal gets no response: the requester sees that the leader does not change.
    orRefusal(() => this.leader?.transfer(target));
  }

  #drawElectionTimeout(): void {
    const { electionTicks, random } = this.options;
    this.#electionTimeout = electionTicks + Math.floor(random.next() * electionTicks);
  }
}

/** How far a non-member's term may be ahead. It equals twelve days at one election per second. */
const MAX_NON_MEMBER_TERM_JUMP = 2 ** 20;
