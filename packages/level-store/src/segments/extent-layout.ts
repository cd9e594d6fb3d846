import { blockBytesMin, checksumBytes, type Span } from "./format.ts";

/** Where consecutive extents are in a file. Only their lengths are stored, because the writer closes blocks by a fixed rule. */
export class ExtentLayout {
  readonly blocks: Span[] = [];
  readonly lengths: Uint32Array;
  /** For each extent, the index of its block, and its offset in that block. */
  readonly blockIndexes: Uint32Array;
  readonly offsets: Uint16Array;

  /** @param at - where the first extent starts */
  constructor(at: number, lengths: Uint32Array) {
    this.lengths = lengths;
    this.blockIndexes = new Uint32Array(lengths.length);
    this.offsets = new Uint16Array(lengths.length);
    let blockAt = at;
    let size = 0;
    for (let i = 0; i < lengths.length; i++) {
      this.blockIndexes[i] = this.blocks.length;
      this.offsets[i] = size;
      size += lengths[i]!;
      if (size < blockBytesMin && i < lengths.length - 1) continue;
      this.blocks.push({ at: blockAt, size: size + checksumBytes });
      blockAt += size + checksumBytes;
      size = 0;
    }
  }

  /** Returns the layout of some extents, which are numbered in the order given. */
  pick(extents: readonly number[]): ExtentLayout {
    const picked = new ExtentLayout(0, new Uint32Array(extents.length));
    for (const [index, extent] of extents.entries()) {
      picked.blocks[index] = this.blockOf(extent);
      picked.blockIndexes[index] = index;
      picked.offsets[index] = this.offsets[extent]!;
      picked.lengths[index] = this.lengths[extent]!;
    }
    return picked;
  }

  blockOf(extent: number): Span {
    return this.blocks[this.blockIndexes[extent]!]!;
  }
}
