import type { Layout } from "@mon/store/internal";
import type { RecordBuffer } from "../journal/buffer-pool.ts";
import type { JournalFile } from "../journal/journals.ts";
import { definedBytesAt, definedSeriesAt } from "../journal/referenced-samples.ts";
import { type InstantRange, noInstants, widen } from "../journal/sequence-record.ts";
import { columnsAt } from "../journal/written-columns.ts";
import {
  fragmentAt,
  placeNumbers,
  putPlace,
  type WrittenFragment,
  withColumns,
} from "../journal/written-fragment.ts";

/** Where the next record of a file goes. */
export interface Tail {
  readonly position: number;
  /** The initial value for the checksums of the file's records. */
  readonly seed: number;
}

/** The minimum capacity of a generation, in entries. */
const entriesMin = 256;

/** The maximum number of layouts that a generation numbers. */
const layoutsMax = 0xffff;

/** Ends a host's chain of entries. */
const none = -1;

/** The fields that a new generation starts with. */
export type GenerationOrigin = Pick<Generation, "ordinal" | "firstSequence" | "file" | "version" | "begunMs">;

/** A host in one generation, with the index of its newest entry. */
export interface GenerationHost {
  readonly hostId: string;
  last: number;
  /** False while the host is in {@link Generation.unindexed}. */
  isIndexed: boolean;
}

/**
 * The in-memory copy of one journal file: the bytes of its records, and parallel arrays that locate their fragments. An entry
 * is an index into these arrays. The entries of a host form a linked list, from the newest to the oldest.
 *
 * Entries are appended in the order of writing. Bytes never change once they are durable, and a reader's views of them stay
 * valid until it unpins the generation.
 */
export class Generation {
  /** Orders generations, and is stored in the file's header. It increases each time a file is used. */
  readonly ordinal: number;
  readonly firstSequence: number;
  /** The journal file. It is a promise, so that starting a generation does not wait for the disk. */
  readonly file: Promise<JournalFile>;
  /** The journal format of the file. */
  readonly version: number;
  /** When its first record was written, by the writer's clock. */
  readonly begunMs: number;
  readonly buffers: RecordBuffer[] = [];
  /** For each buffer, the position of its first byte in the file. */
  readonly starts: number[] = [];
  /** By host id, in order of first entry. */
  readonly hosts: Map<string, GenerationHost> = new Map();
  /** The hosts with entries that no query has indexed yet. */
  readonly unindexed: Set<GenerationHost> = new Set();
  /** The sequence of the last record that is durable; before {@link firstSequence} when there is none. */
  lastSequence: number;
  /** Undefined until the first record is written. */
  tail: Tail | undefined;
  /** The number of entries, durable or not. */
  count = 0;
  /** The number of durable entries, which are the first ones. */
  durableCount = 0;
  /** The total size of the entries. */
  bytes = 0;
  /** The part of {@link bytes} that series definitions take, and their number. */
  definedBytes = 0;
  definedSeries = 0;
  /** The approximate memory of the index that queries have built of it. */
  indexBytes = 0;
  /** The memory of its hosts that were evicted while it was active. Replaying it would load them all. */
  evictedBytes = 0;
  minMs: number = Number.POSITIVE_INFINITY;
  /** The earliest and the latest end among the blocks that it has samples of. */
  minBlockEndMs: number = Number.POSITIVE_INFINITY;
  maxBlockEndMs: number = Number.NEGATIVE_INFINITY;
  /** The timestamps of its durable records, and those of the last commits as its last record gives them. */
  readonly instants: InstantRange = noInstants();
  recent: Readonly<InstantRange> | undefined;
  timestampsMs: Float64Array;
  /** The location of each entry's fragment, as {@link placeNumbers} consecutive numbers. */
  places: Uint32Array;
  previous: Int32Array;
  /** Numbers of the fragments' layouts within the generation, 0 where it is not known. */
  layouts: Uint16Array;
  /** One byte for each entry, which is 1 if it was removed. Entries beyond its end were not. */
  #removed = new Uint8Array(0);
  #readers = 0;
  /** Called when the last reader unpins the generation. */
  #onUnread: (() => void) | undefined;
  readonly #layoutNumbers = new Map<Layout, number>();

  /** @param entries - the initial capacity; growing long arrays later takes milliseconds */
  constructor(origin: GenerationOrigin, entries: number = entriesMin) {
    const capacity = Math.max(entries, entriesMin);
    this.timestampsMs = new Float64Array(capacity);
    this.places = new Uint32Array(placeNumbers * capacity);
    this.previous = new Int32Array(capacity);
    this.layouts = new Uint16Array(capacity);
    this.ordinal = origin.ordinal;
    this.firstSequence = origin.firstSequence;
    this.lastSequence = origin.firstSequence - 1;
    this.file = origin.file;
    this.version = origin.version;
    this.begunMs = origin.begunMs;
    // Writers that await the file handle the error.
    this.file.catch(() => {});
  }

  /** Registers a reader that has views of the buffers. @returns a function that unpins; call it exactly once */
  pin(): () => void {
    this.#readers++;
    return () => {
      if (--this.#readers === 0) this.#onUnread?.();
    };
  }

  /** Calls back as soon as no reader has the generation pinned. No new readers may pin it afterwards. */
  whenUnread(callback: () => void): void {
    if (this.#readers === 0) callback();
    else this.#onUnread = callback;
  }

  /** Appends a buffer. @param start - the position of its first byte in the file */
  addBuffer(buffer: RecordBuffer, start: number): void {
    this.buffers.push(buffer);
    this.starts.push(start);
  }

  /** Returns the host with this id, and creates it if necessary. */
  host(hostId: string): GenerationHost {
    let host = this.hosts.get(hostId);
    if (host === undefined) {
      host = { hostId, last: none, isIndexed: true };
      this.hosts.set(hostId, host);
    }
    return host;
  }

  /** The number of a layout; 0 when there are too many. */
  layoutNumber(layout: Layout): number {
    let number = this.#layoutNumbers.get(layout);
    if (number === undefined) {
      number = this.#layoutNumbers.size + 1;
      if (number > layoutsMax) return 0;
      this.#layoutNumbers.set(layout, number);
    }
    return number;
  }

  /** Adds an entry whose fragment is in the last buffer. */
  push(
    host: GenerationHost,
    timestampMs: number,
    fragment: WrittenFragment,
    layout: number,
    blockEndMs: number,
  ): void {
    if (this.count === this.timestampsMs.length) this.#grow();
    const entry = this.count++;
    this.timestampsMs[entry] = timestampMs;
    putPlace(this.places, entry, this.buffers.length - 1, fragment);
    this.layouts[entry] = layout;
    this.previous[entry] = host.last;
    host.last = entry;
    if (host.isIndexed) this.unindexed.add(host);
    host.isIndexed = false;
    if (timestampMs < this.minMs) this.minMs = timestampMs;
    if (blockEndMs < this.minBlockEndMs) this.minBlockEndMs = blockEndMs;
    if (blockEndMs > this.maxBlockEndMs) this.maxBlockEndMs = blockEndMs;
  }

  /** Records that a record is durable. */
  noteRecord(sequence: number, own: Readonly<InstantRange>, recent: Readonly<InstantRange>): void {
    this.lastSequence = sequence;
    widen(this.instants, own);
    this.recent = recent;
  }

  markIndexed(host: GenerationHost): void {
    host.isIndexed = true;
    this.unindexed.delete(host);
  }

  /** Counts the definitions of the fragment of references at an offset in the last buffer. */
  countDefinitions(offset: number): void {
    const buffer = this.buffers.at(-1)!;
    this.definedBytes += definedBytesAt(buffer.view, offset);
    this.definedSeries += definedSeriesAt(buffer, offset);
  }

  /** Removes the last entry, which must belong to this host. */
  pop(host: GenerationHost): void {
    host.last = this.previous[--this.count]!;
  }

  /**
   * Leaves a durable entry out of {@link entriesOf} and of the flush, which must not have begun. It stays in the file and in the index of
   * queries until then.
   */
  remove(entry: number): void {
    if (entry >= this.#removed.length)
      this.#removed = grown(this.#removed, new Uint8Array(this.timestampsMs.length));
    this.#removed[entry] = 1;
  }

  isRemoved(entry: number): boolean {
    return entry < this.#removed.length && this.#removed[entry] === 1;
  }

  /** Follows a host's chain from an entry to the first one that was not removed. */
  keptFrom(entry: number): number {
    let kept = entry;
    while (kept !== none && this.isRemoved(kept)) kept = this.previous[kept]!;
    return kept;
  }

  get hasRemovedEntries(): boolean {
    return this.#removed.length > 0;
  }

  #grow(): void {
    const capacity = 2 * this.timestampsMs.length;
    this.timestampsMs = grown(this.timestampsMs, new Float64Array(capacity));
    this.places = grown(this.places, new Uint32Array(placeNumbers * capacity));
    this.previous = grown(this.previous, new Int32Array(capacity));
    this.layouts = grown(this.layouts, new Uint16Array(capacity));
  }

  /** Returns the timestamps of an entry's rows, ascending. An entry without columns has one. */
  timestampsOf(entry: number): ArrayLike<number> {
    const { offset, whole } = fragmentAt(this.places, entry);
    if (whole !== withColumns) return [this.timestampsMs[entry]!];
    return columnsAt(this.buffers[this.places[placeNumbers * entry]!]!.view, offset).timestampsMs;
  }

  /**
   * Entries of a host that begin within a range, newest first. O(entries of the host).
   *
   * @param count - only entries below this index are yielded; by default, the durable ones
   */
  *entriesOf(
    hostId: string,
    startMs: number,
    endMs: number,
    count: number = this.durableCount,
  ): Generator<number> {
    let entry = this.keptFrom(this.hosts.get(hostId)?.last ?? none);
    for (; entry !== none; entry = this.keptFrom(this.previous[entry]!)) {
      const timestampMs = this.timestampsMs[entry]!;
      if (entry < count && timestampMs >= startMs && timestampMs <= endMs) yield entry;
    }
  }
}

function grown<T extends Float64Array | Uint32Array | Int32Array | Uint16Array | Uint8Array>(
  from: T,
  to: T,
): T {
  to.set(from);
  return to;
}
