import { type Entry, entrySize, type LogIndex, type NodeId, origin } from "../entry.ts";
import { invariant } from "../errors.ts";
import type { ServerState } from "./server-state.ts";
import { Progress } from "./tracker/progress.ts";

/**
 * Replicates the log to each other member independently.
 *
 * A removed member still receives entries for some time, without a vote, so that it learns about its removal and does not start
 * elections forever.
 */
export class Replicator {
  readonly #raft: ServerState;
  readonly #members = new Map<NodeId, Progress>();
  readonly #departing = new Map<NodeId, { readonly progress: Progress; ticksLeft: number }>();
  #sessions = 0;

  constructor(raft: ServerState) {
    this.#raft = raft;
  }

  /** The progress of the other members. */
  get members(): ReadonlyMap<NodeId, Progress> {
    return this.#members;
  }

  get(id: NodeId): Progress | undefined {
    return this.#members.get(id);
  }

  /** Returns a session that is unique in this term; see {@link Progress.session}. */
  nextSession(): number {
    return ++this.#sessions;
  }

  /** Returns the progress record that a response belongs to, or undefined if that record was removed or replaced. */
  answering(id: NodeId, session: number): Progress | undefined {
    const progress = this.#members.get(id) ?? this.#departing.get(id)?.progress;
    return progress?.session === session ? progress : undefined;
  }

  /**
   * Applies a membership.
   *
   * @param active - whether new members count as reachable until the next quorum check
   */
  setMembers(ids: readonly NodeId[], active: boolean): void {
    const { id: self, log, options } = this.#raft;
    for (const [id, progress] of this.#members) {
      if (!ids.includes(id)) {
        this.#members.delete(id);
        this.#departing.set(id, { progress, ticksLeft: 2 * options.electionTicks });
      }
    }
    for (const id of ids) {
      if (id !== self && !this.#members.has(id)) {
        this.#departing.delete(id);
        const progress = new Progress(id, this.nextSession(), log.lastIndex + 1, options);
        progress.recentlyActive = active;
        this.#members.set(id, progress);
      }
    }
  }

  /**
   * Forgets what is known of a member's log, as a new leader would. The member has rejected a probe at an entry that it had
   * acknowledged, so it may run on an older copy of its disk. If the rejection was only late, this costs one more probe.
   */
  restart({ id }: Progress): void {
    if (!this.#members.has(id)) {
      return;
    }
    const { log, options } = this.#raft;
    const progress = new Progress(id, this.nextSession(), log.lastIndex + 1, options);
    progress.recentlyActive = true;
    // The probe waits for a heartbeat response, so that a member that rejects everything causes no busy loop.
    progress.paused = true;
    this.#members.set(id, progress);
  }

  tick(): void {
    for (const [id, departing] of this.#departing) {
      departing.ticksLeft--;
      if (departing.ticksLeft === 0) {
        this.#departing.delete(id);
      }
    }
  }

  /** Resets which members have responded. */
  forgetActivity(): void {
    for (const progress of this.#members.values()) {
      progress.recentlyActive = false;
    }
  }

  /** The reachable voter among `ids` with the longest log. */
  mostAdvanced(ids: readonly NodeId[]): Progress | undefined {
    let best: Progress | undefined;
    for (const id of ids) {
      const progress = this.#members.get(id);
      if (progress?.recentlyActive && (best === undefined || progress.match > best.match)) {
        best = progress;
      }
    }
    return best;
  }

  /** Continues after a follower has accepted everything up to `index`. */
  accepted(progress: Progress, index: LogIndex): void {
    switch (progress.state) {
      case "probe":
        progress.becomeReplicate();
        return;
      case "snapshot":
        // Entries suffice as soon as they connect to the follower's log, whichever snapshot it restored.
        if (progress.match >= this.#raft.log.base.index) {
          progress.becomeReplicate();
        }
        return;
      case "replicate":
        progress.free(index);
        return;
      default:
        progress.state satisfies never;
    }
  }

  /**
   * Resumes replication after a heartbeat response. If the follower lacks entries, earlier appends may have been lost.
   * Another append, which is empty if the window is full, then triggers the acknowledgement or rejection that frees the
   * window.
   */
  heard(progress: Progress): void {
    if (progress.state === "snapshot") {
      return;
    }
    progress.paused = false;
    if (progress.state === "probe" || progress.match < this.#raft.log.lastIndex) {
      progress.due = true;
    }
  }

  /** Falls back to probing a member, because messages to it were probably lost. */
  unreachable(id: NodeId): void {
    const progress = this.#members.get(id);
    if (progress?.state === "replicate") {
      progress.becomeProbe();
    }
  }

  /** Records whether a snapshot reached a member. Replication resumes with the member's next append or heartbeat response. */
  snapshotSent(id: NodeId, ok: boolean): void {
    const progress = this.#members.get(id) ?? this.#departing.get(id)?.progress;
    if (progress?.state === "snapshot") {
      if (!ok) {
        progress.pendingSnapshot = 0;
      }
      progress.becomeProbe();
      progress.paused = true;
    }
  }

  sendHeartbeats(readSequence: number): void {
    for (const progress of this.#members.values()) {
      this.#sendHeartbeat(progress, readSequence);
    }
    for (const { progress } of this.#departing.values()) {
      this.#sendHeartbeat(progress, readSequence);
    }
  }

  /** Sends every member what its window allows. */
  flush(): void {
    for (const progress of this.#members.values()) {
      this.#sendAppends(progress);
    }
    for (const { progress } of this.#departing.values()) {
      this.#sendAppends(progress);
    }
  }

  #sendHeartbeat(progress: Progress, readSequence: number): void {
    const { id, log, outbox, term } = this.#raft;
    // The follower must not commit entries that it may not have.
    const index = Math.min(progress.match, log.committed);
    const commitTerm = log.term(index);
    outbox.send({
      type: "heartbeat",
      from: id,
      to: progress.id,
      term,
      session: progress.session,
      commit: commitTerm === undefined ? origin : { index, term: commitTerm },
      readSequence,
    });
  }

  #sendAppends(progress: Progress): void {
    while (!progress.paused && progress.state !== "snapshot") {
      const { log } = this.#raft;
      const prevTerm = log.term(progress.next - 1);
      if (prevTerm === undefined) {
        this.#sendSnapshot(progress);
        return;
      }
      const entries = this.#entriesFor(progress);
      const newCommit =
        progress.state === "replicate" && Math.min(log.committed, progress.next - 1) > progress.sentCommit;
      if (entries.length === 0 && !progress.due && !newCommit) {
        return;
      }
      this.#sendAppend(progress, prevTerm, entries);
    }
  }

  #sendAppend(progress: Progress, prevTerm: number, entries: readonly Entry[]): void {
    const { id, log, outbox, term } = this.#raft;
    const prevIndex = progress.next - 1;
    invariant(
      entries.length === 0 || entries[0]!.index === progress.next,
      `${progress.id} needs entry ${progress.next}, but the log returned ${entries[0]?.index}`,
    );
    outbox.send({
      type: "append",
      from: id,
      to: progress.id,
      term,
      session: progress.session,
      prevIndex,
      prevTerm,
      entries,
      commit: log.committed,
    });
    let bytes = 0;
    for (const entry of entries) {
      bytes += entrySize(entry);
    }
    progress.sent(entries.length, bytes, log.committed);
  }

  /** The next entries for a follower; none while its window is full or while they are read from the store. */
  #entriesFor(progress: Progress): readonly Entry[] {
    const { fetches, log, options } = this.#raft;
    const { next } = progress;
    const end = log.lastIndex + 1;
    if (next >= end || (progress.state === "replicate" && progress.inflights.full)) {
      return [];
    }
    const cached = log.cached(next, end, options.maxMessageBytes);
    if (cached !== undefined) {
      progress.fetched = [];
      return cached;
    }
    const { fetched } = progress;
    const first = fetched[0]?.index ?? end;
    if (first <= next && next < first + fetched.length) {
      return first === next ? fetched : fetched.slice(next - first);
    }
    // A probe only looks for the point where the logs diverge and is likely to be rejected, so no entries are read from
    // disk for it.
    if (progress.state === "replicate" && progress.readId === 0) {
      progress.readId = fetches.ask(progress, next, Math.min(end, log.stable + 1), options.maxMessageBytes);
    }
    return [];
  }

  #sendSnapshot(progress: Progress): void {
    const { id, log, outbox, snapshot, term } = this.#raft;
    // A snapshot is not sent to an unreachable member, and never while this node's state machine is invalid.
    if (!progress.recentlyActive || this.#raft.rebuildFrom !== undefined) {
      return;
    }
    invariant(
      snapshot !== undefined && snapshot.index >= log.base.index,
      `the log is compacted up to ${log.base.index}, but the newest snapshot is at ${snapshot?.index}`,
    );
    outbox.send({ type: "snapshot", from: id, to: progress.id, term, session: progress.session, snapshot });
    progress.becomeSnapshot(snapshot.index);
  }
}
