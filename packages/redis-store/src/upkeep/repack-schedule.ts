import type { Partition } from "@mon/store";

/** What a closed block holds. */
export interface BlockSize {
  readonly fragments: number;
  /** The number of chunks and segments with samples of the block, not counting segments that were written while it was open. */
  readonly packed: number;
}

/** A packed block is repacked once it has 64 late fragments, or an hour after the last late fragment arrived (R17). */
const lateFragments = 64;
const lateMs = 3_600_000;
/** The maximum number of tracked blocks. When it is reached, all are forgotten, so they wait up to another hour. */
const lateBlocksMax = 100_000;

/** Whether unpacked fragments are enough for a segment, without waiting for more: 32 KiB of values, in columns of 8 or more. */
export function isWorthASegment(fragments: number, samples: number): boolean {
  return fragments >= 8 && samples >= 4_096;
}

/** Decides when a closed block is packed, or packed again (R17). */
export class RepackSchedule {
  readonly #now: () => number;
  /** The size of each block that was left as it is, and since when it has had that size. */
  readonly #leftovers = new Map<string, BlockSize & { readonly sinceMs: number }>();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Whether a block should be packed now. It also records when the block's size last changed. */
  isDue(partition: Partition, size: BlockSize): boolean {
    const { fragments, packed } = size;
    if (fragments === 0 && packed < 2) return false;
    const leftover = this.#leftovers.get(nameOf(partition));
    const isSame = leftover?.fragments === fragments && leftover.packed === packed;
    // If an earlier attempt left the block unpacked, another attempt is pointless until the block changes.
    if (packed !== 1 || fragments >= lateFragments) return !isSame;
    // The absolute value also covers a time in the future, which was recorded before the clock was set back.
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
