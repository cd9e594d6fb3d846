import { isMember } from "../conf-state.ts";
import type { LogIndex, NodeId } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { DivergedMessage, SnapshotRequestMessage, StateHashMessage } from "../message.ts";
import type { SnapshotMeta } from "../snapshot.ts";
import type { Engine } from "./engine.ts";
import type { MessageSender } from "./message-sender.ts";
import { ticksOf } from "./options.ts";
import type { SnapshotTaker } from "./snapshot-taker.ts";
import { StateHashes } from "./state-hashes.ts";
import { bestSuccessor } from "./successor.ts";

/** The dependencies of a {@link DivergenceMonitor}. */
export interface DivergenceMonitorDeps {
  readonly engine: Engine;
  readonly sender: MessageSender;
  readonly taker: SnapshotTaker;
  /** Called when the state machine of this node has diverged. */
  readonly onFenced: (error: RaftError) => void;
}

/**
 * Compares the state machines of all members at equal indexes, and rebuilds diverged ones.
 *
 *     member ── stateHash ──▶ leader          at each multiple of `hashEveryEntries`
 *     member ◀── diverged ─── leader          when a quorum of the voters has another hash there
 *     member: fenced. It serves no reads, results or snapshots, and applies no entries; it still votes and stores the log
 *     member ── snapshotRequest ──▶ leader    when no snapshot of the old state is being written; repeated until one arrives
 *     member ◀── snapshot ─── leader          takes a new one if its newest is too old
 *     member: restored from the snapshot, and no longer fenced
 *
 * A diverged leader is fenced, too, and transfers its leadership as soon as another voter can take it. The fenced state is
 * stored, so it survives a restart.
 */
export class DivergenceMonitor {
  readonly #deps: DivergenceMonitorDeps;
  readonly #hashes = new StateHashes();
  /** Members that a snapshot is being sent to. */
  readonly #serving = new Set<NodeId>();
  /** Indexes whose hashes differ without a quorum for any. They are reported at `dueTick`, unless further hashes decide them first. */
  readonly #undecided = new Map<LogIndex, { readonly ids: readonly NodeId[]; readonly dueTick: number }>();
  #requestAtTick = 0;

  constructor(deps: DivergenceMonitorDeps) {
    this.#deps = deps;
  }

  /** Whether the state machine of this node has diverged. */
  get fenced(): boolean {
    return this.#deps.engine.raw.rebuildFrom !== undefined;
  }

  /** @throws {RaftError} RAFT_FENCED while the state machine of this node has diverged */
  assertNotFenced(): void {
    if (this.fenced) {
      throw fencedError();
    }
  }

  /** Handles the hash of this node's state machine, and sends it to the leader. */
  hashed(index: LogIndex, hash: string): void {
    const { engine } = this.#deps;
    const { id, leaderId, term } = engine.raw.status();
    this.#compare(index, id, hash);
    if (leaderId !== undefined && leaderId !== id) {
      engine.deps.transport.send(leaderId, [
        { type: "stateHash", from: id, to: leaderId, term, index, hash },
      ]);
    }
  }

  /** Handles a message about state machines from another node. */
  step(message: StateHashMessage | DivergedMessage | SnapshotRequestMessage): void {
    switch (message.type) {
      case "stateHash":
        this.#compare(message.index, message.from, message.hash);
        return;
      case "diverged": {
        const own = this.#hashes.get(message.index, message.to);
        // A state machine that was rebuilt since then has no hash at this index.
        if (own !== undefined && own !== message.hash) {
          this.#fence(message.index);
        }
        return;
      }
      case "snapshotRequest":
        this.#sendSnapshot(message.from, message.index);
        return;
      default:
        message satisfies never;
    }
  }

  /** Reports differences that no quorum has decided. While fenced, requests a snapshot, or transfers the leadership. */
  tick(): void {
    const { sender, engine, taker } = this.#deps;
    for (const [index, { ids, dueTick }] of this.#undecided) {
      if (dueTick <= engine.ticks) {
        this.#undecided.delete(index);
        engine.events.emit("diverged", { index, ids, hasQuorum: false });
      }
    }
    if (!this.fenced || engine.ticks < this.#requestAtTick) {
      return;
    }
    const { id, leaderId, rebuildFrom, role, term, transferTarget } = engine.raw.status();
    if (role === "leader") {
      // No voter counts as active in the tick of the quorum check. That has the same period, so a later attempt would meet it again.
      if (transferTarget !== undefined || !this.#transferLeadership()) {
        return;
      }
    } else if (leaderId !== undefined && !taker.busy) {
      sender.send([{ type: "snapshotRequest", from: id, to: leaderId, term, index: rebuildFrom! }]);
    } else {
      return;
    }
    this.#requestAtTick = engine.ticks + ticksOf(engine.options.electionTimeoutMs, engine.options);
  }

  /** Handles an installed snapshot from the leader. */
  restored(snapshot: SnapshotMeta): void {
    const { engine } = this.#deps;
    this.#hashes.forget(engine.record.identity.nodeId);
    if (engine.record.state.fenced && !this.fenced) {
      const { fenced: _, ...state } = engine.record.state;
      engine.record.save(state, (error) => engine.fail(error));
      engine.metrics.rebuilds++;
      engine.events.emit("rebuilt", snapshot);
    }
  }

  #compare(index: LogIndex, from: NodeId, hash: string): void {
    const { sender, engine } = this.#deps;
    const { conf, id, role, term } = engine.raw.status();
    const comparison = this.#hashes.add(index, from, hash, conf);
    if (comparison === undefined || comparison.suspects.length === 0) {
      return;
    }
    const { suspects: ids, quorumHash } = comparison;
    if (quorumHash === undefined) {
      const dueTick = engine.ticks + ticksOf(engine.options.electionTimeoutMs, engine.options);
      this.#undecided.set(index, { ids, dueTick });
      return;
    }
    this.#undecided.delete(index);
    engine.events.emit("diverged", { index, ids, hasQuorum: true });
    if (role !== "leader") {
      return;
    }
    for (const to of ids) {
      if (to === id) {
        this.#fence(index);
      } else {
        sender.send([{ type: "diverged", from: id, to, term, index, hash: quorumHash }]);
      }
    }
  }

  #fence(index: LogIndex): void {
    const { engine, onFenced, taker } = this.#deps;
    if (this.fenced) {
      return;
    }
    engine.raw.rebuild();
    taker.abandon(fencedError());
    engine.record.save({ ...engine.record.state, fenced: true }, (error) => engine.fail(error));
    this.#requestAtTick = engine.ticks;
    engine.events.emit("fenced", { index });
    onFenced(fencedError());
  }

  /**
   * Transfers leadership to another voter. If none is available, this node stays leader, which is better than no leader.
   *
   * @returns whether a voter was available
   */
  #transferLeadership(): boolean {
    const { engine } = this.#deps;
    const successor = bestSuccessor(engine.raw.status());
    if (successor === undefined) {
      return false;
    }
    try {
      engine.raw.transferLeadership(successor);
    } catch (error) {
      if (!(error instanceof RaftError) || error.code === "RAFT_INVARIANT") {
        throw error;
      }
      engine.degrade(error, successor);
    }
    return true;
  }

  /** Sends a snapshot of at least `index` to a member. After a failure the member repeats its request. */
  #sendSnapshot(to: NodeId, index: LogIndex): void {
    const { sender, engine, taker } = this.#deps;
    const { raw } = engine;
    if (
      raw.status().role !== "leader" ||
      this.fenced ||
      this.#serving.has(to) ||
      !isMember(raw.conf.conf, to)
    ) {
      return;
    }
    this.#serving.add(to);
    engine.run(async () => {
      try {
        const newest = raw.newestSnapshot;
        const snapshot = newest !== undefined && newest.index >= index ? newest : await taker.request();
        const message = raw.snapshotMessage(to, snapshot);
        if (message !== undefined && snapshot.index >= index && !engine.stopped) {
          await sender.sendSnapshot(message);
        }
      } catch (error) {
        engine.degrade(error, to);
      } finally {
        this.#serving.delete(to);
      }
    });
    engine.wake();
  }
}

function fencedError(): RaftError {
  return new RaftError(
    "RAFT_FENCED",
    "the state machine of this member differs from that of a quorum, and is being rebuilt: ask another member",
  );
}
