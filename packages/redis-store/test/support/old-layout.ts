/** Writes keys of the old packed layout, as docs/formats/redis-old.md describes them. The fixtures of releases have its other forms. */
import { blockStart, encodeChunk, type Fragment } from "@mon/store";
import { ColumnBuilder } from "@mon/store/internal";
import type { Cluster, Redis } from "ioredis";
import { slotOf } from "../../src/servers/slot.ts";

type Client = Redis | Cluster;

function binary(timestampMs: number, ...words: number[]): Buffer {
  const bytes = Buffer.alloc(8 + 4 * words.length);
  bytes.writeBigInt64BE(BigInt(timestampMs));
  for (const [i, word] of words.entries()) bytes.writeUInt32BE(word, 8 + 4 * i);
  return bytes;
}

/** Registers a host with its newest report. */
export async function putHost(
  redis: Client,
  newest: Fragment,
  metadata: Record<string, string> = {},
): Promise<void> {
  const { hostId, timestampMs, bytes } = newest;
  const key = `monitor:hosts:{${hostId}}`;
  await redis.hset(key, "v", 1, "n".padEnd(17), Buffer.concat([binary(timestampMs), bytes]));
  for (const [name, value] of Object.entries(metadata)) await redis.hset(key, `m:${name}`, value);
  await redis.zadd(`monitor:hosts:index:{${slotOf(hostId) % 16}}`, 1, hostId);
}

export async function putFragment(
  redis: Client,
  { hostId, timestampMs, idHigh, idLow, bytes }: Fragment,
): Promise<void> {
  const key = `monitor:metrics:{${hostId}}:${blockStart(hostId, timestampMs)}`;
  await redis.hset(key, binary(timestampMs, idHigh, idLow), Buffer.from(bytes));
}

/** Packs fragments of one block into a chunk. @returns the key with its header */
export async function putChunk(redis: Client, ...fragments: Fragment[]): Promise<string> {
  const { hostId, timestampMs } = fragments[0]!;
  const builder = new ColumnBuilder(() => true);
  for (const fragment of fragments) builder.add(fragment.timestampMs, fragment.bytes);
  const { idHigh, idLow, header, columns } = encodeChunk(builder.take());
  const startMs = blockStart(hostId, timestampMs);
  const suffix = `{${hostId}}:${startMs - (startMs % 86_400_000)}`;
  await redis.hset(`monitor:chunks:${suffix}`, binary(startMs, idHigh, idLow), Buffer.from(header));
  for (const [index, column] of columns.entries())
    if (column.length > 0)
      await redis.hset(
        `monitor:columns:${suffix}`,
        binary(startMs, idHigh, idLow, index),
        Buffer.from(column),
      );
  return `monitor:chunks:${suffix}`;
}

/** Matches the keys that only the old layout has. */
export const oldKey: RegExp =
  /^monitor:(metrics|index|unpacked|chunks|columns|series|hosts|deleted|changes:\{\d|trimmed)/;
