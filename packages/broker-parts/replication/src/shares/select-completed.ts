import type { HostRuns, SampleSelector, SeriesRun, TimeRange } from "@mon/store";
import { isInSubset } from "@mon/store/internal";
import { CopyJoiner } from "../read/copy-joiner.ts";
import type { UnionRuns } from "../read/union-reader.ts";

/** The local store, and the merged copies of all members. */
interface Copies {
  readonly own: (selector: SampleSelector) => AsyncIterable<HostRuns>;
  readonly union: (selector: SampleSelector) => AsyncIterable<UnionRuns>;
}

/** A host that has to be read in shards, and at which a read has therefore stopped. */
interface LargeHost {
  readonly hostId: string;
  readonly shards: number;
  /** The last host that was yielded, or an empty string. */
  readonly lastHostId: string;
}

/**
 * Selects from a copy that may be incomplete in one range. Only that range is read from all members, so that a long query still uses
 * the summaries of the local store for the rest. With `splitsHosts` and `hostIds`, a host that is large in that range is read in shards.
 *
 * @param breathe - yields to the event loop
 */
export async function* selectCompleted(
  copies: Copies,
  differing: TimeRange,
  selector: SampleSelector,
  breathe: () => Promise<void>,
): AsyncGenerator<HostRuns> {
  const { startMs, endMs } = selector.range;
  const ofUnion = { startMs: Math.max(startMs, differing.startMs), endMs: Math.min(endMs, differing.endMs) };
  const ofOwn = [
    { startMs, endMs: differing.startMs - 1 },
    { startMs: differing.endMs + 1, endMs },
  ].filter(hasTimes);
  if (!hasTimes(ofUnion)) return yield* copies.own(selector);
  if (ofOwn.length === 0) return yield* copies.union(selector);

  const whole = { ...selector, splitsHosts: false, openSeriesMax: undefined };
  const splitsHosts = selector.splitsHosts === true && selector.hostIds !== undefined;
  const large = yield* joinHosts(
    copies.union({ ...whole, range: ofUnion, splitsHosts }),
    ofOwn.map((range) => copies.own({ ...whole, range })),
    breathe,
  );
  if (large === undefined) return;

  async function* select(hostIds: readonly string[], subset = selector.subset): AsyncGenerator<HostRuns> {
    if (hostIds.length > 0)
      yield* selectCompleted(copies, differing, { ...selector, hostIds, subset }, breathe);
  }
  const left = selector.hostIds!.filter((hostId) => hostId > large.lastHostId).sort();
  yield* select(left.filter((hostId) => hostId < large.hostId));
  for (let index = 0; index < large.shards; index++) {
    const subset = { ...selector.subset, shard: { index, count: large.shards } };
    // A store may ignore the subset.
    for await (const result of select([large.hostId], subset))
      yield { ...result, runs: result.runs.filter(({ series }) => isInSubset(subset, large.hostId, series)) };
  }
  // Each further large host repeats the search for the hosts that are read with it. Halving them keeps that from being quadratic.
  const later = left.filter((hostId) => hostId > large.hostId);
  yield* select(later.slice(0, later.length >> 1));
  yield* select(later.slice(later.length >> 1));
}

/** Joins the results of the same host, up to the first large host. All reads have ended by then, and have freed their memory. */
async function* joinHosts(
  union: AsyncIterable<UnionRuns>,
  own: readonly AsyncIterable<HostRuns>[],
  breathe: () => Promise<void>,
): AsyncGenerator<HostRuns, LargeHost | undefined> {
  const streams = [union, ...own].map((results) => results[Symbol.asyncIterator]());
  const heads: (UnionRuns | undefined)[] = streams.map(() => undefined);
  const joiner = new CopyJoiner(breathe);
  try {
    for (let lastHostId = "", used = [...streams.keys()]; ; ) {
      // The union comes first, so that the store does not read a large host whole.
      for (const i of used) {
        const head: UnionRuns | undefined = (await streams[i]!.next()).value;
        if (head?.shards !== undefined) return { hostId: head.hostId, shards: head.shards, lastHostId };
        heads[i] = head;
      }
      const [hostId] = heads.flatMap((head) => head?.hostId ?? []).sort();
      if (hostId === undefined) return undefined;
      used = [...heads.keys()].filter((i) => heads[i]?.hostId === hostId);
      const found = used.map((i) => heads[i]!);
      const copies = found.map(({ runs }) => runs).filter(({ length }) => length > 0);
      const runs: SeriesRun[] = copies.length === 0 ? [] : await joiner.join(copies);
      yield { hostId, runs, missing: found.flatMap(({ missing }) => missing) };
      if (hostId > lastHostId) lastHostId = hostId;
    }
  } finally {
    await Promise.allSettled(streams.map((stream) => stream.return?.()));
  }
}

function hasTimes({ startMs, endMs }: TimeRange): boolean {
  return startMs <= endMs;
}
