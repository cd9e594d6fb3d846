import { StoreError } from "@mon/store";
import type { KeySpace } from "../keys/key-space.ts";
import { bytesOf, textOf } from "../read/ask.ts";
import type { Servers } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import { resolveScript } from "./scripts.ts";

/** The maximum number of calls. Normally three suffice: one finds the block's first bucket, the next the pointer's target. */
const attemptsMax = 8;

/**
 * Calls a script that resolves latest pointers, and repeats the call with the buckets that it reports as missing. A script may
 * touch only the keys that it is given, but the buckets are known only after the pointers have been read.
 *
 * @param encode - encodes the call, with the keys of the buckets that start at `bucketStarts`
 * @returns the reply to the call that had all its buckets
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function callWithBuckets(
  servers: Servers,
  hostId: string,
  encode: (commands: CommandWriter, bucketStarts: readonly number[]) => void,
): Promise<Reply> {
  const starts: number[] = [];
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const commands = new CommandWriter();
    encode(commands, starts);
    const [outcome] = await servers.send([{ slot: slotOf(hostId), commands: commands.take(), count: 1 }]);
    if (outcome!.error !== undefined) throw outcome!.error;
    const reply = outcome!.replies[0]!;
    if (reply instanceof ReplyError)
      throw new StoreError(
        "STORE_UNAVAILABLE",
        `the newest values of ${hostId} could not be moved to its hash: ${reply.message}`,
      );
    if (!Array.isArray(reply)) return reply;
    starts.push(...bytesOf(reply).map((start) => Number(textOf(start))));
  }
  throw new StoreError(
    "STORE_UNAVAILABLE",
    `the newest values of ${hostId} moved to other buckets ${attemptsMax} times in a row: try again`,
  );
}

/**
 * Copies the targets of latest pointers into the host's hash and removes the pointers, for all blocks that start at or before
 * `lastBlockMs`. A writer that still uses such a pointer notices it in its next reply.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function resolvePointers(
  { servers, keys }: { readonly servers: Servers; readonly keys: KeySpace },
  hostId: string,
  lastBlockMs: number = Number.MAX_SAFE_INTEGER,
): Promise<void> {
  await callWithBuckets(servers, hostId, (commands, starts) => {
    commands
      .begin(5 + starts.length)
      .text("EVALSHA")
      .text(resolveScript.sha)
      .integer(1 + starts.length)
      .text(keys.host(hostId));
    for (const start of starts) commands.text(keys.metrics(hostId, start));
    commands.integer(lastBlockMs);
  });
}
