import { blockMs, type TimeRange } from "@mon/store";
import type { Catalogue } from "@mon/store/internal";
import type { RecordBuffer } from "../journal/buffer-pool.ts";
import { generationSpan } from "../journal/referenced-samples.ts";
import { fragmentAt, placeNumbers, putPlace } from "../journal/written-fragment.ts";
import { FragmentList } from "./fragment-list.ts";
import type { Generation } from "./generation.ts";
import { type DurablePart, durablePartOf, type PinnedParts } from "./head-index.ts";

/** The fragments of one host in the head. Their bytes are valid until they are released. */
export interface HeadFragments {
  readonly list: FragmentList;
  /** Unpins the generations. Call it exactly once. */
  release(): void;
}

/**
 * The head holds the generations that are not flushed yet, oldest first. The last one is active and receives writes, and the
 * others are closed. When a generation is removed, its readers keep a consistent view until they release it.
 */
export class Head {
  /** The generations of the other processes of a shared store. */
  readonly followed: Set<Generation> = new Set();
  readonly #generations: Generation[];
  readonly #catalogue: Catalogue | undefined;

  /**
   * @param generations - at least one
   * @param catalogue - has the series to which the indexes of the generations refer
   */
  constructor(generations: readonly Generation[], catalogue?: Catalogue) {
    this.#generations = [...generations];
    this.#catalogue = catalogue;
  }

  /** The generations that this process has written. */
  get generations(): readonly Generation[] {
    return this.#generations;
  }

  /** The generations that reads see. */
  get all(): readonly Generation[] {
    return this.followed.size === 0 ? this.#generations : [...this.followed, ...this.#generations];
  }

  get active(): Generation {
    return this.#generations.at(-1)!;
  }

  /** The oldest closed generation, if there is one. */
  get closed(): Generation | undefined {
    return this.#generations.length > 1 ? this.#generations[0] : undefined;
  }

  get bytes(): number {
    return this.all.reduce((sum, generation) => sum + generation.bytes, 0);
  }

  /** The earliest timestamp in the head. */
  get minMs(): number {
    return Math.min(...this.all.map((generation) => generation.minMs));
  }

  /** Closes the active generation and makes this one active. */
  begin(generation: Generation): void {
    this.#generations.push(generation);
  }

  /** Removes a generation that is flushed. */
  remove(generation: Generation): void {
    this.#generations.splice(this.#generations.indexOf(generation), 1);
  }

  /** Pins the generations that may have samples in a range, and returns what is durable in them now. */
  pin({ startMs, endMs }: TimeRange): PinnedParts<DurablePart> {
    const generations = this.all.filter(
      ({ minMs, maxBlockEndMs }) => minMs <= endMs && maxBlockEndMs > startMs,
    );
    const unpin = generations.map((generation) => generation.pin());
    return {
      parts: generations.map((generation) => durablePartOf(generation, this.#catalogue)),
      [Symbol.dispose]() {
        for (const end of unpin) end();
      },
    };
  }

  /** The durable fragments of a host within a range, both ends included. */
  fragmentsOf(hostId: string, startMs: number, endMs: number): HeadFragments {
    const pinned = new PinnedHead(this.all);
    return { list: pinned.locate(hostId, startMs, endMs).list, release: () => pinned.release() };
  }

  /**
   * Removes fragments of a host from the active generation; see `Generation.remove`. An entry with columns stays unless all its rows are
   * selected. Those of closed generations stay too, because their flush may have begun.
   *
   * @param selects - the bytes are valid until it resolves
   * @returns the number of removed fragments
   */
  async removeFragments(
    hostId: string,
    { startMs, endMs }: TimeRange,
    selects: (timestampMs: number, bytes: Uint8Array) => Promise<boolean>,
  ): Promise<number> {
    const generation = this.active;
    const pinned = new PinnedHead([generation]);
    const rowsOfEntry = new Map<number, number>();
    try {
      const { list, entries } = pinned.locate(hostId, startMs, endMs);
      for (const [index, entry] of entries.entries()) {
        if (await selects(list.timestampsMs[index]!, list.bytesAt(index)))
          rowsOfEntry.set(entry, (rowsOfEntry.get(entry) ?? 0) + 1);
      }
    } finally {
      pinned.release();
    }
    if (generation !== this.active) return 0;
    let removed = 0;
    for (const [entry, rows] of rowsOfEntry) {
      if (rows < generation.timestampsOf(entry).length) continue;
      generation.remove(entry);
      removed += rows;
    }
    return removed;
  }
}

/** A snapshot of the durable entries in the head. It does not change until it is released. */
class PinnedHead {
  readonly #generations: readonly Generation[];
  readonly #unpin: readonly (() => void)[];
  /** For each generation (the in-memory part of one journal file), its number of durable entries at the snapshot. */
  readonly #counts: readonly number[];
  /** The index of each generation's first buffer in {@link #buffers}. */
  readonly #firstBuffers: number[] = [];
  readonly #buffers: RecordBuffer["bytes"][] = [];
  readonly #starts: number[] = [];

  constructor(generations: readonly Generation[]) {
    this.#generations = [...generations];
    this.#unpin = generations.map((generation) => generation.pin());
    this.#counts = generations.map(({ durableCount }) => durableCount);
    for (const [index, generation] of generations.entries()) {
      this.#firstBuffers.push(this.#buffers.length);
      for (const { bytes } of generation.buffers) this.#buffers.push(bytes);
      for (const start of generation.starts) this.#starts.push(index * generationSpan + start);
    }
  }

  /** The fragments of a host within a range, both ends included. */
  locate(hostId: string, startMs: number, endMs: number): Located {
    const found: Found = { generations: [], entries: [], rows: [], timestampsMs: [] };
    let isSorted = true;
    for (let i = this.#generations.length - 1; i >= 0; i--) {
      const generation = this.#generations[i]!;
      // Columns may begin up to a block before the range.
      for (const entry of generation.entriesOf(hostId, startMs - blockMs, endMs, this.#counts[i]!)) {
        const timestampsMs = generation.timestampsOf(entry);
        for (let row = timestampsMs.length - 1; row >= 0; row--) {
          const timestampMs = timestampsMs[row]!;
          if (timestampMs < startMs || timestampMs > endMs) continue;
          if (timestampMs > (found.timestampsMs.at(-1) ?? timestampMs)) isSorted = false;
          found.generations.push(i);
          found.entries.push(entry);
          found.rows.push(row);
          found.timestampsMs.push(timestampMs);
        }
      }
    }
    return this.#listOf(found, isSorted);
  }

  #listOf({ generations: owners, entries, rows, timestampsMs }: Found, isSorted: boolean): Located {
    const order = entries.map((_, index) => entries.length - 1 - index);
    // Stable, so that fragments of one timestamp stay in the order of writing.
    if (!isSorted) order.sort((a, b) => timestampsMs[a]! - timestampsMs[b]! || b - a);
    const places = new Uint32Array(placeNumbers * order.length);
    for (const [index, from] of order.entries()) {
      const owner = owners[from]!;
      const entry = entries[from]!;
      const { places: found } = this.#generations[owner]!;
      const buffer = this.#firstBuffers[owner]! + found[placeNumbers * entry]!;
      const { offset, length, whole } = fragmentAt(found, entry);
      putPlace(places, index, buffer, { offset, length, whole: whole + rows[from]! });
    }
    const list = new FragmentList({
      timestampsMs: new Float64Array(order.map((from) => timestampsMs[from]!)),
      buffers: this.#buffers,
      starts: this.#starts,
      places,
    });
    return { list, entries: order.map((from) => entries[from]!) };
  }

  /** Unpins the generations. Call it exactly once. */
  release(): void {
    for (const end of this.#unpin) end();
  }
}

interface Located {
  readonly list: FragmentList;
  /** The entry of each fragment in its generation. */
  readonly entries: readonly number[];
}

/** Entries of generations, given by index, newest first. */
interface Found {
  readonly generations: number[];
  readonly entries: number[];
  /** The row within each entry, which is 0 unless it has columns. */
  readonly rows: number[];
  readonly timestampsMs: number[];
}
