import type { SelectRequest, SeriesSamples, SeriesSource } from "@mon/promql";
import type { QueryView } from "@mon/query";
import type { HostEntry } from "@mon/store";
import { unlistedHostsRequest } from "@mon/store/internal";
import { HostSeriesSource } from "./host-series-source.ts";

/** Once a search has found this many ended series, it does not go on to older evaluations. */
const endedSeriesMax = 10_000;
/** The search then ends this long before the oldest of them, because rules with the same name may be evaluated at different times. */
const marginMs = 300_000;
/** The limits of the hosts that are read together. A larger host is read alone. */
const readMax = { hosts: 1_000, series: 16_384 } as const;

/**
 * The last samples of the series that mon's rules wrote, from which a broker restores alerts. It reads only the host ids of rules,
 * newest first.
 *
 * A restore looks back a day, because it may follow an outage. Where hosts come and go, a day has millions of series of resolved
 * alerts. Each evaluation writes all alerts that are still active, so the search can stop once it has passed the last evaluation.
 */
export class RuleSeriesSource implements SeriesSource {
  readonly #view: QueryView;
  readonly #breathe: () => Promise<void>;
  readonly #missing: Set<string>;

  /** @param missing - collects readable reasons why the data may be incomplete */
  constructor(view: QueryView, breathe: () => Promise<void>, missing: Set<string>) {
    this.#view = view;
    this.#breathe = breathe;
    this.#missing = missing;
  }

  async *select(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    const newest = new Map<string, SeriesSamples>();
    let { afterMs } = request;
    const ended = { series: 0, oldestMs: Number.POSITIVE_INFINITY };
    for (const hosts of inReads(await this.#hostsNewestFirst(request))) {
      if (hosts[0]!.lastSeenMs <= afterMs) break;
      const hostIds = hosts.map(({ hostId }) => hostId).sort();
      const source = new HostSeriesSource(this.#view, this.#breathe, this.#missing, hostIds);
      for await (const batch of source.select({ ...request, afterMs, lastOnly: true })) {
        for (const series of batch) {
          if (lastMsOf(series) > lastMsOf(newest.get(series.labels.key)))
            newest.set(series.labels.key, series);
          if (!Number.isNaN(series.values.at(-1))) continue;
          ended.series++;
          ended.oldestMs = Math.min(ended.oldestMs, lastMsOf(series));
        }
      }
      if (ended.series >= endedSeriesMax && afterMs === request.afterMs)
        afterMs = Math.max(afterMs, ended.oldestMs - marginMs);
    }
    // An older series may have its stale marker under a host that was not read.
    yield [...newest.values()].filter((series) => lastMsOf(series) > afterMs);
  }

  async #hostsNewestFirst({ matchers, afterMs }: SelectRequest): Promise<HostEntry[]> {
    const request = {
      ...unlistedHostsRequest,
      limit: readMax.hosts,
      seenSinceMs: Math.floor(afterMs) + 1,
      // PromQL's `instance` is not always the stored label.
      matchers: matchers.filter(({ label }) => label !== "instance"),
    };
    let page = await this.#view.hosts(request);
    const hosts = [...page];
    while (page.length === request.limit) {
      page = await this.#view.hosts({ ...request, after: page.at(-1)!.hostId });
      hosts.push(...page);
    }
    return hosts.sort((a, b) => b.lastSeenMs - a.lastSeenMs);
  }
}

function* inReads(hosts: readonly HostEntry[]): Generator<readonly HostEntry[]> {
  let read: HostEntry[] = [];
  let series = 0;
  for (const host of hosts) {
    if (read.length === readMax.hosts || (read.length > 0 && series + host.series > readMax.series)) {
      yield read;
      [read, series] = [[], 0];
    }
    read.push(host);
    series += host.series;
  }
  if (read.length > 0) yield read;
}

function lastMsOf(series: SeriesSamples | undefined): number {
  const lastOf = (run?: Pick<SeriesSamples, "timestampsMs">): number =>
    run?.timestampsMs.at(-1) ?? Number.NEGATIVE_INFINITY;
  return Math.max(lastOf(series), lastOf(series?.histograms?.at(-1)));
}
