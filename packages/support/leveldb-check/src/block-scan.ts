import type { Buffer } from "node:buffer";
import { type BlockHandle, trailerBytes } from "./block.ts";
import { crc32cStep, masked } from "./crc32c.ts";
import { type LevelDbFiles, turnBytes } from "./files.ts";

/**
 * Finds consecutive blocks from the start of a table without its index: a block ends where the next bytes are the checksum of
 * everything since its start. The scan finds nothing after a damaged block. Each byte has a chance of 1 in 2^39 to be mistaken
 * for a block's end.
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
    // Any byte may be the compression type (0 or 1) that starts a block's trailer.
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
