import type { Partition } from "@mon/store";

/** What a closed block holds. */
export interface BlockSize {
  readonly fragments: number;
  /** The chunks and segments with its samples, except segments that were written while it was open. */
  readonly packed: number;
}

/** A packed block is packed again when so many fragments came late, or when the last of them is so old (R17). */
const lateFragments = 64;
const lateMs = 3_600_000;
/** Blocks whose late fragments are remembered; beyond it they count as new, and wait an hour more. */
const lateBlocksMax = 100_000;

/** Whether unpacked fragments are enough for a segment, without waiting for more: 32 KiB of values, in columns of 8 or more. */
export function isWorthASegment(fragments: number, samples: number): boolean {
  return fragments >= 8 && samples >= 4_096;
}

/** Decides when a closed block is packed, or packed again (R17). */
export class RepackSchedule {
  readonly #now: () => number;
  /** What was left in each block when it was last looked at, and since when. */
  readonly #leftovers = new Map<string, BlockSize & { readonly sinceMs: number }>();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Whether a block has to be packed now. Remembers since when it has this many late fragments. */
  isDue(partition: Partition, size: BlockSize): boolean {
    const { fragments, packed } = size;
    if (fragments === 0 && packed < 2) return false;
    const leftover = this.#leftovers.get(nameOf(partition));
    const isSame = leftover?.fragments === fragments && leftover.packed === packed;
    // One that was better left as it is would be read for nothing, as long as nothing comes.
    if (packed !== 1 || fragments >= lateFragments) return !isSame;
    // Either way: one that is far ahead was noted before the clock was set back.
    if (isSame && Math.abs(this.#now() - leftover.sinceMs) >= lateMs) return true;
    if (!isSame) this.leave(partition, size);
    return false;
  }

  /** Records that a block stays as it is until it changes. */
  leave(partition: Partition, { fragments, packed }: BlockSize): void {
    if (this.#leftovers.size >= lateBlocksMax) this.#leftovers.clear();
    this.#leftovers.set(nameOf(partition), { fragments, packed, sinceMs: this.#now() });
  }

  forget(partition: Partition): void {
    this.#leftovers.delete(nameOf(partition));
  }
}

function nameOf({ hostId, blockStartMs }: Partition): string {
  return `${hostId}:${blockStartMs}`;
}
