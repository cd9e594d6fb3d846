import type { Fragment, WriteFate } from "@mon/store";
import { hostHash } from "@mon/store/driver";
import type { FateListener } from "./submission.ts";

/** A repeat that waits for the fate of the fragment that it repeats. */
interface Waiting {
  readonly listener: FateListener;
  readonly index: number;
}

/** Memory that a fragment takes here at most, in bytes: its columns and its share of the table. */
const entryBytes = 64;
/** The handle of no fragment. */
const none = -1;

/**
 * Recognises repeated fragments by (host, instant, id), so that they need no second write (R9). It only saves work: the store
 * is correct without it. Fragments are kept in two generations. When the younger is full, the older is forgotten, so at least
 * half of the memory is always in use.
 *
 * Each fragment gets a handle, a number that is never reused.
 */
export class Deduplicator {
  readonly #perGeneration: number;
  #young: Generation;
  #old: Generation;
  /** By handle: the repeats of a fragment whose fate is not known yet. They outlive the fragment's generation. */
  readonly #waiting = new Map<number, Waiting[]>();

  /** @param bytesMax - approximate memory, in bytes; less than 128 turns deduplication off */
  constructor(bytesMax: number) {
    this.#perGeneration = Math.floor(bytesMax / entryBytes / 2);
    this.#young = new Generation(0, this.#perGeneration);
    this.#old = this.#young;
  }

  /** The handle of a fragment seen before, or −1. O(1). */
  find(fragment: Fragment, hash: number = hashOf(fragment)): number {
    const handle = this.#young.find(fragment, hash);
    return handle !== none || this.#old === this.#young ? handle : this.#old.find(fragment, hash);
  }

  /** Adds a fragment that is about to be written. @returns its handle, or −1 when deduplication is off */
  add(fragment: Fragment, hash: number = hashOf(fragment)): number {
    if (this.#perGeneration === 0) return none;
    if (this.#young.size >= this.#perGeneration) {
      const [full, forgotten] = [this.#young, this.#old];
      this.#old = full;
      // Reuses the memory: megabytes of new arrays a second would trigger full garbage collections.
      if (forgotten === full) this.#young = new Generation(full.end, this.#perGeneration);
      else {
        forgotten.reset(full.end);
        this.#young = forgotten;
      }
    }
    return this.#young.add(fragment, hash);
  }

  /** The fate of a fragment; undefined until it is known. */
  fateOf(handle: number): WriteFate | undefined {
    return this.#generationOf(handle)?.fateOf(handle);
  }

  /** Gives a listener the fate of a fragment once it is known. */
  wait(handle: number, listener: FateListener, index: number): void {
    const waiting = this.#waiting.get(handle);
    if (waiting === undefined) this.#waiting.set(handle, [{ listener, index }]);
    else waiting.push({ listener, index });
  }

  /** Sets the fate of a fragment, and passes it to the repeats that wait. A fragment that was not stored is forgotten. */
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
    this.#young = new Generation(this.#young.end, this.#perGeneration);
    this.#old = this.#young;
  }

  #generationOf(handle: number): Generation | undefined {
    if (this.#young.holds(handle)) return this.#young;
    return this.#old.holds(handle) ? this.#old : undefined;
  }
}

/**
 * Fragments in columns, and a hash table with open addressing to find them. Fragments are never removed one by one, and columns
 * never copied to larger ones, which would take milliseconds: typed arrays have their full size from the start, of which the
 * operating system provides only the pages that are used, and the other columns grow page by page.
 */
class Generation {
  /** The handle of its first fragment. */
  #start: number;
  size = 0;
  /**
   * Two numbers a slot: the index of the fragment plus one, or 0 for a free slot; and its hash, which rules out most others
   * without a look at the columns. At least two slots for each fragment.
   */
  readonly #slots: Int32Array;
  readonly #idHighs: Uint32Array;
  readonly #idLows: Uint32Array;
  readonly #timestamps: Float64Array;
  readonly #hostIds = new Pages<string>();
  readonly #fates = new Pages<WriteFate | undefined>();

  /** @param capacity - fragments that there is room for */
  constructor(start: number, capacity: number) {
    this.#start = start;
    this.#slots = new Int32Array(4 * 2 ** Math.ceil(Math.log2(Math.max(capacity, 1))));
    this.#idHighs = new Uint32Array(capacity);
    this.#idLows = new Uint32Array(capacity);
    this.#timestamps = new Float64Array(capacity);
  }

  /** Removes all fragments. @param start - the handle of the next one */
  reset(start: number): void {
    this.#start = start;
    this.size = 0;
    this.#slots.fill(0);
  }

  /** The handle after its last fragment's. */
  get end(): number {
    return this.#start + this.size;
  }

  holds(handle: number): boolean {
    return handle >= this.#start && handle < this.end;
  }

  find(fragment: Fragment, hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let slot = (hash << 1) & mask; ; slot = (slot + 2) & mask) {
      const index = slots[slot]! - 1;
      if (index < 0) return none;
      if (slots[slot + 1] === hash && this.#isSame(index, fragment)) return this.#start + index;
    }
  }

  add(fragment: Fragment, hash: number): number {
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
    this.#fates.set(index, fate);
    // NaN equals no instant, so the fragment is not found again.
    if (fate.status !== "stored") this.#timestamps[index] = Number.NaN;
  }

  #isSame(index: number, fragment: Fragment): boolean {
    return (
      this.#idLows[index] === fragment.idLow &&
      this.#idHighs[index] === fragment.idHigh &&
      this.#timestamps[index] === fragment.timestampMs &&
      this.#hostIds.at(index) === fragment.hostId
    );
  }
}

/** Items of a page. */
const pageLength = 1_024;

/** A list that grows without copying what it has. */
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

/** Hashes host, instant and id of a fragment. Hosts that report the same values at the same time get different hashes. */
export function hashOf({ hostId, hostHash: known, timestampMs, idLow }: Fragment): number {
  const host = known ?? hostHash(hostId);
  const hash = Math.imul(Math.imul(host ^ idLow, 0x01000193) ^ (timestampMs | 0), 0x85ebca6b);
  return Math.imul(hash ^ (hash >>> 15), 0xc2b2ae35) ^ (hash >>> 13);
}
