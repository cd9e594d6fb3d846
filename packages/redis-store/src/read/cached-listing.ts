import { blockMs, type TimeRange } from "@mon/store";
import type { HostBuckets } from "../keys/host-buckets.ts";
import { dayMs, dayStart } from "../keys/key-space.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { Reply } from "../wire/reply.ts";
import { bytesOf, integerOf, ReorderedError } from "./ask.ts";
import { fragmentsOf } from "./fragment-reader.ts";
import type { HostLink } from "./host-link.ts";
import { type HostIndex, readIndex, unlistedBuckets } from "./host-listing.ts";
import type { LruCache } from "./lru-cache.ts";
import { packedOf } from "./packed-list.ts";
import { blocksPerWindow } from "./slices.ts";

/** The commands that list some blocks of a host in the order of R15: index, unpacked blocks, buckets, then segments and chunks. */
interface ListCommands {
  readonly buckets: readonly number[];
  readonly bytes: Uint8Array;
  readonly count: number;
}

/** The listing of some whole blocks of a host. */
export interface CachedListing {
  readonly index: HostIndex;
  readonly commands: ListCommands;
  /**
   * The replies that it was parsed from: for each, the number of its names and the length of each, and all their bytes. Writers raise no
   * counter, so these serve as its version (R20).
   */
  readonly lengths: Uint32Array;
  readonly names: Uint8Array;
}

/** With more buckets that may have fragments, they are listed window by window. */
const bucketsMax = 64;
/** The estimated sizes of the objects of a listing, and of each of its buckets, fragments, segments and chunks. */
const objectBytes = { listing: 1_280, bucket: 8, field: 240 } as const;
const allTime = { startMs: Number.NEGATIVE_INFINITY, endMs: Number.POSITIVE_INFINITY };
const scratch = new CommandWriter();

/**
 * As {@link readIndex}, but a range of up to a day usually takes one round trip, also in a cluster, and is parsed only if it has changed.
 * The result covers whole blocks.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function readCachedIndex(
  link: HostLink,
  host: HostBuckets,
  range: TimeRange,
  cache: LruCache<CachedListing>,
): Promise<HostIndex> {
  const first = host.blockOf(range.startMs);
  const last = host.blockOf(range.endMs);
  if (last - first > blocksPerWindow * blockMs) return await readIndex(link, host, range);
  const key = `${link.hostId} ${Math.floor(first / blockMs)} ${(last - first) / blockMs}`;
  const known = cache.get(key);
  let commands =
    known?.commands ?? commandsOf(link, first, last, first === last ? [last] : [last - blockMs, last]);
  try {
    for (let isFirst = true; ; isFirst = false) {
      const { bytes, count, buckets } = commands;
      const replies = await link.askInOrder((writer) => writer.whole(bytes, count));
      if (isFirst && known !== undefined && isSame(replies, known)) return known.index;
      const { lists, lengths, names } = copyOf(replies.map(bytesOf));
      const indexes = { buckets: lists[0]!.map(integerOf), unpacked: lists[1]!.map(integerOf) };
      const packed = packedOf(daysOf(first, last), lists.slice(2 + buckets.length));
      const needed = unlistedBuckets(indexes, packed, [], host);
      if (needed.some((start) => !buckets.includes(start))) {
        if (!isFirst || needed.length > bucketsMax) return { ...indexes, listing: undefined };
        commands = commandsOf(link, first, last, needed);
        continue;
      }
      const ofBuckets = needed.map((start) => lists[2 + buckets.indexOf(start)]!);
      const index = { ...indexes, listing: { fragments: fragmentsOf(needed, ofBuckets, allTime), packed } };
      // A bucket that is not needed now changes the indexes before it is, so later checks leave it out.
      const checked = needed.length === buckets.length && needed.every((start, i) => start === buckets[i]);
      const version = checked
        ? { lengths, names }
        : copyOf([...lists.slice(0, 2), ...ofBuckets, ...lists.slice(2 + buckets.length)]);
      if (!checked) commands = commandsOf(link, first, last, needed);
      const size =
        objectBytes.listing +
        commands.bytes.length +
        2 * names.length +
        objectBytes.bucket * indexes.buckets.length +
        objectBytes.field * (lengths.length - indexes.buckets.length);
      cache.set(key, { index, commands, lengths: version.lengths, names: version.names }, size);
      return index;
    }
  } catch (error) {
    if (!(error instanceof ReorderedError)) throw error;
    return await readIndex(link, host, range);
  }
}

function daysOf(first: number, last: number): number[] {
  const days: number[] = [];
  for (let day = dayStart(first); day <= last; day += dayMs) days.push(day);
  return days;
}

function commandsOf(
  { keys, hostId }: HostLink,
  first: number,
  last: number,
  buckets: readonly number[],
): ListCommands {
  for (const key of [keys.index(hostId), keys.unpacked(hostId)])
    scratch
      .begin(4)
      .text("ZRANGEBYSCORE")
      .text(key)
      .integer(first)
      .integer(last + blockMs - 1);
  for (const start of buckets) scratch.begin(2).text("HKEYS").text(keys.metrics(hostId, start));
  for (const day of daysOf(first, last)) scratch.begin(2).text("HKEYS").text(keys.chunks(hostId, day));
  // The copy keeps the cache from holding on to a pooled buffer.
  return { buckets, count: scratch.commands, bytes: new Uint8Array(scratch.take()) };
}

function isSame(replies: readonly Reply[], { lengths, names }: CachedListing): boolean {
  let next = 0;
  let at = 0;
  for (const reply of replies) {
    const list = bytesOf(reply);
    if (list.length !== lengths[next++]) return false;
    for (const name of list) {
      if (name.length !== lengths[next++]) return false;
      for (let i = 0; i < name.length; i++) if (name[i] !== names[at++]) return false;
    }
  }
  return true;
}

/** Copies lists of names out of the receive buffer. */
function copyOf(
  received: readonly (readonly Uint8Array[])[],
): Pick<CachedListing, "lengths" | "names"> & { readonly lists: Uint8Array[][] } {
  const lengths: number[] = [];
  let size = 0;
  for (const list of received) {
    lengths.push(list.length);
    for (const { length } of list) {
      lengths.push(length);
      size += length;
    }
  }
  const names = new Uint8Array(size);
  let at = 0;
  const copy = (name: Uint8Array): Uint8Array => {
    names.set(name, at);
    at += name.length;
    return names.subarray(at - name.length, at);
  };
  return { lists: received.map((list) => list.map(copy)), lengths: new Uint32Array(lengths), names };
}
