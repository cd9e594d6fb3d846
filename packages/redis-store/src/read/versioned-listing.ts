import { blockMs, StoreError, type TimeRange } from "@mon/store";
import type { HostBuckets } from "../keys/host-buckets.ts";
import { dayMs, dayStart } from "../keys/key-space.ts";
import { Script } from "../servers/script.ts";
import { ServerError } from "../servers/server-error.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { Reply } from "../wire/reply.ts";
import { bytesOf, integerOf, textOf } from "./ask.ts";
import { fragmentsOf } from "./fragment-reader.ts";
import type { HostLink } from "./host-link.ts";
import { type HostIndex, readIndex, unlistedBuckets } from "./host-listing.ts";
import type { LruCache } from "./lru-cache.ts";
import { packedOf } from "./packed-list.ts";
import { blocksPerWindow } from "./slices.ts";

/**
 * Lists some blocks of a host atomically (R15), unless the caller has that listing (R20). The version is a hash of the listing, so writers
 * of all releases change it, at no cost to them. It writes nothing.
 *
 * KEYS: index, unpacked, buckets, then the chunks of each day. ARGV: the first and last timestamp, and the version that the caller has.
 * Returns 0 if that is the current version. Otherwise it returns the members or fields of each key, and then the version.
 */
export const listScript: Script = new Script(`
local lists, texts = {}, {}
for i, key in ipairs(KEYS) do
  lists[i] = i <= 2 and redis.call('ZRANGEBYSCORE', key, ARGV[1], ARGV[2]) or redis.call('HKEYS', key)
  texts[i] = #lists[i] .. ':' .. table.concat(lists[i], ',')
end
local version = redis.sha1hex(table.concat(texts, ';'))
if version == ARGV[3] then return 0 end
lists[#lists + 1] = version
return lists
`);

/** The listing of some whole blocks of a host. */
export interface VersionedListing {
  readonly index: HostIndex;
  /** The buckets whose fragments are listed. */
  readonly buckets: readonly number[];
  /** The arguments of the call that checks the version, and their number. */
  readonly check: Uint8Array;
  readonly checkLength: number;
}

/** With more buckets that may have fragments, the script would block the server for too long. */
const bucketsMax = 16;
/** The estimated sizes of the objects of a listing, and of each of its buckets, fragments, segments and chunks. */
const objectBytes = { listing: 1_024, bucket: 8, field: 240 } as const;
const allTime = { startMs: Number.NEGATIVE_INFINITY, endMs: Number.POSITIVE_INFINITY };
const scratch = new CommandWriter();

/**
 * As {@link readIndex}, but for a range of up to a day it usually takes one command, whose reply is empty if nothing has changed. The result
 * covers whole blocks, and is the same object for as long as they do not change.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function readVersionedIndex(
  link: HostLink,
  host: HostBuckets,
  range: TimeRange,
  cache: LruCache<VersionedListing>,
): Promise<HostIndex> {
  const first = host.blockOf(range.startMs);
  const last = host.blockOf(range.endMs);
  if (last - first > blocksPerWindow * blockMs) return await readIndex(link, host, range);
  const key = `${link.hostId} ${Math.floor(first / blockMs)} ${(last - first) / blockMs}`;
  const known = cache.get(key);
  let buckets = known?.buckets ?? (first === last ? [last] : [last - blockMs, last]);
  try {
    for (let isFirst = true; ; isFirst = false) {
      const call = isFirst && known !== undefined ? known : callOf(link, first, last, buckets, "");
      const [reply] = await link.ask((commands) => commands.begin(call.checkLength).encoded(call.check));
      if (reply === 0) return known!.index;
      const { index, lacking, version, bytes } = parse(
        reply as readonly Reply[],
        host,
        daysOf(first, last),
        buckets,
      );
      if (lacking.length === 0) {
        const next = callOf(link, first, last, buckets, version);
        cache.set(key, { index, buckets, ...next }, bytes + next.check.length);
        return index;
      }
      if (!isFirst || buckets.length + lacking.length > bucketsMax) return index;
      buckets = [...buckets, ...lacking];
    }
  } catch (error) {
    // While its slot migrates, a server refuses a script of which it lacks a key. It still runs commands on single keys.
    if (!(error instanceof StoreError) || error instanceof ServerError) throw error;
    return await readIndex(link, host, range);
  }
}

function daysOf(first: number, last: number): number[] {
  const days: number[] = [];
  for (let day = dayStart(first); day <= last; day += dayMs) days.push(day);
  return days;
}

function callOf(
  { keys, hostId }: HostLink,
  first: number,
  last: number,
  buckets: readonly number[],
  version: string,
): Pick<VersionedListing, "check" | "checkLength"> {
  const days = daysOf(first, last);
  const keyCount = 2 + buckets.length + days.length;
  scratch
    .text("EVALSHA")
    .text(listScript.sha)
    .integer(keyCount)
    .text(keys.index(hostId))
    .text(keys.unpacked(hostId));
  for (const start of buckets) scratch.text(keys.metrics(hostId, start));
  for (const day of days) scratch.text(keys.chunks(hostId, day));
  scratch
    .integer(first)
    .integer(last + blockMs - 1)
    .text(version);
  // The copy keeps the cache from holding on to a pooled buffer.
  return { check: new Uint8Array(scratch.take()), checkLength: 6 + keyCount };
}

/** Parses a listing. Its index has no fragments and segments if it is `lacking` buckets that may have fragments. */
function parse(
  reply: readonly Reply[],
  host: HostBuckets,
  days: readonly number[],
  listed: readonly number[],
): { index: HostIndex; lacking: number[]; version: string; bytes: number } {
  const { fields, bytes } = copyOf(reply.slice(2, -1).map(bytesOf));
  const indexes = { buckets: bytesOf(reply[0]).map(integerOf), unpacked: bytesOf(reply[1]).map(integerOf) };
  const packed = packedOf(days, fields.slice(listed.length));
  const lacking = unlistedBuckets(indexes, packed, listed, host);
  const listing =
    lacking.length > 0 ? undefined : { fragments: fragmentsOf(listed, fields, allTime), packed };
  return {
    index: { ...indexes, listing },
    lacking,
    version: textOf(reply.at(-1))!,
    bytes: bytes + objectBytes.listing + objectBytes.bucket * indexes.buckets.length,
  };
}

/** Copies lists of fields out of the receive buffer. */
function copyOf(lists: readonly (readonly Uint8Array[])[]): { fields: Uint8Array[][]; bytes: number } {
  let size = 0;
  let count = 0;
  for (const list of lists) {
    count += list.length;
    for (const { length } of list) size += length;
  }
  const memory = new Uint8Array(size);
  let at = 0;
  const copy = (field: Uint8Array): Uint8Array => {
    memory.set(field, at);
    at += field.length;
    return memory.subarray(at - field.length, at);
  };
  return { fields: lists.map((list) => list.map(copy)), bytes: size + objectBytes.field * count };
}
