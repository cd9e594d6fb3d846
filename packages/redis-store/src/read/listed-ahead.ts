import type { HostSeries } from "@mon/store";
import type { SeriesTarget } from "@mon/store/internal";

/** A selection of up to this many series is listed completely before its samples are read. */
const seriesMax = 20_000;

/** A selection whose beginning has been listed. */
export interface ListedAhead {
  readonly hosts: AsyncIterable<HostSeries>;
  /** The hosts that have been listed so far. */
  readonly listed: readonly HostSeries[];
  /** The number of all its series; infinite if there are too many to list. */
  readonly series: number;
  /** See `HostRuns.targets`. With them, a query can evaluate the first hosts while the others are being read. */
  readonly targets: readonly SeriesTarget[] | undefined;
}

/** A repeated selector gives the same objects again. */
const knownTargets = new WeakMap<HostSeries, readonly SeriesTarget[]>();

export async function listAhead(source: AsyncIterable<HostSeries>): Promise<ListedAhead> {
  const iterator = source[Symbol.asyncIterator]();
  const listed: HostSeries[] = [];
  async function* hosts(): AsyncGenerator<HostSeries> {
    for (const host of listed) yield host;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  for (let series = 0; series <= seriesMax; ) {
    const { done, value } = await iterator.next();
    if (done)
      return {
        hosts: hosts(),
        listed,
        series,
        targets: listed.flatMap(targetsOf),
      };
    listed.push(value);
    series += value.series.length;
  }
  return { hosts: hosts(), listed, series: Number.POSITIVE_INFINITY, targets: undefined };
}

export function targetsOf(host: HostSeries): readonly SeriesTarget[] {
  const known = knownTargets.get(host);
  if (known !== undefined) return known;
  const instances = new Set(
    host.series.map(({ labels }) => labels.find(({ name }) => name === "instance")?.value),
  );
  const targets = Array.from(instances, (value) => ({
    hostId: host.hostId,
    labels: value === undefined ? [] : [{ name: "instance", value }],
  }));
  knownTargets.set(host, targets);
  return targets;
}
