import type { Fragment, TimeRange } from "@mon/store";
import { hasValuesAlone, readFragmentField, seriesListIdOf } from "../keys/fragment-field.ts";
import { bytesOf, integerOf } from "./ask.ts";
import type { HostLink } from "./host-link.ts";

/** The location, timestamp and id of a stored fragment. */
export interface FragmentPlace extends Pick<Fragment, "timestampMs" | "idHigh" | "idLow"> {
  readonly bucketStartMs: number;
  readonly field: Uint8Array;
}

/** Returns the starts of the indexed buckets from `fromMs` to `toMs`, both included, in ascending order. */
export async function listBuckets(link: HostLink, fromMs: number, toMs: number): Promise<number[]> {
  const [reply] = await link.each([link.keys.index(link.hostId)], (commands, key) =>
    commands.begin(4).text("ZRANGEBYSCORE").text(key).integer(fromMs).integer(toMs),
  );
  return bytesOf(reply).map(integerOf);
}

/**
 * Returns the fragments that some buckets have in a range, sorted by timestamp and id.
 *
 * @param isUnwanted - whether the fragments of a series list can be skipped; called once for each list
 */
export async function listFragments(
  link: HostLink,
  buckets: readonly number[],
  { startMs, endMs }: TimeRange,
  isUnwanted: (seriesListId: string) => boolean = () => false,
): Promise<FragmentPlace[]> {
  const replies = await link.each(buckets, (commands, start) =>
    commands.begin(2).text("HKEYS").text(link.keys.metrics(link.hostId, start)),
  );
  const places: FragmentPlace[] = [];
  const unwanted = new Map<string, boolean>();
  for (const [i, bucketStartMs] of buckets.entries()) {
    for (const field of bytesOf(replies[i])) {
      const name = readFragmentField(field);
      if (name === undefined || name.timestampMs < startMs || name.timestampMs > endMs) continue;
      if (hasValuesAlone(field)) {
        const id = seriesListIdOf(field);
        if (!unwanted.has(id)) unwanted.set(id, isUnwanted(id));
        if (unwanted.get(id)) continue;
      }
      const { timestampMs, idHigh, idLow } = name;
      places.push({ timestampMs, idHigh, idLow, field, bucketStartMs });
    }
  }
  return places.sort((a, b) => a.timestampMs - b.timestampMs || a.idHigh - b.idHigh || a.idLow - b.idLow);
}
