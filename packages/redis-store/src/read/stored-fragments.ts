import { hasValuesAlone, seriesListField, seriesListIdOf } from "../keys/fragment-field.ts";
import type { KeySpace } from "../keys/key-space.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import { slotOf } from "../servers/slot.ts";
import type { Reply } from "../wire/reply.ts";
import { ask, type Question } from "./ask.ts";
import type { ReadServers } from "./replica-view.ts";

export interface BucketDeps {
  readonly servers: ReadServers;
  readonly keys: KeySpace;
  readonly seriesLists: KnownSeriesLists;
}

/** A field of a bucket. */
export interface BucketField {
  readonly hostId: string;
  readonly bucketStartMs: number;
  readonly field: Uint8Array;
}

/**
 * Fetches the canonical bytes of fragments, in order. The result is undefined for a fragment that is gone, and the stored bytes
 * for a damaged one. It takes one round trip, and another for series lists that are not cached. It is fastest when the fragments
 * of each bucket are adjacent.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function fragmentsAt(
  deps: BucketDeps,
  places: readonly BucketField[],
  signal?: AbortSignal,
): Promise<(Uint8Array | undefined)[]> {
  const bodies = await valuesAt(deps, places, signal);
  const unknown = new Map<string, UnknownSeriesList>();
  const fragments = bodies.map((body, i) => {
    const place = places[i]!;
    if (body === undefined || !hasValuesAlone(place.field)) return body;
    const seriesList = deps.seriesLists.in(place.field);
    if (seriesList !== undefined) return seriesList.frame.fill(body) ?? body;
    const id = seriesListIdOf(place.field);
    const key = `${place.hostId} ${place.bucketStartMs} ${id}`;
    const known = unknown.get(key);
    if (known !== undefined) known.fragments.push(i);
    else unknown.set(key, { ...place, field: seriesListField(id), id, fragments: [i] });
    return undefined;
  });
  const asked = [...unknown.values()];
  for (const [i, bytes] of (await valuesAt(deps, asked, signal)).entries()) {
    const { id, fragments: own } = asked[i]!;
    // A fragment without its series list arrived late from a broken link, and was never acknowledged.
    if (bytes === undefined) continue;
    const seriesList = deps.seriesLists.learn(id, bytes);
    for (const one of own) fragments[one] = seriesList?.frame.fill(bodies[one]!) ?? bodies[one];
  }
  return fragments;
}

/** A series list that has to be fetched to decode values-only fragments. */
interface UnknownSeriesList extends BucketField {
  readonly id: string;
  /** The indexes of these fragments in the request. */
  readonly fragments: number[];
}

/** Fetches the values of bucket fields, in order. The result is undefined for a field that does not exist. */
export async function valuesAt(
  { servers, keys }: Omit<BucketDeps, "seriesLists">,
  places: readonly BucketField[],
  signal?: AbortSignal,
): Promise<(Uint8Array | undefined)[]> {
  const questions: Question[] = [];
  for (let begin = 0, end = 0; begin < places.length; begin = end) {
    const { hostId, bucketStartMs } = places[begin]!;
    do end++;
    while (places[end]?.hostId === hostId && places[end]!.bucketStartMs === bucketStartMs);
    const own = places.slice(begin, end);
    questions.push({
      slot: slotOf(hostId),
      encode: (commands) => {
        commands
          .begin(2 + own.length)
          .text("HMGET")
          .text(keys.metrics(hostId, bucketStartMs));
        for (const { field } of own) commands.bytes(field);
      },
    });
  }
  const replies = await ask(servers, questions, { signal });
  return replies.flatMap(([values]) =>
    Array.isArray(values)
      ? values.map((value: Reply) => (value instanceof Uint8Array ? value : undefined))
      : [],
  );
}
