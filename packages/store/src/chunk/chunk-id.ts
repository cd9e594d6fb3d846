import { hash } from "node:crypto";
import type { Hash64 } from "../bytes/murmur3.ts";

/** The content id of a chunk (R3): the first eight bytes of the SHA-256 of its header and all columns, in two halves. */
export function chunkId(joined: Uint8Array): Hash64 {
  const id = hash("sha256", joined, "buffer");
  return { high: id.readUInt32BE(0), low: id.readUInt32BE(4) };
}
