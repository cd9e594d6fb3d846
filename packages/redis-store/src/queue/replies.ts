import { StoreError } from "@mon/store";
import type { Reply } from "../wire/reply.ts";

/** Checks that a reply is an array of bulk strings, as the replies for lists, hashes and sets are. */
export function bytesOf(reply: Reply | undefined): readonly Uint8Array[] {
  if (!Array.isArray(reply) || !reply.every((item) => item instanceof Uint8Array))
    throw new StoreError("STORE_CORRUPT", "the reply is not an array of bulk strings");
  return reply;
}

/** Decodes a bulk string as Latin-1. Returns undefined for any other reply. */
export function textOf(reply: Reply | undefined): string | undefined {
  return reply instanceof Uint8Array
    ? Buffer.from(reply.buffer, reply.byteOffset, reply.length).toString("latin1")
    : undefined;
}

/** Checks that a reply is an integer. */
export function numberOf(reply: Reply | undefined): number {
  if (typeof reply === "number") return reply;
  throw new StoreError("STORE_CORRUPT", `expected an integer, got ${String(reply)}`);
}
