import { freeBuffer } from "@mon/base/internal";

/** Padding after the end of a block. Strings are copied in whole words, which may overrun their end. */
export const spareBytes = 8;

const sharedBlockBytes = 32_768;
/** A larger region gets a block of its own, whose views then cost little beside it. */
const sharedRegionBytesMax = 2_048;
/** A block of this size has one region. A smaller one costs less if it is left to the garbage collector. */
const freedBytesMin = 2 * sharedBlockBytes;

/** Memory from which regions are cut, one after another. No part is used twice, so a region that was given back can still be read. */
export class Block {
  readonly arena: Arena;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly ints: Int32Array;
  readonly floats: Float64Array;
  /** The end of the last region. */
  end = 0;
  /** The size of the regions that were not given back. */
  liveBytes = 0;

  constructor(arena: Arena, size: number) {
    const buffer = new ArrayBuffer(8 * Math.ceil(size / 8) + spareBytes);
    this.arena = arena;
    this.bytes = new Uint8Array(buffer);
    this.view = new DataView(buffer);
    this.ints = new Int32Array(buffer);
    this.floats = new Float64Array(buffer);
  }

  /** Whether so much of it was given back that the other regions should move, to let it be freed. */
  get isSparse(): boolean {
    return 2 * this.liveBytes < this.end && !this.arena.isOpen(this);
  }

  /** Takes the next bytes, which are zero unless the last region has overrun. @returns false if there are too few */
  take(size: number): boolean {
    if (this.end + size + spareBytes > this.bytes.length) return false;
    this.end += size;
    this.liveBytes += size;
    this.arena.liveBytes += size;
    return true;
  }

  giveBack(size: number): void {
    this.liveBytes -= size;
    this.arena.liveBytes -= size;
  }

  /**
   * Gives back a region that nothing reads any more, and frees a large one at once. The copies that a growing region leaves behind add up
   * to four times its size, and only a full collection would free them.
   */
  free(size: number): void {
    this.giveBack(size);
    if (this.bytes.length >= freedBytesMin) freeBuffer(this.bytes.buffer);
  }
}

/**
 * Gives memory to many small owners, because a typed array takes 200 bytes before it holds anything. The garbage collector frees a
 * block when no owner refers to it.
 */
export class Arena {
  /** The size of all regions that were not given back. */
  liveBytes = 0;
  /** The block of owners that have no region yet. */
  readonly empty: Block = new Block(this, 0);
  #open: Block = this.empty;

  isOpen(block: Block): boolean {
    return block === this.#open;
  }

  /**
   * Returns a block whose last `size` bytes are a new region.
   *
   * @param roomBytes - how much a large region can then grow in place
   */
  take(size: number, roomBytes = 0): Block {
    const isShared = size <= sharedRegionBytesMax;
    if (isShared && this.#open.take(size)) return this.#open;
    // The first blocks are small, because a query may make an arena for a single host.
    const nextBytes = Math.min(sharedBlockBytes, 2 * this.#open.end + sharedRegionBytesMax);
    const block = new Block(this, isShared ? nextBytes : size + roomBytes);
    if (isShared) this.#open = block;
    block.take(size);
    return block;
  }
}
