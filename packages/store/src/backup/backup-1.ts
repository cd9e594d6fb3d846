/** Reads the samples of a backup of version 1, which has fragments instead of chunks. */
import { murmur3 } from "../bytes/murmur3.ts";
import type { Fragment } from "../fragment/fragment.ts";
import type { Partition } from "../store.ts";
import { invalidAt } from "./backup-error.ts";

/** The totals of a partition, which are stored in its last block. */
export interface PartitionEnd {
  readonly fragments: number;
  /** Sum of the fragments' ids modulo 2⁶⁴, in two halves of 32 bits. */
  readonly idSumHigh: number;
  readonly idSumLow: number;
  /** Describes what was unreadable in the partition when the backup was made; empty if nothing was. */
  readonly damage: string;
}

/** Some fragments of one partition, in the order of the export. */
export interface FragmentBlock {
  readonly partition: Partition;
  readonly fragments: readonly Fragment[];
  /** Set in the partition's last block. */
  readonly end: PartitionEnd | undefined;
}

const textDecoder = new TextDecoder("utf-8", { fatal: true });

/**
 * Decodes a block. Its fragments are views of `bytes`.
 *
 * @param offset - where the block's frame begins, for the error
 * @throws {BackupError}
 */
export function decodeFragmentBlock(bytes: Uint8Array, offset: number): FragmentBlock {
  try {
    return new BlockReader(bytes).read();
  } catch (cause) {
    // A truncated block causes a RangeError, and invalid UTF-8 a TypeError.
    throw invalidAt(offset, "fragments of a partition", "other bytes", cause);
  }
}

class BlockReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  read(): FragmentBlock {
    const hostId = textDecoder.decode(this.#run(this.#view.getUint8(this.#at++)));
    const partition = { hostId, blockStartMs: Number(this.#view.getBigInt64(this.#at)) };
    const count = this.#view.getUint32(this.#at + 8);
    const isLast = this.#view.getUint8(this.#at + 12) === 1;
    this.#at += 13;
    const fragments: Fragment[] = [];
    while (fragments.length < count) fragments.push(this.#fragment(partition));
    const end = isLast ? this.#end() : undefined;
    if (this.#at !== this.#bytes.length) throw new RangeError("bytes after the end of a block");
    return { partition, fragments, end };
  }

  #fragment({ hostId, blockStartMs }: Partition): Fragment {
    const timestampMs = blockStartMs + this.#varint();
    const bytes = this.#run(this.#varint());
    const { high, low } = murmur3(bytes);
    return { hostId, timestampMs, idHigh: high, idLow: low, bytes };
  }

  #end(): PartitionEnd {
    const view = this.#view;
    const at = this.#at;
    this.#at += 14;
    const damage = textDecoder.decode(this.#run(view.getUint16(at + 12)));
    return {
      fragments: view.getUint32(at),
      idSumHigh: view.getUint32(at + 4),
      idSumLow: view.getUint32(at + 8),
      damage,
    };
  }

  #run(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new RangeError("a run past the end of a block");
    const run = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return run;
  }

  #varint(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.#view.getUint8(this.#at++);
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value >>> 0;
    }
    throw new RangeError("a number of more than 32 bits");
  }
}
