import type { Layout } from "@mon/store/driver";
import type { RecordBuffer } from "../journal/buffer-pool.ts";
import type { JournalFile } from "../journal/journal-file.ts";
import { placeNumbers, putPlace, type WrittenFragment } from "../journal/written-fragment.ts";

/** Where the next record of a file goes. */
export interface Tail {
  readonly position: number;
  /** Where the file's checksums begin. */
  readonly seed: number;
}

/** Entries that any generation has room for. */
const entriesMin = 256;

/** Layouts that a generation gives numbers to. */
const layoutsMax = 0xffff;

/** A place without entry before it. */
const none = -1;

/** How a generation begins. */
export type GenerationOrigin = Pick<Generation, "ordinal" | "firstSequence" | "file" | "begunMs">;

/** A host as one generation knows it: the newest of its entries. */
export interface GenerationHost {
  readonly hostId: string;
  last: number;
}

/**
 * What one file of the journal holds, in memory: the records' own bytes, and lists of where its fragments stand. An
 * entry is an index into these lists; entries of a host are chained, each naming the one before.
 *
 * Entries are added in the order of writing, so that a list is written from front to back. Bytes never change once they
 * are durable; views of them stay valid until their reader releases them.
 */
export class Generation {
  /** Of its file's use. */
  readonly ordinal: number;
  readonly firstSequence: number;
  /** Where its records are; resolved late, so that beginning a generation does not wait for the disk. */
  readonly file: Promise<JournalFile>;
  /** When its first record was written, by the writer's clock. */
  readonly begunMs: number;
  readonly buffers: RecordBuffer[] = [];
  /** By buffer: the position of its first byte in the file. */
  readonly starts: number[] = [];
  /** By host id, in order of first entry. */
  readonly hosts: Map<string, GenerationHost> = new Map();
  /** The sequence of the last record that is durable; before {@link firstSequence} when there is none. */
  lastSequence: number;
  /** Undefined until the first record is written. */
  tail: Tail | undefined;
  /** Entries, durable or not. */
  count = 0;
  /** Entries whose records are durable: the first so many. */
  durableCount = 0;
  /** Bytes of entries. */
  bytes = 0;
  /** Those of them that define series. */
  definedBytes = 0;
  minMs: number = Number.POSITIVE_INFINITY;
  /** When the first of its blocks to end does so, and the last. */
  minBlockEndMs: number = Number.POSITIVE_INFINITY;
  maxBlockEndMs: number = Number.NEGATIVE_INFINITY;
  timestampsMs: Float64Array;
  /** Ordinal of the buffer, and where the fragment stands in it: {@link placeNumbers} for each entry. */
  places: Uint32Array;
  previous: Int32Array;
  /** Numbers of the fragments' layouts within the generation, 0 where it is not known. */
  layouts: Uint16Array;
  #readers = 0;
  /** To be called when its last reader is done. */
  #onUnread: (() => void) | undefined;
  readonly #layoutNumbers = new Map<Layout, number>();

  /** @param entries - that there is room for before its lists grow, which takes milliseconds when they are long */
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
    this.begunMs = origin.begunMs;
    // Writers that await the file handle it.
    this.file.catch(() => {});
  }

  /** Counts a reader that has views of its buffers. @returns what ends that; to be called once */
  pin(): () => void {
    this.#readers++;
    return () => {
      if (--this.#readers === 0) this.#onUnread?.();
    };
  }

  /** Calls back once no reader has views of its buffers: at once, or with the last reader. For a generation without new readers. */
  whenUnread(callback: () => void): void {
    if (this.#readers === 0) callback();
    else this.#onUnread = callback;
  }

  /** Goes on in another buffer. @param start - the position of its first byte in the file */
  addBuffer(buffer: RecordBuffer, start: number): void {
    this.buffers.push(buffer);
    this.starts.push(start);
  }

  /** The host of an id, made when it is new. */
  host(hostId: string): GenerationHost {
    let host = this.hosts.get(hostId);
    if (host === undefined) {
      host = { hostId, last: none };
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

  /** Adds an entry whose fragment stands in the last buffer. */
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
    if (timestampMs < this.minMs) this.minMs = timestampMs;
    if (blockEndMs < this.minBlockEndMs) this.minBlockEndMs = blockEndMs;
    if (blockEndMs > this.maxBlockEndMs) this.maxBlockEndMs = blockEndMs;
  }

  /** Takes the last entry back, which is this host's. */
  pop(host: GenerationHost): void {
    host.last = this.previous[--this.count]!;
  }

  #grow(): void {
    const capacity = 2 * this.timestampsMs.length;
    this.timestampsMs = grown(this.timestampsMs, new Float64Array(capacity));
    this.places = grown(this.places, new Uint32Array(placeNumbers * capacity));
    this.previous = grown(this.previous, new Int32Array(capacity));
    this.layouts = grown(this.layouts, new Uint16Array(capacity));
  }

  /**
   * Entries of a host within a range, newest first. O(entries of the host).
   *
   * @param count - only of the first so many, by default of those that are durable
   */
  *entriesOf(
    hostId: string,
    startMs: number,
    endMs: number,
    count: number = this.durableCount,
  ): Generator<number> {
    let entry = this.hosts.get(hostId)?.last ?? none;
    for (; entry !== none; entry = this.previous[entry]!) {
      const timestampMs = this.timestampsMs[entry]!;
      if (entry < count && timestampMs >= startMs && timestampMs <= endMs) yield entry;
    }
  }
}

function grown<T extends Float64Array | Uint32Array | Int32Array | Uint16Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
