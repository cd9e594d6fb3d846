import { type ConfState, isJoint } from "../conf-state.ts";
import type { LogIndex, LogPosition, Term } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { SnapshotPoint } from "../snapshot.ts";
import { Deferred } from "./deferred.ts";

interface Change {
  readonly deferred: Deferred<ConfState>;
  deadline: number;
  /** Its position in the log; undefined until the leader answers. */
  position: LogPosition | undefined;
  /** The committed joint membership of this change; from then on only its end is pending. */
  joint: ConfState | undefined;
}

/** A change that was sent to the leader of a term. */
interface Forwarded {
  readonly change: Change;
  readonly term: Term;
  /** The last membership that was applied here when it was sent. */
  readonly after: LogIndex;
}

/** Timeouts of {@link PendingChanges}. */
export interface PendingChangesLimits {
  /** Ticks until a change fails with an unknown outcome. */
  readonly timeoutTicks: number;
  /** Ticks to wait for the end of a committed joint membership; a new voter may take longer to join. */
  readonly jointTicks: number;
}

/** The changes of membership that this node requested, until their final membership is committed. */
export class PendingChanges {
  readonly #limits: PendingChangesLimits;
  readonly #forwarded = new Map<number, Forwarded>();
  #placed: Change[] = [];
  /** The last applied entry with a membership. */
  #confIndex: LogIndex = 0;

  constructor(limits: PendingChangesLimits) {
    this.#limits = limits;
  }

  /** Adds a change that this node appended as the leader. */
  place(position: LogPosition, now: number, signal: AbortSignal | undefined): Promise<ConfState> {
    const change = this.#open(now, signal);
    change.position = position;
    this.#placed.push(change);
    return change.deferred.promise;
  }

  /** Adds a change that waits for a response from the leader of a term, which may be this node. */
  forward(requestId: number, term: Term, now: number, signal: AbortSignal | undefined): Promise<ConfState> {
    const change = this.#open(now, signal);
    this.#forwarded.set(requestId, { change, term, after: this.#confIndex });
    return change.deferred.promise;
  }

  /** Handles the leader's answer. */
  answered(
    requestId: number,
    outcome: LogPosition | { readonly refused: RaftError["code"] },
    error?: RaftError,
  ): void {
    const change = this.#forwarded.get(requestId)?.change;
    if (change === undefined) {
      return;
    }
    this.#forwarded.delete(requestId);
    if ("refused" in outcome) {
      change.deferred.reject(
        error ??
          new RaftError(outcome.refused, `the leader refused the change of membership: ${outcome.refused}`),
      );
    } else {
      change.position = outcome;
      this.#placed.push(change);
    }
  }

  /** Handles an applied entry with the membership `conf`. */
  applied({ index, term }: LogPosition, conf: ConfState, now: number): void {
    this.#confIndex = index;
    this.#placed = this.#placed.filter((change) => !this.#advance(change, { index, term }, conf, now));
  }

  /** Handles an installed snapshot. */
  skipped({ confIndex, index }: SnapshotPoint): void {
    this.#confIndex = confIndex;
    this.#placed = this.#placed.filter((change) => {
      const past = change.position!.index <= index;
      if (past) {
        change.deferred.reject(unknownOutcome());
      }
      return !past;
    });
  }

  /**
   * Handles an applied entry of a term. No entry of an earlier leader can follow it, so a change that an earlier leader got is
   * either applied by now or lost.
   */
  reached(term: Term): void {
    this.#placed = this.#placed.filter(({ joint, position, deferred }) => {
      const isLost = joint === undefined && position!.term < term;
      if (isLost) {
        deferred.reject(lost(position!));
      }
      return !isLost;
    });
    for (const [requestId, { after, change, term: asked }] of this.#forwarded) {
      if (asked < term) {
        this.#forwarded.delete(requestId);
        change.deferred.reject(this.#confIndex > after ? unknownOutcome() : lost());
      }
    }
  }

  /** Ends changes at their timeout. A change that waits only for a new voter resolves with the joint membership. */
  expire(now: number): void {
    const inTime = ({ deadline, joint, deferred }: Change): boolean => {
      if (deadline <= now) {
        if (joint === undefined) {
          deferred.reject(unknownOutcome());
        } else {
          deferred.resolve(joint);
        }
      }
      return !deferred.settled;
    };
    this.#placed = this.#placed.filter(inTime);
    for (const [requestId, { change }] of this.#forwarded) {
      if (!inTime(change)) {
        this.#forwarded.delete(requestId);
      }
    }
  }

  /** Rejects all pending changes. */
  end(cause: unknown): void {
    const forwarded = [...this.#forwarded.values()].map(({ change }) => change);
    for (const { deferred } of [...this.#placed, ...forwarded]) {
      deferred.reject(unknownOutcome(cause));
    }
    this.#placed = [];
    this.#forwarded.clear();
  }

  #open(now: number, signal: AbortSignal | undefined): Change {
    const deferred = new Deferred<ConfState>(signal);
    const deadline = now + this.#limits.timeoutTicks;
    return { deferred, deadline, position: undefined, joint: undefined };
  }

  /** Updates a change for an applied membership entry, and returns whether the change has finished. */
  #advance(change: Change, { index, term }: LogPosition, conf: ConfState, now: number): boolean {
    const position = change.position!;
    if (index < position.index) {
      return false;
    }
    if (index === position.index && term !== position.term) {
      change.deferred.reject(lost(position));
      return true;
    }
    // The entry that ends a joint membership may come from another leader, so its position is not compared.
    if (isJoint(conf)) {
      change.joint = conf;
      change.deadline = now + this.#limits.jointTicks;
      return false;
    }
    change.deferred.resolve(conf);
    return true;
  }
}

function lost(position?: LogPosition): RaftError {
  const where = position === undefined ? "" : ` at entry ${position.index} of term ${position.term}`;
  return new RaftError(
    "RAFT_PROPOSAL_LOST",
    `the change of membership${where} was lost with its leader: try again`,
  );
}

function unknownOutcome(cause?: unknown): RaftError {
  return new RaftError(
    "RAFT_OUTCOME_UNKNOWN",
    "the change of membership may have been made, or may still be made: check the membership",
    cause === undefined ? {} : { cause },
  );
}
