import type { FragmentList } from "../head/fragment-list.ts";
import { type JoinedRecords, sizeOfRecords } from "./joined-records.ts";

/** What a byte of a chunk costs to decode, in bytes of fragments. */
const chunkByteCost = 8;

/** Bytes of chunks, and of fragments what they cost in such. */
export function decodingCost(records: JoinedRecords, heads: readonly FragmentList[]): number {
  let headBytes = 0;
  for (const head of heads) for (let i = 0; i < head.length; i++) headBytes += head.lengthAt(i);
  return sizeOfRecords(records) + headBytes / chunkByteCost;
}
