import type { Fragment, WriteFate } from "@mon/store";
import {
  beginsWithInstance,
  hashedSamplesOf,
  hostHash,
  longHashWords,
  mixFirst,
  mixSecond,
  slotsOf,
} from "@mon/store/internal";
import type { WriteListener } from "./submission.ts";

/** What identifies a fragment; see {@link repeatKeyOf}. */
export type RepeatKey = Pick<Fragment, "hostId" | "hostHash" | "timestampMs" | "idHigh" | "idLow">;

/** A duplicate that waits for the write result of the original fragment. */
interface Waiting {
  readonly listener: WriteListener;
  readonly index: number;
}

/** Maximum memory per remembered fragment, in bytes: its columns and its share of the hash table. */
const entryBytes = 64;
/** A generation has room for this many fragments at first. The next is `factor` times as large if it fills within `withinMs`. */
const growth = { fragmentsMin: 16_384, factor: 4, withinMs: 600_000 } as const;
/** A fragment with more refused samples is not remembered. */
const refusedSamplesMax = 8;
/** The handle that means "not found". */
const none = -1;

/**
 * Recognises duplicate fragments by (host, timestamp, id), so that they need no second write (R9). It only saves work: the store
 * is correct without it. Fragments are kept in two generations. When the newer one is full, the older one is dropped. They
 * grow towards the limit only while they fill quickly, because a retry follows its original within minutes.
 *
 * Each fragment gets a handle, a number that is never reused.
 */
export class Deduplicator {
  readonly #perGenerationMax: number;
  readonly #monotonicNow: () => number;
  #perGeneration: number;
  /** When the current generation began. */
  #begunMs: number;
  #current: Generation;
  #previous: Generation;
  /**
   * Duplicates that wait for a write result, by the original's handle. They are kept even if the original's generation is
   * dropped.
   */
  readonly #waiting = new Map<number, Waiting[]>();

  /** @param bytesMax - approximate memory, in bytes; less than 128 turns deduplication off */
  constructor(bytesMax: number, monotonicNow: () => number = () => 0) {
    this.#perGenerationMax = Math.floor(bytesMax / entryBytes / 2);
    this.#perGeneration = Math.min(this.#perGenerationMax, growth.fragmentsMin);
    this.#monotonicNow = monotonicNow;
    this.#begunMs = monotonicNow();
    this.#current = new Generation(0, this.#perGeneration);
    this.#previous = this.#current;
  }

  /** The handle of a fragment seen before, or −1. O(1). */
  find(fragment: RepeatKey, hash: number = hashOf(fragment)): number {
    const handle = this.#current.find(fragment, hash);
    return handle !== none || this.#previous === this.#current ? handle : this.#previous.find(fragment, hash);
  }

  /** Adds a fragment that is about to be written. @returns its handle, or −1 when deduplication is off */
  add(fragment: RepeatKey, hash: number = hashOf(fragment)): number {
    if (this.#perGeneration === 0) return none;
    if (this.#current.size >= this.#perGeneration) {
      const [full, forgotten] = [this.#current, this.#previous];
      this.#previous = full;
      const nowMs = this.#monotonicNow();
      if (nowMs - this.#begunMs < growth.withinMs)
        this.#perGeneration = Math.min(this.#perGenerationMax, growth.factor * this.#perGeneration);
      this.#begunMs = nowMs;
      // Reuses the memory: megabytes of new arrays a second would trigger full garbage collections.
      if (forgotten === full || forgotten.capacity < this.#perGeneration)
        this.#current = new Generation(full.end, this.#perGeneration);
      else {
        forgotten.reset(full.end);
        this.#current = forgotten;
      }
    }
    return this.#current.add(fragment, hash);
  }

  /** Returns the write result of a fragment that {@link find} has returned, or undefined until it is known. */
  fateOf(handle: number): WriteFate | undefined {
    return this.#generationOf(handle)?.fateOf(handle);
  }

  /** Passes the write result of a fragment to `listener` once it is known. */
  wait(handle: number, listener: WriteListener, index: number): void {
    const waiting = this.#waiting.get(handle);
    if (waiting === undefined) this.#waiting.set(handle, [{ listener, index }]);
    else waiting.push({ listener, index });
  }

  /** Records the write result of a fragment, and passes it to waiting duplicates. A fragment that was not stored is forgotten. */
  settle(handle: number, fate: WriteFate): void {
    this.#generationOf(handle)?.settle(handle, fate);
    if (this.#waiting.size === 0) return;
    const waiting = this.#waiting.get(handle);
    if (waiting === undefined) return;
    this.#waiting.delete(handle);
    for (const { listener, index } of waiting) listener.settled(index, fate);
  }

  /** Forgets all fragments. Needed after a failover, a reconnect, and a change of the store's id or of the ring (R9). */
  clear(): void {
    this.#current = new Generation(this.#current.end, this.#perGeneration);
    this.#previous = this.#current;
  }

  #generationOf(handle: number): Generation | undefined {
    if (this.#current.holds(handle)) return this.#current;
    return this.#previous.holds(handle) ? this.#previous : undefined;
  }
}

/**
 * Holds fragment keys in columns, with an open-addressing hash table to find them. Fragments are never removed individually. The
 * columns are never copied to grow, which would take milliseconds: typed arrays are allocated at full size, and the operating
 * system commits only the pages in use; the other columns grow page by page.
 */
class Generation {
  /** The handle of its first fragment. */
  #start: number;
  size = 0;
  /**
   * The hash table, with at least two slots per fragment. A slot has two numbers: the fragment's index plus one (0 if the slot is
   * free), and its hash, which rules out most mismatches without reading the columns.
   */
  readonly #slots: Int32Array;
  readonly #idHighs: Uint32Array;
  readonly #idLows: Uint32Array;
  readonly #timestamps: Float64Array;
  readonly #hostIds = new Pages<string>();
  readonly #fates = new Pages<WriteFate | undefined>();
  /** Equal results share this object. */
  #lastFate: Extract<WriteFate, { status: "stored" }> | undefined;

  /** @param capacity - the maximum number of fragments */
  constructor(start: number, capacity: number) {
    this.#start = start;
    this.#slots = new Int32Array(4 * 2 ** Math.ceil(Math.log2(Math.max(capacity, 1))));
    this.#idHighs = new Uint32Array(capacity);
    this.#idLows = new Uint32Array(capacity);
    this.#timestamps = new Float64Array(capacity);
  }

  get capacity(): number {
    return this.#idLows.length;
  }

  /**
   * Removes all fragments.
   *
   * @param start - the handle of the next fragment to be added
   */
  reset(start: number): void {
    this.#start = start;
    this.size = 0;
    this.#slots.fill(0);
  }

  /** One past the handle of the last fragment. */
  get end(): number {
    return this.#start + this.size;
  }

  holds(handle: number): boolean {
    return handle >= this.#start && handle < this.end;
  }

  find(fragment: RepeatKey, hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let slot = (hash << 1) & mask; ; slot = (slot + 2) & mask) {
      const index = slots[slot]! - 1;
      if (index < 0) return none;
      if (slots[slot + 1] === hash && this.#isSame(index, fragment)) return this.#start + index;
    }
  }

  add(fragment: RepeatKey, hash: number): number {
    const index = this.size++;
    this.#idHighs[index] = fragment.idHigh;
    this.#idLows[index] = fragment.idLow;
    this.#timestamps[index] = fragment.timestampMs;
    this.#hostIds.set(index, fragment.hostId);
    this.#fates.set(index, undefined);
    const slots = this.#slots;
    const mask = slots.length - 1;
    let slot = (hash << 1) & mask;
    while (slots[slot] !== 0) slot = (slot + 2) & mask;
    slots[slot] = index + 1;
    slots[slot + 1] = hash;
    return this.#start + index;
  }

  fateOf(handle: number): WriteFate | undefined {
    return this.#fates.at(handle - this.#start);
  }

  settle(handle: number, fate: WriteFate): void {
    const index = handle - this.#start;
    // A delete may end a conflict at any time.
    if (fate.status !== "stored" || fate.conflicts !== undefined || isLarge(fate)) {
      // NaN equals no timestamp, so `find` no longer returns this fragment.
      this.#timestamps[index] = Number.NaN;
      return;
    }
    const last = this.#lastFate;
    const isEqual =
      last?.durability === fate.durability &&
      last.copies === fate.copies &&
      last.refusedSamples === fate.refusedSamples;
    if (!isEqual) this.#lastFate = fate;
    this.#fates.set(index, this.#lastFate);
  }

  #isSame(index: number, fragment: RepeatKey): boolean {
    return (
      this.#idLows[index] === fragment.idLow &&
      this.#idHighs[index] === fragment.idHigh &&
      this.#timestamps[index] === fragment.timestampMs &&
      this.#hostIds.at(index) === fragment.hostId
    );
  }
}

/** Whether a result would take many times the memory of an entry. */
function isLarge({ refusedSamples, memoryReason }: Extract<WriteFate, { status: "stored" }>): boolean {
  return memoryReason !== undefined || (refusedSamples?.length ?? 0) > refusedSamplesMax;
}

/** Number of items in a page. */
const pageLength = 1_024;

/** A list that grows without copying its items. */
class Pages<T> {
  readonly #pages: T[][] = [];

  at(index: number): T {
    return this.#pages[Math.floor(index / pageLength)]![index % pageLength]!;
  }

  set(index: number, item: T): void {
    const page = Math.floor(index / pageLength);
    if (page === this.#pages.length) this.#pages.push([]);
    this.#pages[page]![index % pageLength] = item;
  }
}

/** Hashes the host, timestamp and id of a fragment. Hosts that report the same values at the same time get different hashes. */
export function hashOf({ hostId, hostHash: known, timestampMs, idLow }: RepeatKey): number {
  const host = known ?? hostHash(hostId);
  const hash = Math.imul(Math.imul(host ^ idLow, 0x01000193) ^ (timestampMs | 0), 0x85ebca6b);
  return Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35) ^ (hash >>> 13);
}

/**
 * Returns the key of a fragment. A scrape has another 64-bit hash in place of its id. It is computed without labels from slots, and is
 * the same for a first attempt whose series had no slots yet.
 */
export function repeatKeyOf(fragment: Fragment): RepeatKey {
  if (slotsOf(fragment) === undefined && !beginsWithInstance(fragment.bytes)) return fragment;
  const { count, hashes, words } = hashedSamplesOf(fragment);
  let first = count;
  let second = count;
  for (let i = 0, at = 0; i < count; i++, at += longHashWords) {
    const low = words[2 * i]!;
    const high = words[2 * i + 1]!;
    first = mixFirst(mixFirst(mixFirst(first, hashes[at]! ^ hashes[at + 2]!), low), high);
    second = mixSecond(mixSecond(mixSecond(second, hashes[at + 1]! + hashes[at + 2]!), low), high);
  }
  const { hostId, hostHash, timestampMs } = fragment;
  return { hostId, hostHash, timestampMs, idHigh: first >>> 0, idLow: second >>> 0 };
}
