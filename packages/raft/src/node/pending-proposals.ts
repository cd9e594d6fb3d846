import { crc32 } from "node:zlib";
import {
  type Entry,
  entrySize,
  type LogIndex,
  type LogPosition,
  origin,
  type Proposal,
  type Term,
} from "../entry.ts";
import { RaftError, type RaftErrorCode } from "../errors.ts";
import type { ProposeOutcome } from "../message.ts";
import { Deferred } from "./deferred.ts";

/** An applied proposal. */
export interface Applied<Result> {
  readonly index: LogIndex;
  readonly term: Term;
  readonly result: Result;
}

interface PendingProposal<Result> {
  readonly proposal: Proposal;
  readonly deferred: Deferred<Applied<Result>>;
  readonly deadline: number;
}

interface Placed<Result> extends PendingProposal<Result> {
  readonly term: Term;
}

/** Proposals that were sent to the leader of a term. */
interface Forwarded<Result> {
  readonly term: Term;
  /** The last applied entry when they were sent; their entries come after it. */
  readonly after: LogIndex;
  readonly batch: readonly PendingProposal<Result>[];
}

/** An applied entry at an index without a known proposal of this node. */
interface Unclaimed<Result> {
  readonly entry: Entry;
  readonly result: Result | undefined;
}

export interface PendingProposalsLimits {
  readonly maxPendingProposals: number;
  readonly maxPendingBytes: number;
  /** Ticks until a proposal fails with an unknown outcome. */
  readonly timeoutTicks: number;
}

/**
 * The proposals of this node from `propose` to their result. They are queued until the next turn of work, and then pending until
 * the entry at their index is applied. If that entry has the term of the proposal, it is the proposal; otherwise the proposal is
 * lost.
 *
 * The first applied entry of a term settles all proposals that went to earlier leaders, since none of their entries can
 * follow it. A forwarded proposal that was never answered is then either among the applied entries or lost. If it is lost,
 * it is sent to the new leader.
 */
export class PendingProposals<Result> {
  readonly #limits: PendingProposalsLimits;
  #queue: PendingProposal<Result>[] = [];
  readonly #placed = new Map<LogIndex, Placed<Result>>();
  readonly #forwarded = new Map<number, Forwarded<Result>>();
  /** Applied entries that may be forwarded proposals; kept only while some are forwarded. */
  readonly #unclaimed = new Map<LogIndex, Unclaimed<Result>>();
  #unclaimedBytes = 0;
  /** Entries up to this index may be missing in `#unclaimed`. */
  #forgottenTo: LogIndex = 0;
  /** The last applied entry. */
  #applied: LogPosition = origin;
  #count = 0;
  #bytes = 0;

  constructor(limits: PendingProposalsLimits) {
    this.#limits = limits;
  }

  /** Whether proposals are queued for the core. */
  get queued(): boolean {
    return this.#queue.length > 0;
  }

  /** Pending proposals. */
  get count(): number {
    return this.#count;
  }

  /** Bytes of pending proposals. */
  get bytes(): number {
    return this.#bytes;
  }

  /** @throws {RaftError} RAFT_OVERLOADED when too many are pending */
  add(proposal: Proposal, now: number, signal: AbortSignal | undefined): Promise<Applied<Result>> {
    const { maxPendingBytes, maxPendingProposals, timeoutTicks } = this.#limits;
    const size = proposal.data.byteLength;
    if (this.#count >= maxPendingProposals || (this.#bytes + size > maxPendingBytes && this.#count > 0)) {
      throw new RaftError(
        "RAFT_OVERLOADED",
        `${this.#count} proposals with ${this.#bytes} bytes are pending: try again later`,
      );
    }
    const deferred = new Deferred<Applied<Result>>(signal);
    this.#queue.push({ proposal, deferred, deadline: now + timeoutTicks });
    this.#count++;
    this.#bytes += size;
    return deferred.promise;
  }

  /** Takes the queued proposals, without those that were cancelled. */
  take(): PendingProposal<Result>[] {
    const taken = this.#queue;
    this.#queue = [];
    return taken.filter((pending) => {
      if (pending.deferred.settled) {
        this.#close(pending);
        return false;
      }
      return true;
    });
  }

  /** Records the positions of appended proposals. */
  place(batch: readonly PendingProposal<Result>[], { index, term }: LogPosition): void {
    batch.forEach((pending, at) => {
      const placed: Placed<Result> = { ...pending, term };
      const other = this.#placed.get(index + at);
      if (other === undefined || other.term < term) {
        this.#placed.set(index + at, placed);
      }
      if (other !== undefined) {
        // The leader of the later term has its own entry at this index, so the earlier one was never committed.
        const lost = other.term < term ? other : placed;
        this.#fail(lost, "RAFT_PROPOSAL_LOST", lostAt(index + at, lost.term));
      }
    });
  }

  /** Records proposals that were sent to the leader of a term. */
  forward(requestId: number, term: Term, batch: readonly PendingProposal<Result>[]): void {
    this.#forwarded.set(requestId, { term, after: this.#applied.index, batch });
  }

  /** Handles the leader's answer. */
  answered(requestId: number, outcome: ProposeOutcome): void {
    const batch = this.#forwarded.get(requestId)?.batch;
    if (batch === undefined) {
      return;
    }
    this.#forwarded.delete(requestId);
    if ("refused" in outcome) {
      this.refuse(
        batch,
        new RaftError(outcome.refused, `the leader refused the proposal: ${outcome.refused}`),
      );
    } else {
      batch.forEach((pending, at) => {
        this.#claim(pending, { index: outcome.index + at, term: outcome.term });
      });
    }
    this.#forgetUnclaimed();
  }

  /** Handles an applied entry and its result. */
  applied(entry: Entry, result: Result | undefined): void {
    const { index, term } = entry;
    const placed = this.#placed.get(index);
    if (placed !== undefined) {
      this.#placed.delete(index);
      this.#settle(placed, { index, term: placed.term }, term, result);
    } else if (this.#forwarded.size > 0) {
      this.#keepUnclaimed(entry, result);
    }
    this.#advance(entry);
  }

  /** Handles an installed snapshot: the outcome of proposals up to it is unknown. */
  skipped(to: LogPosition): void {
    for (const [at, placed] of this.#placed) {
      if (at <= to.index) {
        this.#placed.delete(at);
        this.#fail(placed, "RAFT_OUTCOME_UNKNOWN", SKIPPED);
      }
    }
    this.#forgottenTo = to.index;
    this.#advance(to);
  }

  /** Rejects proposals at their timeout. */
  expire(now: number): void {
    const late = (pending: PendingProposal<Result>): boolean => pending.deadline <= now;
    for (const [index, placed] of this.#placed) {
      // Older proposals have lower indexes, with rare exceptions, so the first one that is not late ends the search.
      if (!late(placed)) {
        break;
      }
      this.#placed.delete(index);
      this.#fail(placed, "RAFT_OUTCOME_UNKNOWN", "the proposal was not applied in time; it may still be");
    }
    for (const [requestId, { batch }] of this.#forwarded) {
      if (!batch.some(late)) {
        continue;
      }
      this.#forwarded.delete(requestId);
      for (const pending of batch) {
        this.#fail(
          pending,
          "RAFT_OUTCOME_UNKNOWN",
          "the leader did not answer in time; the proposal may still be applied",
        );
      }
    }
    this.#forgetUnclaimed();
  }

  /** Rejects proposals that were not appended. */
  refuse(batch: readonly PendingProposal<Result>[], error: unknown): void {
    for (const pending of batch) {
      this.#close(pending);
      pending.deferred.reject(error);
    }
  }

  /** Rejects everything: queued proposals were never appended, the others may have been. */
  end(cause: unknown): void {
    for (const pending of this.take()) {
      this.#fail(pending, "RAFT_STOPPED", "the node has stopped", cause);
    }
    const forwarded = [...this.#forwarded.values()].flatMap(({ batch }) => batch);
    for (const pending of [...this.#placed.values(), ...forwarded]) {
      this.#fail(
        pending,
        "RAFT_OUTCOME_UNKNOWN",
        "the node stopped before the proposal was applied; it may still be",
        cause,
      );
    }
    this.#placed.clear();
    this.#forwarded.clear();
    this.#forgetUnclaimed();
  }

  #claim(pending: PendingProposal<Result>, position: LogPosition): void {
    const seen = this.#unclaimed.get(position.index);
    if (seen !== undefined) {
      this.#settle(pending, position, seen.entry.term, seen.result);
    } else if (position.index <= this.#forgottenTo) {
      this.#fail(pending, "RAFT_OUTCOME_UNKNOWN", SKIPPED);
    } else {
      this.place([pending], position);
    }
  }

  #advance({ index, term }: LogPosition): void {
    const isNews = term > this.#applied.term;
    this.#applied = { index, term };
    if (isNews) {
      this.#resolveEarlierTerms(term);
    }
  }

  /** Decides about proposals of earlier terms: all committed entries of those terms have been applied. */
  #resolveEarlierTerms(term: Term): void {
    for (const [index, placed] of this.#placed) {
      if (placed.term < term) {
        this.#placed.delete(index);
        this.#fail(placed, "RAFT_PROPOSAL_LOST", lostAt(index, placed.term));
      }
    }
    const again: PendingProposal<Result>[] = [];
    const unclaimed = new Set([...this.#unclaimed.values()].map(({ entry }) => crc32(entry.data)));
    // The match is not certain: another node may have proposed the same bytes.
    const mayBeApplied = ({ proposal }: PendingProposal<Result>): boolean =>
      unclaimed.has(crc32(proposal.data));
    for (const [requestId, { after, batch, term: asked }] of this.#forwarded) {
      if (asked < term) {
        this.#forwarded.delete(requestId);
        for (const pending of batch) {
          if (after < this.#forgottenTo || mayBeApplied(pending)) {
            this.#fail(
              pending,
              "RAFT_OUTCOME_UNKNOWN",
              "the leader was replaced before it answered; the proposal may have been applied",
            );
          } else {
            again.push(pending);
          }
        }
      }
    }
    this.#queue = [...again, ...this.#queue];
    this.#forgetUnclaimed();
  }

  #keepUnclaimed(entry: Entry, result: Result | undefined): void {
    this.#unclaimed.set(entry.index, { entry, result });
    this.#unclaimedBytes += entrySize(entry);
    for (const [index, { entry: oldest }] of this.#unclaimed) {
      if (this.#unclaimed.size <= MAX_UNCLAIMED && this.#unclaimedBytes <= MAX_UNCLAIMED_BYTES) {
        break;
      }
      this.#unclaimed.delete(index);
      this.#unclaimedBytes -= entrySize(oldest);
      this.#forgottenTo = index;
    }
  }

  #forgetUnclaimed(): void {
    if (this.#forwarded.size === 0) {
      this.#unclaimed.clear();
      this.#unclaimedBytes = 0;
    }
  }

  #settle(
    pending: PendingProposal<Result>,
    { index, term }: LogPosition,
    found: Term,
    result: Result | undefined,
  ): void {
    if (found === term) {
      this.#close(pending);
      pending.deferred.resolve({ index, term, result: result as Result });
    } else {
      this.#fail(pending, "RAFT_PROPOSAL_LOST", lostAt(index, term));
    }
  }

  #fail(pending: PendingProposal<Result>, code: RaftErrorCode, message: string, cause?: unknown): void {
    this.#close(pending);
    pending.deferred.reject(new RaftError(code, message, cause === undefined ? {} : { cause }));
  }

  #close({ proposal }: PendingProposal<Result>): void {
    this.#count--;
    this.#bytes -= proposal.data.byteLength;
  }
}

function lostAt(index: LogIndex, term: Term): string {
  return `the proposal at entry ${index} of term ${term} was lost with its leader: propose it again`;
}

const SKIPPED = "a snapshot replaced this part of the log; the proposal may have been applied";

/** A leader answers before it commits, so only few entries can be applied before the answer arrives. */
const MAX_UNCLAIMED = 4096;
const MAX_UNCLAIMED_BYTES = 16 * 2 ** 20;
