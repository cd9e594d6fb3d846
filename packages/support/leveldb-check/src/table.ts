import { Buffer } from "node:buffer";
import {
  type BlockHandle,
  contentsOf,
  encodeBlock,
  encodeHandle,
  entriesOf,
  isSoundBlock,
  readBlock,
  readHandle,
  trailerBytes,
} from "./block.ts";
import { scanBlocks } from "./block-scan.ts";
import { damageFrom } from "./errors.ts";
import type { LevelDbFiles, OpenFile } from "./files.ts";
import type { TableEntry } from "./manifest.ts";
import { VarintReader } from "./varint.ts";

const footerBytes = 48;
const magic = Buffer.from("57fb808b247547db", "hex");
/** The size of the sequence and type that follow the user key in an internal key. */
const suffixBytes = 8;

/** A block of entries. */
export interface DataBlock extends BlockHandle {
  /** The index key: an internal key that is at least the block's last key, and at most the next block's first. */
  readonly separator: Uint8Array;
}

/** The blocks of a table, from its footer and index. */
export interface TableStructure {
  /** In order of key. */
  readonly blocks: readonly DataBlock[];
  /** Describes damage that has lost no entries, in the filter or in a part that was rebuilt; undefined if there is none. */
  readonly problem: string | undefined;
}

/** The range of user keys that a block may hold, both ends included. */
export interface KeySpan {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** A key without LevelDB's suffix. */
export function userKey(key: Uint8Array): Uint8Array {
  return key.subarray(0, Math.max(0, key.length - suffixBytes));
}

/** The keys that a block of a table may have. */
export function spanOf(
  { smallest, largest }: TableEntry,
  { blocks }: TableStructure,
  index: number,
): KeySpan {
  return {
    from: userKey(index === 0 ? smallest : blocks[index - 1]!.separator),
    to: userKey(index === blocks.length - 1 ? largest : blocks[index]!.separator),
  };
}

/**
 * Reads and verifies the footer, index and filter of a table (doc/table_format.md of LevelDB), by a few small reads.
 * {@link isSoundBlock} verifies the blocks of entries.
 *
 * @throws {RangeError} when footer or index are damaged
 */
export async function readStructure(file: OpenFile): Promise<TableStructure> {
  const { metaIndex, index } = await readFooter(file);
  const blocks = dataBlocksOf(await readBlock(file, index));
  try {
    for (const [, value] of entriesOf(await readBlock(file, metaIndex))) {
      await readBlock(file, readHandle(new VarintReader(value)));
    }
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause;
    return { blocks, problem: `its filter: ${cause.message}` };
  }
  return { blocks, problem: undefined };
}

async function readFooter(file: OpenFile): Promise<{ metaIndex: BlockHandle; index: BlockHandle }> {
  if (file.bytes < footerBytes) throw new RangeError("the file is too short for a table");
  const footer = await file.read(file.bytes - footerBytes, footerBytes);
  if (!footer.subarray(-magic.length).equals(magic))
    throw new RangeError("the footer of the table is damaged");
  const reader = new VarintReader(footer);
  return { metaIndex: readHandle(reader), index: readHandle(reader) };
}

function dataBlocksOf(index: Buffer): DataBlock[] {
  return Array.from(entriesOf(index), ([separator, value]) => ({
    ...readHandle(new VarintReader(value)),
    separator,
  }));
}

/**
 * Finds the blocks of a table whose footer or index is damaged, by their checksums. O(bytes), and that much memory.
 *
 * @throws {RangeError} if other parts are damaged too
 */
export async function recoverStructure(file: OpenFile, turn: LevelDbFiles["turn"]): Promise<TableStructure> {
  const bytes = await file.read(0, file.bytes);
  const footer = file.bytes - footerBytes;
  const index = (await scanBlocks(bytes, footer, turn)).at(-1);
  if (index !== undefined && endOf(index) === footer) {
    // The index is intact, so only the footer is damaged.
    return { blocks: dataBlocksOf(await readBlock(file, index)), problem: "its end is damaged" };
  }
  const { metaIndex } = await readFooter(file);
  let end = metaIndex.offset;
  for (const [, value] of entriesOf(await readBlock(file, metaIndex))) {
    end = Math.min(end, readHandle(new VarintReader(value)).offset);
  }
  const handles = await scanBlocks(bytes, end, turn);
  const last = handles.at(-1);
  if (last === undefined || endOf(last) !== end) {
    throw new RangeError("blocks before the filter are damaged");
  }
  const blocks = handles.map((handle) => {
    const block = bytes.subarray(handle.offset, handle.offset + handle.bytes + trailerBytes);
    let separator: Uint8Array | undefined;
    for (const [key] of entriesOf(contentsOf(block, handle.bytes))) separator = key;
    if (separator === undefined) throw new RangeError(`the block at byte ${handle.offset} has no entries`);
    return { ...handle, separator };
  });
  return { blocks, problem: "its index is damaged" };
}

function endOf({ offset, bytes }: BlockHandle): number {
  return offset + bytes + trailerBytes;
}

/**
 * Verifies the checksum of every block of a table, filter included. LevelDB does that only with an option that its binding for
 * Node lacks. O(bytes).
 *
 * @throws {LevelDbError} LEVELDB_DAMAGED
 */
export async function assertSoundTable(
  file: OpenFile,
  path: string,
  turn: LevelDbFiles["turn"],
): Promise<void> {
  try {
    const { blocks, problem } = await readStructure(file);
    if (problem !== undefined) throw new RangeError(problem);
    for (const block of blocks) {
      if (await isSoundBlock(file, block, turn)) continue;
      throw new RangeError(`the block at byte ${block.offset} does not pass its checksum`);
    }
  } catch (cause) {
    throw damageFrom(cause, path);
  }
}

/** A repaired table: a prefix of the original file, followed by a new index and footer. */
export interface TableRemains {
  /** How many bytes are kept. */
  readonly keptBytes: number;
  readonly end: Buffer;
}

/**
 * Makes a table that keeps some blocks of another in their place and leaves out the rest, so that LevelDB does not read
 * damaged blocks. It has no filter, which LevelDB does not need. Entries keep their sequence numbers, and so their order
 * relative to those of other tables.
 *
 * @param blocks - at least one
 */
export function remainsOf(blocks: readonly DataBlock[]): TableRemains {
  const keptBytes = Math.max(...blocks.map(endOf));
  const metaIndex = encodeBlock([]);
  const index = encodeBlock(blocks.map((block) => [block.separator, encodeHandle(block)]));
  const footer = Buffer.alloc(footerBytes);
  const handles = Buffer.concat([
    encodeHandle({ offset: keptBytes, bytes: metaIndex.length - trailerBytes }),
    encodeHandle({ offset: keptBytes + metaIndex.length, bytes: index.length - trailerBytes }),
  ]);
  handles.copy(footer);
  magic.copy(footer, footerBytes - magic.length);
  return { keptBytes, end: Buffer.concat([metaIndex, index, footer]) };
}
