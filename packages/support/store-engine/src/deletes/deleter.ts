import { type Deletion, StoreError } from "@mon/store";
import { allTime, type DeleteMark, DeletionFilter } from "@mon/store/internal";
import type { Batch } from "../database/batch.ts";
import type { Generation } from "../head/generation.ts";
import type { Merger } from "../merge/merger.ts";
import { Search } from "../query/search.ts";
import { type RecountDeps, recount } from "../retirement/recount.ts";
import { searchRetired } from "../retirement/retired-search.ts";
import { putSegment, type Segment, type SegmentList } from "../segments/segment-list.ts";
import { Tombstone } from "../segments/tombstone.ts";
import type { Flusher } from "../write/flusher.ts";
import { type CatalogueUpdateDeps, updateCatalogue } from "./catalogue-update.ts";
import { type BegunDelete, type DeleteRecord, putDeleteRecord } from "./delete-record.ts";

export interface DeleterDeps extends CatalogueUpdateDeps, RecountDeps {
  readonly merger: Merger;
  readonly segments: SegmentList;
  readonly flusher: Pick<Flusher, "flushClosed">;
  /** Runs a task once all journals are flushed. */
  readonly afterFlush: (task: () => Promise<void>) => Promise<void>;
  /** Runs a task while no other process changes records. */
  readonly locked: <T>(task: () => Promise<T>) => Promise<T>;
  readonly isShared: boolean;
  /** Makes a delete known to the processes that cannot read the log. */
  readonly announce: (deletedMs: number) => Promise<void> | undefined;
  readonly now: () => number;
}

/** A delete that a failover may have undone. */
interface RepeatedDelete {
  readonly deletion: Deletion;
  readonly deletedMs: number;
  /** Returns a test for the names of the segments whose samples are from before the delete. */
  readonly findCovered: () => Promise<(name: string) => boolean>;
}

/** A count of retired series is repeated this often if they change meanwhile. After that it is left to `pack`. */
const recountsMax = 3;

/**
 * Deletes samples, one delete at a time:
 *
 * 1. The journal is flushed and chunks are converted, so that the samples are only in segments and no replay brings them back.
 * 2. One batch adds a tombstone to each of these segments, and records the delete as unfinished. This is the point of commit.
 * 3. Series and last values are updated from the samples that are left, and retired series are counted again. After a crash, this
 *    step is repeated.
 *
 * Writes continue meanwhile. A delete with a mark must keep exactly those that follow it, so it first begins a new generation, and
 * records that as its point of commit. Only the older generations are flushed before step 2.
 *
 * In a shared store, step 1 covers the journals of all processes, and any process may do step 3.
 */
export class Deleter {
  readonly #deps: DeleterDeps;
  #record: DeleteRecord;
  #isRunning = false;
  /** Resolves when the record of the begun delete is durable. */
  #recording: Promise<void> | undefined;
  /** Runs steps 1 and 2 of the begun delete. */
  #hiding: Promise<void> | undefined;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(deps: DeleterDeps, record: DeleteRecord) {
    this.#deps = deps;
    this.#record = record;
  }

  /** The mark of the last complete delete that had one. */
  get mark(): DeleteMark | undefined {
    return this.#record.mark;
  }

  get deletedMs(): number {
    return this.#record.deletedMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Takes over the record that another process has written. */
  follow(record: DeleteRecord): void {
    this.#record = record;
  }

  /** Whether the catalogue may have last values that are deleted, or are about to be. No series may retire then. */
  get isDeleting(): boolean {
    return this.#isRunning || (this.#record.begun ?? this.#record.unfinished) !== undefined;
  }

  /** See `LevelStore.deleteSamples`. */
  delete(given: Deletion, mark: DeleteMark | undefined, onBegun?: () => void): Promise<void> {
    return this.#inTurn(async () => {
      // JSON has no infinite numbers.
      const startMs = Math.max(given.range.startMs, allTime.startMs);
      const deletion = { ...given, range: { startMs, endMs: Math.min(given.range.endMs, allTime.endMs) } };
      const tombstone = new Tombstone(deletion);
      const { afterFlush, locked, isShared } = this.#deps;
      await this.#finish();
      if (mark !== undefined && mark.clusterId === this.mark?.clusterId && mark.epoch === this.mark.epoch)
        return;
      if (deletion.selectors.length === 0 || !(startMs <= deletion.range.endMs)) {
        await locked(() => this.#write({ ...this.#record, mark: mark ?? this.mark }));
      } else if (mark === undefined || isShared) {
        await afterFlush(async () => {
          await locked(async () => {
            // Another process may have begun a delete meanwhile.
            await this.#finish();
            await this.#hide(tombstone, deletion, mark);
          });
          if (mark !== undefined) onBegun?.();
          await this.#finish();
        });
      } else {
        await this.#begin(deletion, mark);
        onBegun?.();
      }
      await this.#finish();
    });
  }

  /** Makes a delete of a shared store again, unless the store still has it. It keeps its time, by which the others know that. */
  repeat(repeated: RepeatedDelete): Promise<void> {
    const { deletion, deletedMs } = repeated;
    const { afterFlush, locked } = this.#deps;
    return this.#inTurn(async () => {
      if (this.deletedMs >= deletedMs) return;
      await afterFlush(async () => {
        await locked(async () => {
          await this.#finish();
          if (this.deletedMs < deletedMs)
            await this.#hide(new Tombstone(deletion), deletion, undefined, repeated);
        });
        await this.#finish();
      });
    });
  }

  /** Completes a delete that a crash or a failure has interrupted. */
  finish(): Promise<void> {
    return this.#inTurn(() => this.#finish());
  }

  /** Resolves when a generation may be flushed. Its segments must not get the tombstone of an earlier delete. */
  async beforeFlush({ firstSequence }: Generation): Promise<void> {
    const { begun } = this.#record;
    if (begun !== undefined && firstSequence >= begun.keptSequence) await this.#hideBegun(begun);
  }

  /** Waits for running work, after the signal has aborted. */
  async idle(): Promise<void> {
    await this.#turn;
  }

  /** Makes the place of a delete in the journal durable. The caller holds its writes back until then. */
  async #begin(deletion: Deletion, mark: DeleteMark): Promise<void> {
    const { journal, writer } = this.#deps;
    if (journal.head.active.count > 0) writer.roll();
    const keptSequence = journal.head.active.firstSequence;
    // The flusher must know of the delete before it can reach the new generation.
    this.#record = { ...this.#record, begun: { deletion, mark, keptSequence } };
    const record = this.#record;
    // After a crash, no later write may get a lower sequence.
    this.#recording = journal.sync().then(() => this.#write(record));
    await this.#recording;
  }

  async #hideBegun(begun: BegunDelete): Promise<void> {
    await this.#recording;
    if (this.#record.begun !== begun) return;
    this.#hiding ??= this.#flushAndHide(begun).finally(() => {
      this.#hiding = undefined;
    });
    await this.#hiding;
  }

  async #flushAndHide({ deletion, mark, keptSequence }: BegunDelete): Promise<void> {
    const { journal, writer, flusher } = this.#deps;
    const { head } = journal;
    // A recovery does not find a generation without records, and continues the one before it.
    if (head.active.firstSequence < keptSequence) writer.roll();
    const last = head.generations.slice(0, -1).findLast(({ firstSequence }) => firstSequence < keptSequence);
    if (last !== undefined) await flusher.flushClosed(last);
    await this.#hide(new Tombstone(deletion), deletion, mark);
  }

  async #hide(
    tombstone: Tombstone,
    deletion: Deletion,
    mark: DeleteMark | undefined,
    repeated?: RepeatedDelete,
  ): Promise<void> {
    const { merger, segments, exclusively } = this.#deps;
    const withRetired = await this.#hostsWithRetired(deletion);
    const unfinished = { deletion, mark, ...(withRetired.length > 0 && { withRetired }) };
    const deletedMs =
      repeated?.deletedMs ??
      (this.#deps.isShared ? Math.max(this.#deps.now(), this.deletedMs + 1) : undefined);
    const record = { mark: this.mark, deletedMs, unfinished };
    await merger.delete(tombstone.deletion.range, async () => {
      // Segments that are flushed from now on have only samples that were written after the delete began.
      const affected: Segment[] = [];
      const isCovered = (await repeated?.findCovered()) ?? (() => true);
      for (const segment of segments.all)
        if (isCovered(segment.info.name) && (await mayHave(segment, tombstone.deletion)))
          affected.push(segment);
      // A flush that has listed its segments must be complete, or a replay of its journal would undo a part of the delete.
      await exclusively(() =>
        this.#write(record, (batch) => {
          for (const segment of affected) {
            segment.tombstones = [...segment.tombstones, tombstone];
            putSegment(batch, segment);
          }
        }),
      );
    });
  }

  /** Lists the hosts with retired series that have a matching series in the segments. */
  async #hostsWithRetired({ selectors }: Deletion): Promise<string[]> {
    const { catalogue, signal } = this.#deps;
    const found = new Set<string>();
    for (const matchers of selectors)
      for await (const { hostId } of searchRetired(this.#deps, {
        hostIds: catalogue.retired.keys(),
        matchers,
        signal,
      }))
        found.add(hostId);
    return [...found];
  }

  async #finish(): Promise<void> {
    if (this.#record.begun !== undefined) await this.#hideBegun(this.#record.begun);
    const { unfinished } = this.#record;
    if (unfinished === undefined) return;
    await this.#deps.announce(this.deletedMs);
    const { deletion, withRetired = [] } = unfinished;
    const hostIds = await updateCatalogue(this.#deps, deletion, withRetired);
    for (let i = 0; i < recountsMax; i++) await recount(this.#deps, hostIds, new DeletionFilter(deletion));
    await this.#deps.locked(async () => {
      const { mark, deletedMs, unfinished: current } = this.#record;
      if (current === unfinished) await this.#write({ mark: unfinished.mark ?? mark, deletedMs });
    });
  }

  async #write(record: DeleteRecord, addMore?: (batch: Batch) => void): Promise<void> {
    await this.#deps.batches.append((batch) => {
      addMore?.(batch);
      putDeleteRecord(batch, record);
    });
    this.#record = record;
  }

  #inTurn(task: () => Promise<void>): Promise<void> {
    const run = this.#turn.then(async () => {
      this.#isRunning = true;
      try {
        await task();
      } finally {
        this.#isRunning = false;
      }
    });
    this.#turn = run.catch(() => {});
    return run;
  }
}

/** Whether the index of a segment has a series of a deletion, or cannot be read. */
async function mayHave(segment: Segment, { selectors, range }: Deletion): Promise<boolean> {
  if (!segment.overlaps(range)) return false;
  for (const matchers of selectors) {
    const search = new Search({ matchers, range });
    try {
      await search.addSegments([segment]);
    } catch (error) {
      // The search has found more than it can hold, or could not read the file. A needless tombstone costs only a rewrite.
      if (error instanceof StoreError && error.code === "STORE_UNAVAILABLE") return true;
      throw error;
    }
    if (search.missing.size > 0 || !search.isEmpty) return true;
  }
  return false;
}
