import { type Deletion, StoreError } from "@mon/store";
import { allTime, type DeleteMark, DeletionFilter } from "@mon/store/internal";
import type { Batch } from "../database/batch.ts";
import type { Merger } from "../merge/merger.ts";
import { Search } from "../query/search.ts";
import { type RecountDeps, recount } from "../retirement/recount.ts";
import { searchRetired } from "../retirement/retired-search.ts";
import { putSegment, type Segment, type SegmentList } from "../segments/segment-list.ts";
import { Tombstone } from "../segments/tombstone.ts";
import { type CatalogueUpdateDeps, updateCatalogue } from "./catalogue-update.ts";
import { type DeleteRecord, putDeleteRecord } from "./delete-record.ts";

export interface DeleterDeps extends CatalogueUpdateDeps, RecountDeps {
  readonly merger: Merger;
  readonly segments: SegmentList;
  /** Flushes the whole journal. */
  readonly flush: () => Promise<void>;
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
 */
export class Deleter {
  readonly #deps: DeleterDeps;
  #record: DeleteRecord;
  #isRunning = false;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(deps: DeleterDeps, record: DeleteRecord) {
    this.#deps = deps;
    this.#record = record;
  }

  /** The mark of the last complete delete that had one. */
  get mark(): DeleteMark | undefined {
    return this.#record.mark;
  }

  /** Whether the catalogue may have last values that are deleted, or are about to be. No series may retire then. */
  get isDeleting(): boolean {
    return this.#isRunning || this.#record.unfinished !== undefined;
  }

  /** See `LevelStore.deleteSamples`. */
  delete(given: Deletion, mark: DeleteMark | undefined): Promise<void> {
    return this.#inTurn(async () => {
      // JSON has no infinite numbers.
      const startMs = Math.max(given.range.startMs, allTime.startMs);
      const deletion = { ...given, range: { startMs, endMs: Math.min(given.range.endMs, allTime.endMs) } };
      const tombstone = new Tombstone(deletion);
      await this.#finish();
      if (mark !== undefined && mark.clusterId === this.mark?.clusterId && mark.epoch === this.mark.epoch)
        return;
      if (deletion.selectors.length > 0 && startMs <= deletion.range.endMs)
        await this.#hide(tombstone, deletion, mark);
      else await this.#write({ mark: mark ?? this.mark });
      await this.#finish();
    });
  }

  /** Completes a delete that a crash or a failure has interrupted. */
  finish(): Promise<void> {
    return this.#inTurn(() => this.#finish());
  }

  /** Waits for running work, after the signal has aborted. */
  async idle(): Promise<void> {
    await this.#turn;
  }

  async #hide(tombstone: Tombstone, deletion: Deletion, mark: DeleteMark | undefined): Promise<void> {
    const { merger, segments, flush, exclusively } = this.#deps;
    await flush();
    const withRetired = await this.#hostsWithRetired(deletion);
    const unfinished = { deletion, mark, ...(withRetired.length > 0 && { withRetired }) };
    const record = { ...this.#record, unfinished };
    await merger.delete(tombstone.deletion.range, async () => {
      // Segments that are flushed from now on have only samples that were written after the delete began.
      const affected: Segment[] = [];
      for (const segment of segments.all)
        if (await mayHave(segment, tombstone.deletion)) affected.push(segment);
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
    const { unfinished } = this.#record;
    if (unfinished === undefined) return;
    const { deletion, withRetired = [] } = unfinished;
    const hostIds = await updateCatalogue(this.#deps, deletion, withRetired);
    for (let i = 0; i < recountsMax; i++) await recount(this.#deps, hostIds, new DeletionFilter(deletion));
    await this.#write({ mark: unfinished.mark ?? this.mark });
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
    if (search.missing.size > 0 || search.hosts().length > 0) return true;
  }
  return false;
}
