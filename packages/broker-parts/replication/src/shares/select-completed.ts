import type { HostRuns, SampleSelector, SeriesRun, TimeRange } from "@mon/store";
import { CopyJoiner } from "../read/copy-joiner.ts";

type Select = (selector: SampleSelector) => AsyncIterable<HostRuns>;

/**
 * Selects from a copy that may be incomplete in one range. Only that range is read from all members, so that a long query still uses
 * the summaries of the local store for the rest.
 *
 * @param breathe - yields to the event loop
 */
export async function* selectCompleted(
  { own, union }: { readonly own: Select; readonly union: Select },
  differing: TimeRange,
  selector: SampleSelector,
  breathe: () => Promise<void>,
): AsyncGenerator<HostRuns> {
  const { startMs, endMs } = selector.range;
  const reads = [
    { select: own, startMs, endMs: Math.min(endMs, differing.startMs - 1) },
    { select: union, startMs: Math.max(startMs, differing.startMs), endMs: Math.min(endMs, differing.endMs) },
    { select: own, startMs: Math.max(startMs, differing.endMs + 1), endMs },
  ].filter((read) => read.startMs <= read.endMs);
  if (reads.length === 1) return yield* reads[0]!.select(selector);

  const streams = reads.map(({ select, ...range }) =>
    select({ ...selector, range, splitsHosts: false, openSeriesMax: undefined })[Symbol.asyncIterator](),
  );
  const next = async (stream: AsyncIterator<HostRuns>): Promise<HostRuns | undefined> =>
    (await stream.next()).value;
  const joiner = new CopyJoiner(breathe);
  try {
    const heads = await Promise.all(streams.map(next));
    for (;;) {
      const [hostId] = heads.flatMap((head) => head?.hostId ?? []).sort();
      if (hostId === undefined) return;
      const found = heads.filter((head): head is HostRuns => head?.hostId === hostId);
      const copies = found.map(({ runs }) => runs).filter(({ length }) => length > 0);
      const runs: SeriesRun[] = copies.length === 0 ? [] : await joiner.join(copies);
      yield { hostId, runs, missing: found.flatMap(({ missing }) => missing) };
      for (const [i, head] of heads.entries())
        if (head?.hostId === hostId) heads[i] = await next(streams[i]!);
    }
  } finally {
    await Promise.allSettled(streams.map((stream) => stream.return?.()));
  }
}
