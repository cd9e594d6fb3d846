import type { Fragment, TimeRange } from "@mon/store";
import { hasValuesAlone, readFragmentField, seriesListIdOf } from "../keys/fragment-field.ts";
import type { Reply } from "../wire/reply.ts";
import { bytesOf, integerOf } from "./ask.ts";
import type { HostLink } from "./host-link.ts";

/** What identifies a fragment of a host. */
export type FragmentName = Pick<Fragment, "timestampMs" | "idHigh" | "idLow">;

/** The location, timestamp and id of a stored fragment. */
export interface FragmentPlace extends FragmentName {
  readonly bucketStartMs: number;
  readonly field: Uint8Array;
  /** Undefined for a whole fragment. */
  readonly seriesListId: string | undefined;
}

/** Returns the starts of the indexed buckets from `fromMs` to `toMs`, both included, in ascending order. */
export async function listBuckets(link: HostLink, fromMs: number, toMs: number): Promise<number[]> {
  const [reply] = await link.each([link.keys.index(link.hostId)], (commands, key) =>
    commands.begin(4).text("ZRANGEBYSCORE").text(key).integer(fromMs).integer(toMs),
  );
  return bytesOf(reply).map(integerOf);
}

/** Returns the fragments that some buckets have in a range, sorted by timestamp and id. */
export async function listFragments(
  link: HostLink,
  buckets: readonly number[],
  range: TimeRange,
): Promise<FragmentPlace[]> {
  const replies = await link.each(buckets, (commands, start) =>
    commands.begin(2).text("HKEYS").text(link.keys.metrics(link.hostId, start)),
  );
  return fragmentsOf(buckets, replies, range);
}

/** Parses the field names of each bucket. */
export function fragmentsOf(
  buckets: readonly number[],
  replies: readonly Reply[],
  { startMs, endMs }: TimeRange,
): FragmentPlace[] {
  const places: FragmentPlace[] = [];
  for (const [i, bucketStartMs] of buckets.entries()) {
    for (const field of bytesOf(replies[i])) {
      const name = readFragmentField(field);
      if (name === undefined || name.timestampMs < startMs || name.timestampMs > endMs) continue;
      const seriesListId = hasValuesAlone(field) ? seriesListIdOf(field) : undefined;
      const { timestampMs, idHigh, idLow } = name;
      places.push({ timestampMs, idHigh, idLow, field, bucketStartMs, seriesListId });
    }
  }
  return places.length > 1 ? places.sort(compareFragments) : places;
}

/** Orders fragments by timestamp and id. */
export function compareFragments(a: FragmentName, b: FragmentName): number {
  return a.timestampMs - b.timestampMs || a.idHigh - b.idHigh || a.idLow - b.idLow;
}
