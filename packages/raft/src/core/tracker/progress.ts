import type { Entry, LogIndex, NodeId } from "../../entry.ts";
import { Inflights } from "./inflights.ts";

/**
 * The state of the replication to one follower:
 *
 *                    rejected, unreachable
 *               ┌───────────────────────────────┐
 *               ▼         accepted              │
 *     start → probe ──────────────────────▶ replicate
 *              ▲ │                              │
 *       sent,  │ │ the entries it needs         │
 *       failed │ ▼ are compacted                │
 *            snapshot ◀─────────────────────────┘
 *
 * - `probe`: the follower's log is unknown; one message, then wait for a response or that to a heartbeat;
 * - `replicate`: entries are sent without waiting for responses, up to the window;
 * - `snapshot`: a snapshot is being sent, and nothing else.
 */
export type ProgressState = "probe" | "replicate" | "snapshot";

/** Limits of the messages in flight to one follower. */
export interface ProgressLimits {
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
}

/**
 * The leader's record of one follower.
 *
 * Invariant: `match < next`, and the follower's log equals the leader's up to `match`.
 */
export class Progress {
  readonly id: NodeId;
  /**
   * The id of this record. A node that is removed and added again gets a new one, so that late responses about its old log, which
   * may be lost, are ignored.
   */
  readonly session: number;
  readonly inflights: Inflights;
  state: ProgressState = "probe";
  /** The last index that is durable on the follower. */
  match: LogIndex = 0;
  /** See `ProgressStatus.applied`. */
  applied: LogIndex = 0;
  /** Whether the follower has had all committed entries, and so has joined; see `HardState.joining`. */
  joined = false;
  /** The follower has joined once it acknowledges this index: the end of the first append that reached the commit index. */
  #completeAt: LogIndex = Number.POSITIVE_INFINITY;
  /** The next entry to send. */
  next: LogIndex;
  /** The largest commit index sent to it. */
  sentCommit: LogIndex = 0;
  /** In state `snapshot`: the index of the snapshot that is being sent. */
  pendingSnapshot: LogIndex = 0;
  /** Whether it has responded since the last quorum check. */
  recentlyActive = false;
  /** The newest read that it has confirmed. */
  readSequence = 0;
  /** Whether to send a message even without entries. */
  due = true;
  /** Whether to wait for a response before the next message. */
  paused = false;
  /** The id of its pending read of the log store; 0 for none. */
  readId = 0;
  /** The entries of that read, until they are sent. */
  fetched: readonly Entry[] = [];

  constructor(id: NodeId, session: number, next: LogIndex, limits: ProgressLimits) {
    this.id = id;
    this.session = session;
    this.next = next;
    this.inflights = new Inflights(limits.maxInflightMessages, limits.maxInflightBytes);
  }

  /** Switches to probing, starting after the last index that the follower is known to have. */
  becomeProbe(): void {
    // If the follower has restored the snapshot, it has at least `pendingSnapshot`; a probe there costs one message otherwise.
    this.next = Math.max(this.match, this.pendingSnapshot) + 1;
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    this.#become("probe");
    this.due = true;
  }

  /** Sends without waiting for responses. */
  becomeReplicate(): void {
    this.next = this.match + 1;
    this.#become("replicate");
  }

  /** Waits for the arrival of a snapshot of `index`. */
  becomeSnapshot(index: LogIndex): void {
    this.#become("snapshot");
    this.pendingSnapshot = index;
    this.paused = true;
  }

  /** Records that the follower has everything up to `index`. @returns false when that was known */
  advance(index: LogIndex): boolean {
    this.joined ||= index >= this.#completeAt;
    if (index <= this.match) {
      return false;
    }
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    return true;
  }

  /**
   * Records that the follower does not have the entry at `rejected`; false when the rejection is old.
   *
   * A rejection of an acknowledged entry counts as old. `Replicator.restart` handles a follower that has lost such entries.
   *
   * @param hint - the last index at which the logs may still agree
   */
  retreat(rejected: LogIndex, hint: LogIndex): boolean {
    if (rejected <= this.match) {
      return false;
    }
    if (this.state === "replicate") {
      this.becomeProbe();
      return true;
    }
    // A probe is sent at `next - 1`. A response for another index is late.
    if (this.next - 1 !== rejected) {
      return false;
    }
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    this.#completeAt = Number.POSITIVE_INFINITY;
    this.fetched = [];
    this.paused = false;
    this.due = true;
    return true;
  }

  /** Records that a message with `count` entries and `commit` was sent. */
  sent(count: number, bytes: number, commit: LogIndex): void {
    const end = this.next - 1 + count;
    this.sentCommit = Math.min(commit, end);
    if (end >= commit) {
      this.#completeAt = Math.min(this.#completeAt, end);
    }
    this.due = false;
    if (this.state === "replicate") {
      if (count > 0) {
        this.next += count;
        this.inflights.add(this.next - 1, bytes);
      }
      this.paused = this.inflights.full;
    } else {
      this.paused = true;
    }
  }

  /** Frees the window up to the acknowledged index. */
  free(index: LogIndex): void {
    this.inflights.freeTo(index);
    this.paused = this.inflights.full;
  }

  #become(state: ProgressState): void {
    this.state = state;
    this.paused = false;
    this.pendingSnapshot = 0;
    this.#completeAt = Number.POSITIVE_INFINITY;
    this.fetched = [];
    this.inflights.clear();
  }
}
