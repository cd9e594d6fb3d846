import { readFile } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { readStructure } from "@mon/leveldb-check/internal";
import {
  aligned,
  checksumBytes,
  createCaches,
  FolderBlobs,
  fileHeadBytes,
  recordHeadBytes,
  SegmentFile,
} from "@mon/store-engine/internal";
import { createRandom } from "../../../tools/bench/random.ts";

/**
 * Chooses the bytes of a store's file to damage: its first and last byte, up to `count` bytes next to the boundaries of its
 * structures, and up to `count` from anywhere. With a large enough count, that is every byte.
 */
export async function flipPositions(path: string, count: number, seed: number): Promise<number[]> {
  const bytes = await readFile(path);
  const random = createRandom(seed);
  const sample = (positions: Iterable<number>): number[] => {
    const rest = [...new Set(positions)].filter((at) => at >= 0 && at < bytes.length);
    const length = Math.min(count, rest.length);
    return Array.from({ length }, () => rest.splice(Math.floor(random() * rest.length), 1)[0]!);
  };
  const structural = (await boundariesOf(path, bytes)).flatMap((at) => [at - 1, at]);
  return [...new Set([[0, bytes.length - 1], structural, bytes.keys()].flatMap(sample))];
}

async function boundariesOf(path: string, bytes: Buffer): Promise<number[]> {
  const folder = basename(dirname(path));
  if (folder === "segments") return await segmentBoundaries(path);
  if (folder === "journal") return journalBoundaries(bytes);
  if (path.endsWith(".ldb")) return await tableBoundaries(bytes);
  return /^MANIFEST|\.log$/.test(basename(path)) ? logBoundaries(bytes) : [];
}

/** Returns the start, the checksum and the end of each block of a segment. */
async function segmentBoundaries(path: string): Promise<number[]> {
  const info = await SegmentFile.describe(new FolderBlobs(dirname(path)), basename(path));
  const file = new SegmentFile(new FolderBlobs(dirname(path)), info, createCaches(0, 0));
  const { groups, times } = await file.directory();
  const data = (await file.groups(groups)).flatMap((group) => group!.layout.fileBlocks);
  const blocks = [...data, ...groups, ...times.fileBlocks, ...file.trailers];
  return blocks.flatMap(({ at, size }) => [at, at + size - checksumBytes, at + size]);
}

/** Returns the fields of both file headers, and those of the first, a middle and the last record. */
function journalBoundaries(bytes: Buffer): number[] {
  const fieldsAt = (at: number): number[] => [0, 4, 8, 12, 16, 24, 32, 40, 48].map((field) => at + field);
  const records: number[][] = [];
  for (let at = fileHeadBytes; bytes.toString("latin1", at, at + 4) === "MOJ1"; ) {
    const end = at + recordHeadBytes + bytes.readUInt32LE(at + 8);
    records.push([...fieldsAt(at), at + recordHeadBytes, end]);
    at = aligned(end);
  }
  const chosen = [0, records.length >> 1, -1].flatMap((index) => records.at(index) ?? []);
  return [...fieldsAt(0), ...fieldsAt(fileHeadBytes / 2), ...chosen];
}

/** A LevelDB table has a trailer of 5 bytes after each block, and a footer of 48 bytes that ends with a magic number of 8. */
async function tableBoundaries(bytes: Buffer): Promise<number[]> {
  const { blocks } = await readStructure({
    bytes: bytes.length,
    read: async (at, length) => bytes.subarray(at, at + length),
    close: async () => {},
  });
  const footer = bytes.length - 48;
  const trailers = [...blocks.map((block) => block.offset + block.bytes), footer - 5];
  const handles = [2, 4, 6].map((offset) => footer + offset);
  return [...trailers.flatMap((at) => [at, at + 5]), ...handles, bytes.length - 8];
}

/** Each record of a LevelDB log begins with a checksum of 4 bytes, a length of 2 and a type of 1. */
function logBoundaries(bytes: Buffer): number[] {
  const boundaries: number[] = [];
  for (let at = 0; at + 7 <= bytes.length; at += 7 + bytes.readUInt16LE(at + 4))
    boundaries.push(at, at + 4, at + 6, at + 7);
  return boundaries;
}
