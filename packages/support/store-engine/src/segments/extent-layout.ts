import { checksumBytes, fileBlockBytesMin, type Span } from "./format.ts";

/** Where consecutive extents are in a file. Only their lengths are stored, because the writer closes file blocks by a fixed rule. */
export class ExtentLayout {
  readonly fileBlocks: Span[] = [];
  readonly lengths: Uint32Array;
  /** For each extent, the index of its file block, and its offset in that file block. */
  readonly fileBlockIndexes: Uint32Array;
  readonly offsets: Uint16Array;

  /** @param at - where the first extent starts */
  constructor(at: number, lengths: Uint32Array) {
    this.lengths = lengths;
    this.fileBlockIndexes = new Uint32Array(lengths.length);
    this.offsets = new Uint16Array(lengths.length);
    let fileBlockAt = at;
    let size = 0;
    for (let i = 0; i < lengths.length; i++) {
      this.fileBlockIndexes[i] = this.fileBlocks.length;
      this.offsets[i] = size;
      size += lengths[i]!;
      if (size < fileBlockBytesMin && i < lengths.length - 1) continue;
      this.fileBlocks.push({ at: fileBlockAt, size: size + checksumBytes });
      fileBlockAt += size + checksumBytes;
      size = 0;
    }
  }

  /** Returns the layout of some extents, which are numbered in the order given. */
  pick(extents: readonly number[]): ExtentLayout {
    const picked = new ExtentLayout(0, new Uint32Array(extents.length));
    for (const [index, extent] of extents.entries()) {
      picked.fileBlocks[index] = this.fileBlockOf(extent);
      picked.fileBlockIndexes[index] = index;
      picked.offsets[index] = this.offsets[extent]!;
      picked.lengths[index] = this.lengths[extent]!;
    }
    return picked;
  }

  fileBlockOf(extent: number): Span {
    return this.fileBlocks[this.fileBlockIndexes[extent]!]!;
  }
}
