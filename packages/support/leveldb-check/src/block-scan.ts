import type { Buffer } from "node:buffer";
import { type BlockHandle, trailerBytes } from "./block.ts";
import { crc32cStep, masked } from "./crc32c.ts";
import { type LevelDbFiles, turnBytes } from "./files.ts";

/**
 * Finds consecutive blocks from the first byte on by their checksums: a block ends where the next bytes are the checksum of
 * all bytes since it began. Stops at the first block that is not found. For each byte within a block, the chance that it
 * looks like the end is one in 2^39.
 */
export async function scanBlocks(
  bytes: Buffer,
  end: number,
  turn: LevelDbFiles["turn"],
): Promise<BlockHandle[]> {
  const found: BlockHandle[] = [];
  let offset = 0;
  let crc = -1;
  let nextTurn = turnBytes;
  for (let at = 0; at + trailerBytes <= end; at++) {
    // Each byte may be the kind that ends a block.
    crc = crc32cStep(crc, bytes[at]!);
    if (bytes[at]! <= 1 && masked(~crc >>> 0) === bytes.readUInt32LE(at + 1)) {
      found.push({ offset, bytes: at - offset });
      at += trailerBytes - 1;
      offset = at + 1;
      crc = -1;
    }
    if (at < nextTurn) continue;
    nextTurn = at + turnBytes;
    await turn(turnBytes);
  }
  return found;
}
