import type { Partition } from "@mon/store";
import type { ChunkVersion } from "@mon/store/internal";
import { bytesOfJob, type ChunkJob } from "../block-encoding.ts";
import { dayStart } from "../keys/key-space.ts";
import { readBlock } from "../read/block-contents.ts";
import { HostLink } from "../read/host-link.ts";
import { readDeleteToken, replaceInClosedBlock, valuesOfChunk, writePacked } from "./replacement.ts";
import type { PackingDeps, PackOutcome } from "./segment-packing.ts";

/** A larger block stays unpacked, because packing needs several times its size in memory. */
const packBytesMax = 64 * 1024 * 1024;

/**
 * Packs the fragments and chunks of a closed block into one chunk, which all releases read. It is used until all brokers read
 * segments.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function packChunk(
  deps: PackingDeps,
  partition: Partition,
  version: ChunkVersion,
): Promise<PackOutcome> {
  const { hostId, blockStartMs } = partition;
  const deleteToken = await readDeleteToken(new HostLink(deps, hostId));
  const { buckets, places, fragments, chunks, damage } = await readBlock(deps, partition);
  const parts = chunks.map(({ header, columns }) => ({ header, columns }));
  const job: ChunkJob = { format: "chunk", version, fragments, chunks: parts };
  const bytesBefore = bytesOfJob(job);
  if (damage.length > 0 || bytesBefore > packBytesMax) return "left";
  const encoding = await deps.encoder.encode(job);
  if (encoding.kind !== "chunk") return "left";
  const { chunk } = encoding;
  const values = valuesOfChunk(blockStartMs, chunk);
  const { field, columns } = values;
  const bytesAfter = field.length + chunk.joined.length + 20 * columns.length;
  if (chunks.length < 2 && bytesAfter >= bytesBefore) return "left";
  await writePacked(deps, hostId, dayStart(blockStartMs), values, deleteToken);
  const others = chunks.filter(({ place }) => Buffer.compare(place.field, field) !== 0);
  const isReplaced = await replaceInClosedBlock(
    deps,
    partition,
    field,
    { chunks: others, fragments: places },
    buckets,
  );
  return isReplaced ? { bytesBefore, bytesAfter } : "changed";
}
