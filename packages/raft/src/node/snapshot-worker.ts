import type { LogIndex } from "../entry.ts";
import type { SnapshotMeta } from "../snapshot.ts";
import type { Applier } from "./applier.ts";
import type { Engine } from "./engine.ts";
import { SnapshotPolicy } from "./snapshot-policy.ts";
import { SnapshotTaker } from "./snapshot-taker.ts";
import type { StateMachine } from "./state-machine.ts";

/** Takes snapshots when they are due, then compacts the log and deletes old snapshots. */
export class SnapshotWorker<Result> {
  readonly taker: SnapshotTaker;
  readonly #engine: Engine;
  readonly #machine: StateMachine<Result>;
  readonly #applier: Applier<Result>;
  readonly #policy: SnapshotPolicy;
  #compacting = false;

  constructor(
    engine: Engine,
    machine: StateMachine<Result>,
    applier: Applier<Result>,
    latest: SnapshotMeta | undefined,
    appliedBytes: number,
  ) {
    this.#engine = engine;
    this.#machine = machine;
    this.#applier = applier;
    const { deps, options, signal } = engine;
    this.#policy = new SnapshotPolicy(engine.raw.status().id, options, appliedBytes);
    this.taker = new SnapshotTaker(deps.snapshots, latest, this.#policy, signal);
  }

  /** Starts a requested snapshot once no entries are being applied, so that the state machine's state is that of the last applied index. */
  continue(): void {
    const engine = this.#engine;
    const { events, metrics, raw } = engine;
    if (!this.taker.wanted || !this.#applier.idle || raw.rebuildFrom !== undefined) {
      return;
    }
    const { applied, base } = raw.status();
    // Nothing is applied yet, or a snapshot from the leader is about to be restored.
    if (applied === 0 || applied < base.index) {
      return;
    }
    const point = raw.snapshotPoint(applied);
    engine.run(async () => {
      let meta: SnapshotMeta | undefined;
      try {
        meta = await this.taker.take(point, () => this.#machine.capture().finally(() => engine.wake()));
      } catch (error) {
        metrics.snapshotsFailed++;
        engine.degrade(error);
        return;
      }
      if (meta !== undefined && !engine.stopped && raw.rebuildFrom === undefined) {
        metrics.snapshotsTaken++;
        events.emit("snapshotTaken", meta);
        this.#compact(meta);
      }
      engine.wake();
    });
  }

  /** Handles an installed snapshot from the leader. */
  installed(snapshot: SnapshotMeta): void {
    this.taker.installed(snapshot);
    this.#prune(snapshot.index);
  }

  #compact(meta: SnapshotMeta): void {
    const engine = this.#engine;
    const before = engine.raw.newestSnapshot;
    if (before !== undefined && before.index > meta.index) {
      // A newer snapshot from the leader arrived meanwhile. The one that is being restored now may be older, so nothing is
      // deleted yet.
      return;
    }
    const base = engine.raw.snapshotSaved(meta, this.#policy.keptAfter(meta.index, engine.raw.status()));
    // While a compaction is running, the next snapshot does the rest.
    if (base !== undefined && !this.#compacting) {
      this.#compacting = true;
      engine.run(() =>
        engine.deps.log.compact(base).finally(() => {
          this.#compacting = false;
        }),
      );
    }
    // The previous snapshot is a fallback for a damaged one, as long as the log reaches back to it.
    const useful = before !== undefined && before.index >= engine.raw.status().base.index;
    this.#prune(useful ? before.index : meta.index);
  }

  #prune(index: LogIndex): void {
    const engine = this.#engine;
    engine.run(() => engine.deps.snapshots.prune(index).catch((error) => engine.degrade(error)));
  }
}
