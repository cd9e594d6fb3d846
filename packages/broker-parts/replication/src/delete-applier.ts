import type { Deletion } from "@mon/store";
import type { DeleteMark } from "@mon/store/internal";
import { allTime } from "@mon/store/internal";
import type { RingView } from "./ring-view.ts";

/** A store that remembers the last delete of its cluster that it has applied. */
export interface MarkedStore {
  readonly deleteMark?: DeleteMark | undefined;
  /**
   * Atomically deletes samples and records the mark. A second call with the same mark deletes nothing.
   *
   * @param onBegun - may be called once the delete is certain to keep all later writes, even across a crash
   */
  deleteSamples(deletion: Deletion, mark: DeleteMark, onBegun: () => void): Promise<void>;
}

export interface DeleteApplierDeps {
  readonly nodeId: string;
  /** The id that the cluster was formed with. */
  readonly clusterId: () => string;
  readonly store: MarkedStore;
  readonly book: RingView;
  /** Runs each delete, and records it for later backups. */
  readonly recordDelete?: ((deletion: Deletion, apply: () => Promise<void>) => Promise<void>) | undefined;
}

const nothing: Deletion = { selectors: [], range: allTime };

/**
 * Applies the cluster's deletes to this broker's store, each once and in order (R36).
 *
 * Each delete starts a new epoch. From the moment that the broker learns of a delete until it has applied it, `RingView.isInStep`
 * is false, and the store serves no reads or copies for the cluster. Writes wait only until the store has begun the delete. It
 * therefore removes everything that was written under older epochs, and nothing newer.
 */
export class DeleteApplier {
  readonly #deps: DeleteApplierDeps;

  constructor(deps: DeleteApplierDeps) {
    this.#deps = deps;
    // While the Raft log is replayed, the rings may be older than the store. This keeps the view out of step until the first
    // `step`.
    deps.book.noteDeleted(Number.POSITIVE_INFINITY);
  }

  /**
   * Applies the deletes that the store has missed. Call it when the rings change and after a failure, but only once the cluster's
   * current state has been read. Calls must not overlap.
   *
   * @throws {StoreError} when the store has failed; Error when it has missed deletes that the cluster no longer knows
   */
  async step(): Promise<void> {
    const { nodeId, book } = this.#deps;
    const markedEpoch = this.#markedEpoch;
    book.noteDeleted(markedEpoch ?? 0);
    if (markedEpoch === undefined) {
      // The store is new to the cluster, so deletes from before this broker was a member do not concern its data.
      const { kept = [] } = book.rings.deletes ?? {};
      const first = kept.findIndex(({ pending }) => pending.includes(nodeId));
      const before = first < 0 ? kept.at(-1) : kept[first - 1];
      await this.#apply(nothing, before?.epoch ?? book.rings.deletes?.droppedEpoch ?? 0);
    }
    for (;;) {
      const { kept = [], droppedEpoch = 0 } = book.rings.deletes ?? {};
      if (book.deletedEpoch < droppedEpoch)
        throw new Error("this broker has missed too many deletes to use its data: empty its data directory");
      const next = kept.find(({ epoch }) => epoch > book.deletedEpoch);
      if (next === undefined) return;
      await book.underWay.drained(next.epoch);
      await this.#apply(next.deletion, next.epoch);
    }
  }

  /** The epoch of the last applied delete, or undefined if the store has no mark from this cluster. */
  get #markedEpoch(): number | undefined {
    const mark = this.#deps.store.deleteMark;
    return mark?.clusterId === this.#deps.clusterId() ? mark.epoch : undefined;
  }

  async #apply(deletion: Deletion, epoch: number): Promise<void> {
    const { store, book, clusterId, recordDelete } = this.#deps;
    const apply = (): Promise<void> =>
      store.deleteSamples(deletion, { clusterId: clusterId(), epoch }, () => book.noteBegun(epoch));
    try {
      await (recordDelete?.(deletion, apply) ?? apply());
      book.noteDeleted(epoch);
    } finally {
      book.noteBegun(undefined);
    }
  }
}
