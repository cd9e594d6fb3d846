import { hash } from "node:crypto";
import { blockMs, type Partition } from "@mon/store";
import type { Expiry } from "@mon/store/internal";
import { HostBuckets } from "../keys/host-buckets.ts";
import { HostLink } from "./host-link.ts";
import { type Listing, listUnpacked, readIndex } from "./host-listing.ts";
import { packedIn } from "./packed-list.ts";
import { stableRead } from "./stable-read.ts";
import type { BucketDeps } from "./stored-fragments.ts";

/**
 * Lists what Redis has of some partitions of one host and day, mostly in one round trip.
 *
 * @returns a function that gives the listing of each
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function listDay(
  link: HostLink,
  partitions: readonly Partition[],
): Promise<(partition: Partition) => Listing> {
  const host = new HostBuckets(link.hostId, 1);
  const blocks = partitions.map(({ blockStartMs }) => blockStartMs);
  const range = { startMs: Math.min(...blocks), endMs: Math.max(...blocks) + blockMs - 1 };
  const { fragments, packed } = await stableRead(link.servers, link.slot, async () => {
    const index = await readIndex(link, host, range);
    return (
      index.listing ?? (await listUnpacked(link, host, index, { blocks, buckets: [...index.buckets] }, range))
    );
  });
  const byBlock = Map.groupBy(fragments, ({ timestampMs }) => host.blockOf(timestampMs));
  return ({ blockStartMs }) => ({
    fragments: byBlock.get(blockStartMs) ?? [],
    packed: packedIn(packed, [blockStartMs]),
  });
}

/**
 * Implements `PartitionExporter.fingerprints`. Fragments, chunks and segments never change, so their names identify the samples. Packing and
 * merging change the names too, until the day has ended.
 */
export async function fingerprintsOf(
  deps: BucketDeps,
  partitions: readonly Partition[],
  expiry: Expiry | undefined,
): Promise<string[]> {
  const hosts = Array.from(
    Map.groupBy(partitions, ({ hostId }) => hostId),
    async ([hostId, ofHost]) => [hostId, await listDay(new HostLink(deps, hostId), ofHost)] as const,
  );
  const listings = new Map(await Promise.all(hosts));
  return partitions.map((partition) => {
    const { fragments, packed } = listings.get(partition.hostId)!(partition);
    const names = [...fragments, ...packed.chunks, ...packed.segments]
      .map(({ field }) => field)
      .sort(Buffer.compare);
    return hash("sha256", Buffer.concat(names), "base64") + (expiry?.idInBlock(partition.blockStartMs) ?? "");
  });
}
