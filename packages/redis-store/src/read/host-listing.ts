import { blockMs, type TimeRange } from "@mon/store";
import type { HostBuckets } from "../keys/host-buckets.ts";
import { dayMs, dayStart } from "../keys/key-space.ts";
import { bytesOf, integerOf } from "./ask.ts";
import { type FragmentPlace, fragmentsOf, listFragments } from "./fragment-reader.ts";
import type { HostLink } from "./host-link.ts";
import { isPacked, listPacked, type PackedList, packedOf } from "./packed-list.ts";
import { blocksPerWindow, type Window } from "./slices.ts";

/** The fragments of a range, and the segments and chunks that were listed after them. */
export interface Listing {
  readonly fragments: readonly FragmentPlace[];
  readonly packed: PackedList;
}

/** What the indexes of a host say about a range. */
export interface HostIndex {
  /** The starts of the buckets that have data in any form, in ascending order. */
  readonly buckets: readonly number[];
  /** The starts of the blocks that may have fragments. */
  readonly unpacked: readonly number[];
  /** The listing of the whole range, if the same round trip could provide it. */
  readonly listing: Listing | undefined;
}

/**
 * Reads the indexes of a host. For a range of up to a day, it also lists the segments, and the buckets of the last two blocks, which
 * usually hold all fragments. It does not in a cluster, where a redirection may change the order of the commands (R15).
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function readIndex(link: HostLink, host: HostBuckets, range: TimeRange): Promise<HostIndex> {
  const { keys, hostId } = link;
  const first = host.blockOf(range.startMs);
  const last = host.blockOf(range.endMs);
  const newest: number[] = [];
  const days: number[] = [];
  if (link.servers.deployment !== "cluster" && last - first <= blocksPerWindow * blockMs) {
    for (let block = Math.max(first, last - blockMs); block <= last; block += blockMs) newest.push(block);
    for (let day = dayStart(first); day <= last; day += dayMs) days.push(day);
  }
  const replies = await link.ask((commands) => {
    commands.begin(4).text("ZRANGEBYSCORE").text(keys.index(hostId)).integer(first).integer(range.endMs);
    commands.begin(4).text("ZRANGEBYSCORE").text(keys.unpacked(hostId)).integer(first).integer(range.endMs);
    for (const block of newest) commands.begin(2).text("HKEYS").text(keys.metrics(hostId, block));
    for (const day of days) commands.begin(2).text("HKEYS").text(keys.chunks(hostId, day));
  });
  const buckets = bytesOf(replies[0]).map(integerOf);
  const unpacked = bytesOf(replies[1]).map(integerOf);
  if (days.length === 0) return { buckets, unpacked, listing: undefined };
  const packed = packedOf(days, replies.slice(2 + newest.length));
  if (unlistedBuckets({ buckets, unpacked }, packed, newest, host).length > 0)
    return { buckets, unpacked, listing: undefined };
  return { buckets, unpacked, listing: { fragments: fragmentsOf(newest, replies.slice(2), range), packed } };
}

/** Returns the buckets that may have fragments, except those that have been listed. */
export function unlistedBuckets(
  { buckets, unpacked }: Omit<HostIndex, "listing">,
  packed: PackedList,
  listed: readonly number[],
  host: HostBuckets,
): number[] {
  return buckets.filter((start) => {
    const block = host.blockOf(start);
    return !listed.includes(start) && (unpacked.includes(block) || !isPacked(packed, block));
  });
}

/** Lists a window, and skips the buckets of packed blocks. @throws {StoreError} STORE_UNAVAILABLE */
export async function listUnpacked(
  link: HostLink,
  host: HostBuckets,
  { unpacked }: HostIndex,
  window: Window,
  range: TimeRange,
): Promise<Listing> {
  const { blocks } = window;
  const buckets = window.buckets.filter((start) => unpacked.includes(host.blockOf(start)));
  const listing = await listWindow(link, { blocks, buckets }, range);
  // A block that is neither packed nor in the set of unpacked blocks is empty, unless the server has lost that set.
  const isComplete = blocks.every((block) => unpacked.includes(block) || isPacked(listing.packed, block));
  return isComplete ? listing : await listWindow(link, window, range);
}

/** Lists all buckets and blocks of a window. @throws {StoreError} STORE_UNAVAILABLE */
export async function listWindow(
  link: HostLink,
  { blocks, buckets }: Window,
  range: TimeRange,
): Promise<Listing> {
  return { fragments: await listFragments(link, buckets, range), packed: await listPacked(link, blocks) };
}
