import { setImmediate as nextTurn } from "node:timers/promises";
import { blockMs, type Partition, StoreError, type TimeRange } from "@mon/store";
import type { Expiry, PackResult } from "@mon/store/internal";
import { ChunkFilter } from "../chunks/chunk-filter.ts";
import { allChunks, firstKeyOfBlock, isSamePartition, noteKeyOf, rangeOfEnded } from "../chunks/chunk-key.ts";
import { joinOwn } from "../chunks/stored-block.ts";
import type { Batch } from "../database/batch.ts";
import type { BatchLog } from "../database/batch-log.ts";
import type { Database, Entry, KeyRange } from "../database/database.ts";
import { space } from "../database/key.ts";
import { hasExpiredSeries, isRewriteDue, markOf, mayHaveExpired } from "../expiry/segment-expiry.ts";
import type { Generation } from "../head/generation.ts";
import { rangeOfSegment, rangeOfWindow, type SegmentInfo, segmentDamage } from "../segments/format.ts";
import type { SegmentOutput } from "../segments/segment-builder.ts";
import {
  deleteSegment,
  hasPartition,
  hourBitOf,
  mayEndBy,
  putRemoval,
  putSegment,
  type Segment,
  type SegmentList,
} from "../segments/segment-list.ts";
import type { ChunkMaker } from "../threads/chunk-maker.ts";
import type { WriteTimes } from "../write/write-times.ts";
import { needsLabelIndex } from "./index-check.ts";
import { backlogOf, nextMerge, type PlannedMerge } from "./merge-plan.ts";
import type { MergeInput } from "./merge-segments.ts";

export interface MergerDeps {
  readonly database: Database;
  readonly batches: BatchLog;
  readonly segments: SegmentList;
  readonly maker: ChunkMaker;
  readonly writeTimes: WriteTimes;
  readonly now: () => number;
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly retentionMs: () => number;
  /** Called with a message about data that cannot be read. */
  readonly noteUnreadable: (reason: string) => void;
  /** Called when work in the background has failed. The next flush or `pack` tries again. */
  readonly onRetry: (error: unknown) => void;
  /** Aborts when nothing more is written. */
  readonly signal: AbortSignal;
  /** The disk space that merges leave to the journal. */
  readonly reserveBytes: () => number;
  /** The memory that one merge may take, roughly. */
  readonly memoryBytesMax: number;
  /** A segment gets a label index if it has more shapes than this. */
  readonly unindexedShapesMax: number;
  readonly sharing: MergerSharing;
}

/** How changes of the list are coordinated with the other processes of a shared store; see `Session`. */
export interface MergerSharing {
  locked<T>(task: () => Promise<T>): Promise<T>;
  merging<T>(task: () => Promise<T>): Promise<T | undefined>;
  assertStored(infos: readonly SegmentInfo[]): Promise<void> | undefined;
  keepReplaced(batch: Batch, segments: readonly Segment[], outputs: readonly Segment[]): void;
}

/** For a store that one process has to itself. */
export const unshared: MergerSharing = {
  locked: (task) => task(),
  merging: (task) => task(),
  assertStored: () => undefined,
  keepReplaced: () => {},
};

/** The lengths of windows, in hours. Each divides the one before. */
const windowHours = [24, 12, 6, 3, 1] as const;
/** With more segments waiting for a merge, flushes wait too, and so senders are slowed. */
const backlogMax = 48;
/** A segment with more tombstones is rewritten at once. */
const tombstonesMax = 16;
/** The memory that a merge needs for each target of an input, and the number of targets that is always allowed. */
const mergeTargets = { bytes: 1_024, min: 32_768 } as const;
/** The size of the chunks that one conversion step reads. A conversion needs no more spare disk space than that. */
const convertBytesMin = 8 * 1024 * 1024;
/** Room for the batch that lists a new segment. */
const batchBytes = 256 * 1024;
/** Imported chunks are converted when no others have come for this long, in milliseconds. */
const quietMs = 2_000;

/**
 * Makes all changes to the list of segments: it adds flushed generations, converts the chunks in LevelDB, merges, and hides what is
 * trimmed or handed over. Every change is one synced batch, written after the new files are durable.
 */
export class Merger {
  /** Whether LevelDB may have chunks. Reads then have to look there too. */
  hasChunks = true;
  /** Set by a query that may have to decode chunks. Their conversion then does not wait for imports to pause. */
  areChunksQueried = false;
  /** The partitions that may have those chunks. Callers of {@link import} add to it. */
  readonly chunkFilter: ChunkFilter = new ChunkFilter();
  /** The size of the chunks that were converted since the directory was opened. */
  convertedBytes = 0;
  /** Why merging waits for disk space; undefined when it does not. */
  pause: string | undefined;
  readonly #deps: MergerDeps;
  readonly #cancelled = new Int32Array(new SharedArrayBuffer(4));
  /** A cancel flag for merges, which is set when the store closes and also while a delete is waiting. */
  readonly #interrupted = new Int32Array(new SharedArrayBuffer(4));
  #deletesWaiting = 0;
  /** The segments whose checksums were wanted, and which have none. */
  readonly #outdated = new WeakSet<Segment>();
  /** The results of jobs that a batch may have listed. */
  readonly #listed = new WeakSet<SegmentInfo>();
  /** The tail of the queue that runs merges, conversions, trims and removals one at a time. Flushes do not wait for it. */
  #turn: Promise<unknown> = Promise.resolve();
  #background: Promise<void> | undefined;
  /** What was flushed, converted and merged since `pack` returned last. */
  #unreported = nothing;
  /** Waits for the end of imports. */
  #quiet: Promise<void> | undefined;
  /** Rises before and after chunks are imported. */
  #imports = 0;
  #importsUnderWay = 0;

  constructor(deps: MergerDeps) {
    this.#deps = deps;
    deps.signal.addEventListener("abort", () => {
      Atomics.store(this.#cancelled, 0, 1);
      Atomics.store(this.#interrupted, 0, 1);
    });
  }

  /** The number of segments that wait for a merge. */
  get backlog(): number {
    return backlogOf(this.#mergeable, this.#targetsMax, this.#deps.segments.blobs.bytesMax);
  }

  /** Checks whether LevelDB has chunks, and starts to convert them. */
  async begin(): Promise<void> {
    await this.#deps.segments.prepareBlobs();
    let isDamaged = false;
    const [first] = await this.#readChunks(allChunks, 1, () => (isDamaged = true));
    if (first === undefined) this.hasChunks = false;
    // Exports must still find a damaged table, so that they do not pass as complete.
    if (first === undefined && !isDamaged) this.chunkFilter.clear();
    this.wake();
  }

  /** Waits while merges are far behind. It does not wait for merges that have failed or are paused. */
  async waitForBacklog(): Promise<void> {
    while (this.#background !== undefined && this.backlog > backlogMax) await this.#inTurn(nextTurn);
  }

  /** Writes the segments of a generation, without listing them. */
  async build(generation: Generation, windowHours?: number): Promise<readonly SegmentInfo[]> {
    const output = { ...this.#output(), ...(windowHours && { windowHours }) };
    return (await this.#deps.maker.flushToSegments(generation, output)).segments;
  }

  /** Lists the result of {@link build}. Until the generation leaves the head, reads fold its samples with their copies. */
  async addFlushed(generation: Generation, infos: readonly SegmentInfo[]): Promise<void> {
    await this.#add(infos, (info) => this.#deps.writeTimes.lastIn(rangeOfSegment(info)), [], true);
    this.#count(resultOf(generation.bytes, infos));
    this.wake();
  }

  /** Writes chunks straight to segments, like a flush. @param records - of `chunkRecords`, without the notes, in any order */
  async addChunks(records: readonly Entry[]): Promise<void> {
    const { maker, now } = this.#deps;
    await this.waitForBacklog();
    const sorted = joinOwn(records.toSorted(([a], [b]) => Buffer.compare(a, b)));
    const { segments } = await maker.rewrite({ kind: "convert", output: this.#output(), records: sorted });
    await this.#add(segments, () => now());
    this.wake();
  }

  /** Merges segments that have left the list, without listing the result. There is none if an input is damaged. */
  async buildMerged(inputs: readonly MergeInput[], level: number): Promise<readonly SegmentInfo[]> {
    const job = { kind: "merge", output: this.#output(), inputs, level, cancelled: this.#cancelled } as const;
    return (await this.#deps.maker.rewrite(job)).segments;
  }

  /** Deletes those of some new segments that were never listed. It never rejects. */
  async removeUnlisted(infos: readonly SegmentInfo[]): Promise<void> {
    for (const info of infos)
      if (!this.#listed.has(info)) await this.#deps.segments.blobs.remove(info.name).catch(() => {});
  }

  /** Runs a write of chunks to LevelDB. They are converted to segments when imports pause, or by the next `pack`. */
  async import(write: () => Promise<void>): Promise<void> {
    this.hasChunks = true;
    this.#imports++;
    this.#importsUnderWay++;
    try {
      await write();
    } finally {
      this.#imports++;
      this.#importsUnderWay--;
      this.#quiet ??= this.#wakeWhenQuiet();
    }
  }

  /** Queries are slower while there are chunks. A conversion for each import would make too many small segments. */
  async #wakeWhenQuiet(): Promise<void> {
    const { wait, signal } = this.#deps;
    try {
      for (let seen = -1; seen !== this.#imports; ) {
        seen = this.#imports;
        this.areChunksQueried = false;
        await wait(quietMs, signal);
        if (this.areChunksQueried) this.wake();
        // A pass that is under way may have left the new chunks behind.
        await this.#background;
      }
      if (!signal.aborted) this.wake();
    } catch {
      // The store is closing.
    }
    this.#quiet = undefined;
  }

  /**
   * Converts all chunks, and does all merges that are due. It ends early, without an error, when the store closes.
   *
   * @returns the work since the last call, most of which is done in the background
   */
  async pack(closedBeforeMs: number): Promise<PackResult> {
    await this.#work(closedBeforeMs);
    const result = this.#unreported;
    this.#unreported = nothing;
    return result;
  }

  async #work(closedBeforeMs: number): Promise<void> {
    const cursor: ChunkCursor = { ranges: conversionOrder(this.#deps.now()), imports: undefined };
    for (;;) {
      // Yield even if there is no work, or a caller that packs in a loop would starve I/O.
      await nextTurn();
      const step = await this.#inTurn(() => this.#step(closedBeforeMs, cursor)).catch((error: unknown) => {
        if (!this.#deps.signal.aborted) throw error;
      });
      if (step === undefined) return;
      this.#count(step);
    }
  }

  #count({ blocks, bytesBefore, bytesAfter }: PackResult): void {
    const total = this.#unreported;
    this.#unreported = {
      blocks: total.blocks + blocks,
      bytesBefore: total.bytesBefore + bytesBefore,
      bytesAfter: total.bytesAfter + bytesAfter,
    };
  }

  /**
   * Hides the blocks that end at or before a time, and deletes the segments that have no others.
   *
   * @param trimChunks - runs under the same lock, so that no conversion brings trimmed chunks back
   */
  trim<T>(beforeMs: number, trimChunks: () => Promise<T>): Promise<T> {
    return this.#inTurn(async () => {
      await this.#deps.sharing.locked(() => this.#trimSegments(beforeMs));
      return await trimChunks();
    });
  }

  async #trimSegments(beforeMs: number): Promise<void> {
    const { segments, batches, sharing } = this.#deps;
    const affected = segments.all.filter((one) => mayEndBy(one, beforeMs) && one.trimmedMs < beforeMs);
    if (affected.length === 0) return;
    const gone = affected.filter(({ info }) => rangeOfWindow(info).endMs < beforeMs);
    await batches.append((batch) => {
      for (const segment of affected) {
        segment.trimmedMs = beforeMs;
        if (gone.includes(segment)) deleteSegment(batch, segment);
        else putSegment(batch, segment);
      }
      sharing.keepReplaced(batch, gone, []);
    });
    segments.replace(gone, []);
  }

  /**
   * Runs a removal while no segment is merged and no chunk converted.
   *
   * @param task - receives the current segments, and a function that durably hides partitions in exactly those
   */
  remove<T>(
    task: (
      segments: readonly Segment[],
      hide: (partitions: readonly Partition[]) => Promise<void>,
    ) => Promise<T>,
  ): Promise<T> {
    return this.#inLockedTurn(() => {
      const segments = this.#deps.segments.all;
      return task(segments, (partitions) => this.#hide(segments, partitions));
    });
  }

  async #hide(segments: readonly Segment[], partitions: readonly Partition[]): Promise<void> {
    const removals: (readonly [Segment, hostId: string, hours: number])[] = [];
    // A segment has one record for all hours of a host.
    for (const [hostId, ofHost] of Map.groupBy(partitions, (partition) => partition.hostId)) {
      for (const segment of segments) {
        let hours = 0;
        for (const partition of ofHost)
          if (await hasPartition(segment, partition)) hours |= hourBitOf(segment, partition);
        if (hours !== 0) removals.push([segment, hostId, hours]);
      }
    }
    if (removals.length === 0) return;
    await this.#deps.batches.append((batch) => {
      for (const removal of removals) putRemoval(batch, ...removal);
    });
    for (const [segment, hostId, hours] of removals) segment.remove(hostId, hours);
  }

  /**
   * Runs a delete while no segment is merged, and while all flushed samples of a range are in segments. A merge that is under way is
   * abandoned, because it could take minutes.
   *
   * @throws {StoreError} STORE_UNAVAILABLE when there is no room to convert chunks
   */
  delete(range: TimeRange, task: () => Promise<void>): Promise<void> {
    this.#deletesWaiting++;
    Atomics.store(this.#interrupted, 0, 1);
    return this.#inTurn(async () => {
      const { signal } = this.#deps;
      this.#deletesWaiting--;
      signal.throwIfAborted();
      if (this.#deletesWaiting === 0) Atomics.store(this.#interrupted, 0, 0);
      const keys = {
        gte: rangeOfEnded(range.startMs, space.chunk).lt,
        lt: rangeOfEnded(range.endMs + blockMs, space.chunk).lt,
      };
      const cursor: ChunkCursor = { ranges: this.hasChunks ? [keys] : [], imports: -1, additions: -1 };
      while (cursor.ranges.length > 0) {
        signal.throwIfAborted();
        const step = await this.#convert(cursor);
        if (step === undefined) throw new StoreError("STORE_UNAVAILABLE", this.pause!);
        this.#count(step);
      }
      await task();
      this.wake();
    });
  }

  /** Writes what can be read of a damaged segment to a new one. The damaged one stays in the list, so that reads name the loss. */
  salvage(segment: Segment): Promise<void> {
    return this.#inLockedTurn(async () => {
      const { maker, segments } = this.#deps;
      if (segment.isSalvaged || !segments.all.includes(segment)) return;
      const { info } = segment;
      if (!(await this.#hasRoom(info.bytes, "repairing")))
        throw new StoreError("STORE_UNAVAILABLE", this.pause!);
      segment.noteDamage(segmentDamage(info.name, "its repair has not finished").message);
      const { segments: salvaged } = await maker.rewrite({
        kind: "merge",
        output: this.#output(),
        inputs: [inputOf(segment)],
        level: info.level,
        skipsDamage: true,
        cancelled: this.#cancelled,
      });
      await this.#add(salvaged, () => info.lastWriteMs!);
      segment.isSalvaged = true;
    });
  }

  /** Deletes a salvaged segment, when its loss has ended. */
  discard(segment: Segment): Promise<void> {
    return this.#inLockedTurn(async () => {
      const { batches, segments, sharing } = this.#deps;
      if (!segment.isSalvaged || !segments.all.includes(segment)) return;
      await batches.append((batch) => {
        deleteSegment(batch, segment);
        sharing.keepReplaced(batch, [segment], []);
      });
      segments.replace([segment], []);
    });
  }

  /** Removes segments with all their samples. */
  drop(names: ReadonlySet<string>): Promise<void> {
    return this.#inLockedTurn(async () => {
      const { batches, segments, sharing } = this.#deps;
      const gone = segments.all.filter(({ info }) => names.has(info.name));
      if (gone.length === 0) return;
      await batches.append((batch) => {
        for (const segment of gone) deleteSegment(batch, segment);
        sharing.keepReplaced(batch, gone, []);
      });
      segments.replace(gone, []);
    });
  }

  /** Rewrites a segment of an earlier release in the background, which gives it checksums. */
  addChecksums(segment: Segment): void {
    if (this.#outdated.has(segment)) return;
    this.#outdated.add(segment);
    this.wake();
  }

  /** Waits for running work, after the signal has aborted. */
  async idle(): Promise<void> {
    await this.#background;
    await this.#turn;
  }

  get #mergeable(): Segment[] {
    return this.#deps.segments.all.filter(({ isDamaged }) => !isDamaged);
  }

  get #targetsMax(): number {
    return Math.max(mergeTargets.min, this.#deps.memoryBytesMax / mergeTargets.bytes);
  }

  /** Starts the work in the background, unless it is running. */
  wake(): void {
    this.#background ??= this.#work(Number.NEGATIVE_INFINITY)
      .catch(this.#deps.onRetry)
      .finally(() => {
        this.#background = undefined;
      });
  }

  #inTurn<T>(task: () => Promise<T>): Promise<T> {
    const run = this.#turn.then(task);
    this.#turn = run.catch(() => {});
    return run;
  }

  #inLockedTurn<T>(task: () => Promise<T>): Promise<T> {
    return this.#inTurn(() => this.#deps.sharing.locked(task));
  }

  /** Changes the record of a segment, unless another process has replaced it. */
  #mark(segment: Segment, change: () => void): Promise<void> {
    const { segments, batches, sharing } = this.#deps;
    return sharing.locked(async () => {
      if (!segments.all.includes(segment)) return;
      change();
      await batches.append((batch) => putSegment(batch, segment));
    });
  }

  /** Does one merge or conversion. @returns undefined when there is nothing that can be done */
  async #step(closedBeforeMs: number, cursor: ChunkCursor): Promise<PackResult | undefined> {
    this.#deps.signal.throwIfAborted();
    this.pause = undefined;
    // Chunks that are left may belong to a window that has ended, so its final merge waits for them.
    const isConverting = this.hasChunks && cursor.ranges.length > 0;
    const plan = nextMerge(
      this.#mergeable,
      isConverting ? Number.NEGATIVE_INFINITY : closedBeforeMs,
      this.#targetsMax,
      this.#deps.segments.blobs.bytesMax,
    );
    // Only `pack` removes expired samples, so that its caller can first make sure of the time.
    const expiry = closedBeforeMs === Number.NEGATIVE_INFINITY ? undefined : this.#deps.segments.expiry();
    const result = plan
      ? await this.#merge(plan, expiry)
      : isConverting
        ? await this.#convert(cursor)
        : undefined;
    if (result !== undefined) return result;
    // Deletes often come in series, so the rewrite waits for the next `pack` unless many tombstones slow the reads.
    const tombstonesKept = closedBeforeMs === Number.NEGATIVE_INFINITY ? tombstonesMax : 0;
    // On a full disk, each small segment makes room for the rewrite of a larger one.
    const [deletedFrom] = this.#mergeable
      .filter(({ tombstones }) => tombstones.length > tombstonesKept)
      .sort((a, b) => a.info.bytes - b.info.bytes);
    const rewritten =
      deletedFrom && (await this.#merge({ inputs: [deletedFrom], level: deletedFrom.info.level }, expiry));
    if (rewritten !== undefined) return rewritten;
    // Rewriting a whole retention takes too long for a caller of `pack`.
    return closedBeforeMs === Number.NEGATIVE_INFINITY
      ? await this.#rewriteOutdated()
      : expiry && (await this.#expire(expiry));
  }

  /**
   * Gives a segment the checksums or the label index that it lacks. One that is too small for an index is only marked. The newest
   * segment comes first, because queries read it most.
   */
  async #rewriteOutdated(): Promise<PackResult | undefined> {
    const { signal, unindexedShapesMax } = this.#deps;
    const [segment] = this.#mergeable
      .filter((one) => this.#outdated.has(one) || !one.isIndexed)
      .sort((a, b) => b.info.startHour - a.info.startHour);
    if (segment === undefined) return undefined;
    const needsChecksums = this.#outdated.has(segment);
    if (needsChecksums || (await needsLabelIndex(segment.file, unindexedShapesMax, signal))) {
      if (!(await this.#hasRoom(segment.info.bytes, needsChecksums ? "adding checksums" : "indexing labels")))
        return undefined;
      return await this.#merge({ inputs: [segment], level: segment.info.level }, undefined);
    }
    await this.#mark(segment, () => (segment.isIndexed = true));
    return nothing;
  }

  /** Removes the expired series from the smallest segment that a cutoff has passed. A segment without any is only marked. */
  async #expire(expiry: Expiry): Promise<PackResult | undefined> {
    const { signal } = this.#deps;
    const [segment] = this.#mergeable
      .filter((one) => isRewriteDue(one, expiry))
      .sort((a, b) => a.info.bytes - b.info.bytes);
    if (segment === undefined) return undefined;
    if (await hasExpiredSeries(segment.file, expiry, signal))
      return await this.#merge({ inputs: [segment], level: segment.info.level }, expiry);
    await this.#mark(segment, () => (segment.expired = markOf(segment.info, expiry)));
    return nothing;
  }

  #merge(plan: PlannedMerge<Segment>, expiry: Expiry | undefined): Promise<PackResult | undefined> {
    return this.#deps.sharing.merging(() => this.#rewrite(plan, expiry));
  }

  async #rewrite(
    { inputs, level }: PlannedMerge<Segment>,
    expiry: Expiry | undefined,
  ): Promise<PackResult | undefined> {
    const { maker, batches, segments, sharing } = this.#deps;
    // Another process may replace the inputs, or hide more of them.
    const states = inputs.map(stateOf);
    const areCurrent = (): boolean =>
      inputs.every((input, i) => segments.all.includes(input) && stateOf(input) === states[i]);
    if (!areCurrent()) return nothing;
    const bytesBefore = sumOf(inputs.map(({ info }) => info));
    // A single segment is rewritten to free space, so that must not wait for much of it.
    const leftBytes = inputs.length === 1 ? batchBytes : this.#deps.reserveBytes();
    if (!(await this.#hasRoom(bytesBefore, "merging", leftBytes))) return undefined;
    const result = await maker
      .rewrite({
        kind: "merge",
        output: this.#output(),
        inputs: inputs.map(inputOf),
        level,
        expiry: inputs.some((input) => expiry && mayHaveExpired(input, expiry)) ? expiry?.data : undefined,
        cancelled: this.#interrupted,
      })
      .catch((error: unknown) => {
        // The merge has given way to a delete, and is planned again.
        if (this.#deletesWaiting === 0) throw error;
        return undefined;
      });
    if (result === undefined) return nothing;
    const { segments: merged, damaged } = result;
    for (const { index, reason } of damaged) inputs[index]!.noteDamage(reason);
    if (damaged.length > 0) return nothing;
    const lastWriteMs = Math.max(...inputs.map(({ info }) => info.lastWriteMs!));
    const list = async (): Promise<PackResult> => {
      if (!areCurrent()) return nothing;
      await sharing.assertStored(merged);
      const added = merged.map((info) => this.#create(info, lastWriteMs));
      for (const segment of added) segment.expired = expiry && markOf(segment.info, expiry);
      await batches.append((batch) => {
        for (const segment of added) putSegment(batch, segment, true);
        for (const segment of inputs) deleteSegment(batch, segment);
        sharing.keepReplaced(batch, inputs, added);
      });
      segments.replace(inputs, added);
      return resultOf(bytesBefore, merged);
    };
    return await sharing.locked(list).finally(() => this.removeUnlisted(merged));
  }

  #create(info: SegmentInfo, lastWriteMs: number): Segment {
    this.#listed.add(info);
    return this.#deps.segments.create(info, lastWriteMs);
  }

  /** Converts the next chunks. Exactly those that were read are deleted (R13), and a damaged one stays. */
  async #convert(cursor: ChunkCursor): Promise<PackResult | undefined> {
    const { database, maker, noteUnreadable } = this.#deps;
    const range = cursor.ranges[0]!;
    cursor.imports ??= this.#importsUnderWay === 0 ? this.#imports : -1;
    cursor.additions ??= this.chunkFilter.additions;
    const noteMissed = (): void => {
      cursor.imports = cursor.additions = -1;
    };
    const entries = await this.#readChunks(range, convertBytesMin, noteMissed);
    if (entries.length === 0) {
      cursor.ranges.shift();
      if (cursor.ranges.length > 0) return nothing;
      if (cursor.imports === this.#imports) {
        this.hasChunks = false;
        this.chunkFilter.clear();
      } else this.chunkFilter.forgetConverted(cursor.additions);
      return nothing;
    }
    const bytesBefore = entries.reduce((sum, [key, value]) => sum + key.length + value.length, 0);
    if (!(await this.#hasRoom(bytesBefore, "converting chunks to segments"))) return undefined;
    const keys = entries.map(([key]) => new Uint8Array(key));
    const { segments, damaged } = await maker.rewrite({
      kind: "convert",
      output: this.#output(),
      records: joinOwn(entries),
    });
    for (const { reason } of damaged) noteUnreadable(reason);
    if (damaged.length > 0) noteMissed();
    const left = new Set(damaged.map(({ index }) => index));
    await this.#add(
      segments,
      () => this.#deps.now(),
      keys.filter((_, index) => !left.has(index)),
    );
    const next = Uint8Array.of(...keys.at(-1)!, 0);
    cursor.ranges[0] = { gte: next, lt: range.lt };
    await database.compact({ gte: range.gte, lt: next });
    this.convertedBytes += bytesBefore;
    return resultOf(bytesBefore, segments);
  }

  /** Reads whole partitions from the start of a range, until they add up to `bytesMin`. */
  async #readChunks(range: KeyRange, bytesMin: number, onDamage?: () => void): Promise<Entry[]> {
    const { database, noteUnreadable } = this.#deps;
    const options = {
      fillCache: false,
      onDamage: (reason: string): void => {
        onDamage?.();
        noteUnreadable(reason);
      },
    };
    const found: Entry[] = [];
    let bytes = 0;
    for await (const entries of database.scan(range, options)) {
      for (const entry of entries) {
        if (bytes >= bytesMin && !isSamePartition(found.at(-1)![0], entry[0])) return found;
        found.push(entry);
        bytes += entry[1].length;
      }
    }
    return found;
  }

  /** Adds segments, and deletes the chunks that they replace. */
  async #add(
    infos: readonly SegmentInfo[],
    lastWriteMsOf: (info: SegmentInfo) => number,
    chunkKeys: readonly Uint8Array[] = [],
    isFlush = false,
  ): Promise<void> {
    const { segments, batches, sharing } = this.#deps;
    await sharing.locked(async () => {
      await sharing.assertStored(infos);
      const added = infos.map((info) => this.#create(info, lastWriteMsOf(info)));
      // The segments must be visible before the chunks disappear. Batches are written in order, so later ones cannot overtake
      // this.
      segments.replace([], added);
      await batches.append((batch) => {
        for (const segment of added) putSegment(batch, segment, isFlush);
        for (const key of chunkKeys) {
          batch.delete(key);
          batch.delete(noteKeyOf(key));
        }
      });
    });
  }

  async #hasRoom(bytes: number, work: string, leftBytes = this.#deps.reserveBytes()): Promise<boolean> {
    const freeBytes = await this.#deps.segments.blobs.freeBytes();
    const needed = bytes + leftBytes;
    if (freeBytes >= needed) return true;
    this.pause = `${work} is paused: it needs ${needed} bytes of free disk space, and ${freeBytes} are free`;
    return false;
  }

  /** A window is at most a tenth of the retention, so that expired samples do not take much of the disk. */
  #output(): SegmentOutput {
    const { segments, retentionMs, unindexedShapesMax } = this.#deps;
    const hoursMax = retentionMs() / 10 / blockMs;
    const hours = windowHours.find((length) => length <= hoursMax) ?? 1;
    return { blobs: segments.blobs.address, job: segments.nextJob(), windowHours: hours, unindexedShapesMax };
  }
}

/** How far one pass over the chunks has come. */
interface ChunkCursor {
  /** The keys that are left, in the order of their conversion. */
  readonly ranges: KeyRange[];
  /** The import counter when the pass began; −1 if the pass may have missed chunks. */
  imports: number | undefined;
  /** `ChunkFilter.additions` when the pass began; −1 if it may have left older chunks. */
  additions?: number;
}

/** The last hours and the last day are converted first, because rules and dashboards read them most. */
function conversionOrder(nowMs: number): KeyRange[] {
  const hours = firstKeyOfBlock(Math.floor(nowMs) - 3 * blockMs);
  const day = firstKeyOfBlock(Math.floor(nowMs) - 25 * blockMs);
  return [
    { gte: hours, lt: allChunks.lt },
    { gte: day, lt: hours },
    { gte: allChunks.gte, lt: day },
  ];
}

function inputOf({ info, trimmedMs, removed, tombstones }: Segment): MergeInput {
  return { info, hidden: { trimmedMs, removed }, deletions: tombstones.map(({ deletion }) => deletion) };
}

/** Changes whenever more of a segment is hidden. */
function stateOf({ trimmedMs, removedPartitions, tombstones }: Segment): string {
  return `${trimmedMs} ${removedPartitions} ${tombstones.length}`;
}

const nothing: PackResult = { blocks: 0, bytesBefore: 0, bytesAfter: 0 };

function sumOf(segments: readonly SegmentInfo[]): number {
  return segments.reduce((sum, { bytes }) => sum + bytes, 0);
}

function resultOf(bytesBefore: number, written: readonly SegmentInfo[]): PackResult {
  const blocks = written.reduce((sum, { partitions }) => sum + partitions, 0);
  return { blocks, bytesBefore, bytesAfter: sumOf(written) };
}
