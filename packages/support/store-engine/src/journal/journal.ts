import { Backoff } from "@mon/base/internal";
import { type Fragment, StoreError } from "@mon/store";
import type { Layout, SampleSlots } from "@mon/store/internal";
import { sizeOfSamples } from "@mon/store/internal";
import type { DiskProgress } from "../disk-progress.ts";
import { failureOf } from "../failure.ts";
import type { Generation } from "../head/generation.ts";
import type { Head } from "../head/head.ts";
import type { WriterHost } from "../write/writer-host.ts";
import type { BufferPool, RecordBuffer } from "./buffer-pool.ts";
import type { HighWaterFile } from "./high-water.ts";
import { fileHeadBytes, newFileHead, putFileHead, seedOf } from "./journal-file.ts";
import {
  aligned,
  alignment,
  entrySizeMax,
  markReferences,
  putEntryHead,
  putRecordHead,
  putReference,
  putWhole,
  recordHeadBytes,
} from "./journal-record.ts";
import type { JournalFile } from "./journals.ts";
import { putReferences, referencesSizeMax, runCountAt } from "./referenced-samples.ts";
import { type InstantRange, noInstants, type RecentInstants } from "./sequence-record.ts";
import { columnsSizeMax, putColumns } from "./written-columns.ts";
import { byReference, withColumns } from "./written-fragment.ts";

/** The recovered state from which a journal continues. */
export interface JournalPosition {
  /** The sequence of the last record that is durable or known to be lost. */
  readonly lastSequence: number;
  readonly recent: RecentInstants;
}

export interface JournalDeps {
  readonly location: string;
  readonly highWater: HighWaterFile;
  readonly now: () => number;
  /** Called once, for the first record that failed; nothing is written after it. */
  readonly onFailure: (failure: StoreError) => void;
  readonly maxBatchBytes: number;
  readonly buffers: BufferPool;
  readonly progress: DiskProgress;
  /** Waits before a commit is repeated. It rejects when the store is closing. */
  readonly waitToRepeat: (ms: number) => Promise<void>;
}

/** A commit is repeated for as long as a failover may take. */
const repeats = { msMin: 20, msMax: 250, totalMsMax: 30_000 } as const;

/** A record that is being filled, or waits to be written. */
interface Commit {
  readonly sequence: number;
  readonly generation: Generation;
  readonly buffer: RecordBuffer;
  /** The record's offset in the buffer. For the first record of a file, this is the offset of the file header. */
  readonly start: number;
  readonly hasFileHead: boolean;
  readonly entriesStart: number;
  readonly firstEntry: number;
  readonly instants: InstantRange;
  /** The offset of the record's first whole fragment with each layout. */
  readonly wholes: Map<Layout, number>;
  /** Where its entries end. */
  end: number;
  endEntry: number;
  readonly completion: PromiseWithResolvers<void>;
  /** Like `completion`, but it also rejects when this or an earlier record has to be repeated. */
  readonly firstAttempt: PromiseWithResolvers<void>;
}

/**
 * The write-ahead log. It commits records one at a time, each with one write and one sync. Fragments that arrive during a
 * commit form the next record (group commit), and an idle journal commits immediately. Each fragment is copied once, into the
 * record's buffer, which then serves reads as part of the head.
 *
 * A failed commit ends the journal, because a failed sync must not be retried. The queued records fail too, so the sequence
 * numbers on disk have no gaps. Where the file allows it, a commit is repeated first, and the journal is only interrupted meanwhile.
 */
export class Journal {
  readonly head: Head;
  readonly #deps: JournalDeps;
  readonly #recent: RecentInstants;
  readonly #queue: Commit[] = [];
  #open: Commit | undefined;
  /** Where the next record goes in the last buffer. */
  #bufferPosition = Number.POSITIVE_INFINITY;
  #lastSequence: number;
  #begunSequence: number;
  /** Settles with the commit of the newest record. */
  #newest: Promise<void> = Promise.resolve();
  #failure: StoreError | undefined;
  #interruption: StoreError | undefined;
  /** Whether a commit has succeeded since the store was opened. Opening does not wait for repetitions. */
  #isProven = false;
  #committing: Promise<void> | undefined;
  #queuedBytes = 0;
  /** The offset of the last appended entry, for {@link undo}. */
  #lastStart = 0;
  /** The layout of that entry, if it is the whole fragment that later entries would refer to. */
  #lastWhole: Layout | undefined;

  constructor(deps: JournalDeps, head: Head, position: JournalPosition) {
    this.#deps = deps;
    this.head = head;
    this.#lastSequence = position.lastSequence;
    this.#recent = position.recent;
    this.#begunSequence = position.lastSequence;
  }

  /** The bytes that are appended and not yet durable. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** The sequence of the last record that is durable. */
  get durableSequence(): number {
    return this.#lastSequence;
  }

  get failure(): StoreError | undefined {
    return this.#failure;
  }

  /** Why a commit is being repeated, if one is. Writes must be refused meanwhile. */
  get interruption(): StoreError | undefined {
    return this.#interruption;
  }

  /**
   * Appends a fragment to the open record. If the record already has a fragment with the same layout, only the values are
   * copied.
   */
  append(host: WriterHost, timestampMs: number, bytes: Uint8Array, layout: Layout | undefined): void {
    const { hostId } = host;
    const { length } = bytes;
    const commit = this.#roomFor(entrySizeMax(hostId, length));
    const { generation, buffer, end: start, wholes } = commit;
    const headEnd = putEntryHead(buffer, start, hostId, timestampMs, length);
    const known = layout === undefined ? undefined : wholes.get(layout);
    let offset: number;
    let end: number;
    if (known === undefined) {
      offset = putWhole(buffer, start, headEnd, bytes);
      end = offset + length;
      if (layout !== undefined) wholes.set(layout, offset);
    } else {
      offset = putReference(buffer, start, headEnd, known);
      end = layout!.takeValues(bytes, buffer.view, offset);
    }
    this.#lastStart = start;
    this.#lastWhole = known === undefined ? layout : undefined;
    host.push(generation, timestampMs, { offset, length, whole: known ?? offset }, layout);
    this.#extend(commit, end, timestampMs);
  }

  /** Appends a fragment as its values, and references to the definitions of its series. It cannot be undone. */
  appendReferences(host: WriterHost, fragment: Fragment, found: SampleSlots): void {
    const { hostId } = host;
    const { timestampMs, columns } = fragment;
    const length = sizeOfSamples(fragment);
    const size = referencesSizeMax(length, found) + (columns === undefined ? 0 : columnsSizeMax(columns));
    const commit = this.#roomFor(entrySizeMax(hostId, size));
    const { generation, buffer, end: start } = commit;
    const offset = putEntryHead(buffer, start, hostId, timestampMs, length);
    markReferences(buffer, start, columns !== undefined);
    const whole = columns === undefined ? byReference : withColumns;
    host.push(generation, timestampMs, { offset, length, whole }, undefined);
    host.useDictionary(found.dictionary);
    const end = putReferences(buffer, offset, generation.starts.at(-1)!, found);
    generation.countDefinitions(offset);
    host.noteRuns(found, runCountAt(buffer.view, offset), length);
    this.#extend(commit, end, timestampMs);
    if (columns !== undefined)
      this.#extend(commit, putColumns(buffer, end, columns), columns.timestampsMs.at(-1)!);
  }

  /** Updates the totals after an entry was written at the end of a record. */
  #extend(commit: Commit, end: number, timestampMs: number): void {
    commit.generation.bytes += end - commit.end;
    this.#queuedBytes += end - commit.end;
    commit.end = end;
    commit.endEntry = commit.generation.count;
    if (timestampMs < commit.instants.minMs) commit.instants.minMs = timestampMs;
    if (timestampMs > commit.instants.maxMs) commit.instants.maxMs = timestampMs;
  }

  #roomFor(size: number): Commit {
    const open = this.#open;
    if (
      open !== undefined &&
      open.end + size + alignment <= open.buffer.bytes.length &&
      open.end - open.start < this.#deps.maxBatchBytes
    ) {
      return open;
    }
    return this.#begin(size);
  }

  /** Starts a record with room for at least `size` bytes of entries. */
  #begin(size: number): Commit {
    this.#close();
    const generation = this.head.active;
    const hasFileHead = generation.tail === undefined && generation.buffers.length === 0;
    const headBytes = (hasFileHead ? fileHeadBytes : 0) + recordHeadBytes;
    let buffer = generation.buffers.at(-1);
    if (buffer === undefined || this.#bufferPosition + headBytes + size + alignment > buffer.bytes.length) {
      buffer = this.#deps.buffers.take(headBytes + size + alignment);
      // If this process has written no record to the generation yet, the file continues at its recovered end.
      const goesOn = Number.isFinite(this.#bufferPosition);
      const position = goesOn ? generation.starts.at(-1)! + this.#bufferPosition : generation.tail?.position;
      generation.addBuffer(buffer, position ?? 0);
      this.#bufferPosition = 0;
    }
    const start = this.#bufferPosition;
    const commit: Commit = {
      sequence: ++this.#begunSequence,
      generation,
      buffer,
      start,
      hasFileHead,
      entriesStart: start + headBytes,
      firstEntry: generation.count,
      endEntry: generation.count,
      instants: noInstants(),
      wholes: new Map(),
      end: start + headBytes,
      completion: Promise.withResolvers<void>(),
      firstAttempt: Promise.withResolvers<void>(),
    };
    // Callers that added to it handle its failure; a record that nothing awaits must not end the process.
    commit.completion.promise.catch(() => {});
    commit.firstAttempt.promise.catch(() => {});
    this.#newest = commit.completion.promise;
    this.#open = commit;
    this.#queue.push(commit);
    return commit;
  }

  /** Closes the open record to further entries. */
  #close(): void {
    if (this.#open === undefined) return;
    this.#bufferPosition = aligned(this.#open.end);
    this.#open = undefined;
  }

  /** Removes the entry of the immediately preceding {@link append}. */
  undo(host: WriterHost): void {
    const commit = this.#open!;
    const { generation } = commit;
    generation.pop(host.inGeneration!);
    generation.bytes -= commit.end - this.#lastStart;
    this.#queuedBytes -= commit.end - this.#lastStart;
    commit.end = this.#lastStart;
    commit.endEntry--;
    if (this.#lastWhole !== undefined) commit.wholes.delete(this.#lastWhole);
  }

  /** Commits everything that was appended, and resolves when it is durable. @throws {StoreError} if it may not be */
  sync(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#queue.length > 0) this.#committing ??= this.#commitAll();
    return this.#newest;
  }

  /** As {@link sync}, but it does not wait for the end of an interruption. The records may then still become durable. */
  syncPromptly(): Promise<void> {
    if (this.#interruption !== undefined) return Promise.reject(this.#interruption);
    const synced = this.sync();
    return this.#queue.at(-1)?.firstAttempt.promise ?? synced;
  }

  /** Commits an empty record, to test that the disk is writable. */
  async prove(): Promise<void> {
    if (this.#failure === undefined) this.#begin(0);
    await this.sync();
  }

  /** Times a small synced write in the background, if the disk was slow. It goes to another file, so no commit waits for it. */
  probeIfSlow(): void {
    const { progress, highWater } = this.#deps;
    // The next commit reports a disk that fails.
    if (this.#failure === undefined && progress.needsProbe)
      progress.track(highWater.rewrite()).catch(() => {});
  }

  /** The sequence of the next record that is begun. */
  get nextSequence(): number {
    return this.#begunSequence + 1;
  }

  /** Closes the active generation; the next record begins another, whose first sequence is {@link nextSequence}. */
  roll(generation: Generation): void {
    this.#close();
    this.head.begin(generation);
    this.#bufferPosition = Number.POSITIVE_INFINITY;
  }

  async #commitAll(): Promise<void> {
    for (let commit = this.#queue[0]; commit !== undefined; commit = this.#queue[0]) {
      if (commit === this.#open) this.#close();
      const wallMs = this.#deps.now();
      const recent = this.#recent.add(commit.instants);
      try {
        await this.#deps.progress.track(this.#commit(commit, wallMs, recent));
      } catch (cause) {
        this.#fail(failureOf(cause, this.#deps.location));
        return;
      }
      this.#queue.shift();
      const { generation, sequence } = commit;
      generation.durableCount = commit.endEntry;
      generation.noteRecord(sequence, commit.instants, recent);
      this.#lastSequence = sequence;
      this.#queuedBytes -= commit.end - commit.entriesStart;
      this.#deps.highWater.note("journal", { sequence, wallMs, recent });
      commit.firstAttempt.resolve();
      commit.completion.resolve();
    }
    this.#committing = undefined;
  }

  async #commit(commit: Commit, wallMs: number, recent: InstantRange): Promise<void> {
    const { generation, buffer, start, hasFileHead, sequence } = commit;
    if (hasFileHead) {
      const head = newFileHead(generation.version, generation.ordinal, sequence, wallMs);
      putFileHead(buffer.bytes.subarray(start, start + fileHeadBytes), head);
      generation.tail = { position: 0, seed: seedOf(head) };
    }
    const tail = generation.tail!;
    const end = aligned(commit.end);
    buffer.bytes.fill(0, commit.end, end);
    const head = {
      sequence,
      wallMs,
      own: commit.instants,
      recent,
      entries: commit.endEntry - commit.firstEntry,
      length: commit.end - commit.entriesStart,
    };
    putRecordHead(buffer.bytes, buffer.view, commit.entriesStart - recordHeadBytes, head, tail.seed);
    await this.#write(await generation.file, buffer.bytes.subarray(start, end), tail.position);
    generation.tail = { position: tail.position + end - start, seed: tail.seed };
  }

  async #write(file: JournalFile, bytes: Uint8Array, position: number): Promise<void> {
    let backoff: Backoff | undefined;
    for (let waitedMs = 0; ; ) {
      try {
        await file.commit(bytes, position);
        break;
      } catch (cause) {
        if (!file.canRepeat || !this.#isProven || waitedMs >= repeats.totalMsMax) throw cause;
        this.#interruption = failureOf(cause, this.#deps.location);
        this.#close();
        for (const { firstAttempt } of this.#queue) firstAttempt.reject(this.#interruption);
        backoff ??= new Backoff(repeats);
        const ms = backoff.next();
        waitedMs += ms;
        await this.#deps.waitToRepeat(ms).catch(() => Promise.reject(cause));
      }
    }
    this.#interruption = undefined;
    this.#isProven = true;
  }

  #fail(failure: StoreError): void {
    this.#interruption = undefined;
    this.#failure = failure;
    this.#open = undefined;
    this.#queuedBytes = 0;
    for (const { firstAttempt, completion } of this.#queue.splice(0)) {
      firstAttempt.reject(failure);
      completion.reject(failure);
    }
    this.#deps.onFailure(failure);
  }

  /** Waits for all that was appended; never rejects. */
  async idle(): Promise<void> {
    await this.#committing;
  }

  /** Makes all later syncs fail. */
  end(): void {
    this.#failure ??= new StoreError("STORE_NOT_OPEN", "the store is closing");
  }
}
