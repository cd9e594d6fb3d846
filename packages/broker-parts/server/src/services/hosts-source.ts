import { nextQueryTurn } from "@mon/base/node";
import { Labels, type SelectRequest, type SeriesSamples, type SeriesSource } from "@mon/promql";
import { type LatestRequest, type QueryView, queryLatest } from "@mon/query";
import { compileMatchers, type HostLatest, type Series } from "@mon/store";
import type { LatestSample } from "@mon/store/internal";

/** A temporary label that carries the host id through PromQL, which does not expose it otherwise. */
export const hostLabel = "mon_host_id";

/** The last sample of a series, and how much older it is than the last report of its host. */
interface Gauge {
  readonly hostId: string;
  readonly sample: LatestSample;
  readonly ageMs: number;
}

/** The series of some hosts, each with the id of its host as a label. */
export class HostsSource implements SeriesSource {
  /** The newest timestamp of each host that was read. */
  readonly lastSeenMs: Map<string, number> = new Map();
  readonly #view: QueryView;
  readonly #hostIds: readonly string[];
  readonly #gaugeNames: readonly string[];
  #gauges: Promise<ReadonlyMap<string, readonly Gauge[]>> | undefined;

  /** @param gaugeNames - the metrics that instant selectors take from the hosts' last reports; if empty, they read the history */
  constructor(view: QueryView, hostIds: readonly string[], gaugeNames: readonly string[]) {
    this.#gaugeNames = gaugeNames;
    this.#view = view;
    this.#hostIds = hostIds;
  }

  select(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    return request.lastOnly && this.#gaugeNames.length > 0
      ? this.#selectLast(request)
      : this.#selectRange(request);
  }

  /** Selects the last samples. The lookback is counted from each host's last report, so a silent host keeps its last values. */
  async *#selectLast(request: SelectRequest): AsyncGenerator<SeriesSamples[]> {
    const { matchers, afterMs, untilMs } = request;
    this.#gauges ??= this.#readGauges(request);
    const name = matchers.find(({ label }) => label === "__name__")?.value ?? "";
    const named = (await this.#gauges).get(name) ?? [];
    const compiled = compileMatchers(matchers);
    const timestampsMs = Float64Array.of(untilMs);
    yield named
      .filter(({ sample, ageMs }) => ageMs < untilMs - afterMs && compiled.matchesSeries(sample))
      .map(({ hostId, sample }) => ({
        labels: labelsOf(hostId, sample),
        timestampsMs,
        values: Float64Array.of(sample.value),
      }));
  }

  /** Reads the gauges of all queries together, because most of the cost is that of finding each host. */
  async #readGauges({
    afterMs,
    untilMs,
    signal,
  }: SelectRequest): Promise<ReadonlyMap<string, readonly Gauge[]>> {
    const byName = new Map<string, Gauge[]>(this.#gaugeNames.map((name) => [name, []]));
    const unread = new Set(this.#hostIds);
    const add = ({ hostId, lastSeenMs, samples }: HostLatest): void => {
      unread.delete(hostId);
      this.#seen(hostId, lastSeenMs);
      for (const sample of samples)
        if (!Number.isNaN(sample.value))
          byName.get(sample.name)!.push({ hostId, sample, ageMs: lastSeenMs - sample.timestampMs });
    };
    // Hosts that still report need only recent values. Their former owners in a cluster would load older ones from disk.
    const valuesSinceMs = afterMs - (untilMs - afterMs);
    for await (const host of this.#latest({ hostIds: this.#hostIds, valuesSinceMs }, signal))
      if (host.lastSeenMs > afterMs) add(host);
    for await (const host of this.#latest({ hostIds: [...unread] }, signal)) add(host);
    return byName;
  }

  async *#latest(scope: LatestRequest, signal: AbortSignal | undefined): AsyncGenerator<HostLatest> {
    const control = { breathe: () => nextQueryTurn(signal), ...(signal && { signal }) };
    const matchers = [{ label: "__name__", type: "=~", value: this.#gaugeNames.join("|") }] as const;
    let after: string | undefined;
    do {
      const request = { ...scope, matchers, ...(after !== undefined && { after }) };
      const page = await queryLatest(this.#view, request, control);
      yield* page.hosts;
      after = page.next;
    } while (after !== undefined);
  }

  async *#selectRange({
    matchers,
    afterMs,
    untilMs,
    reduction,
    signal,
  }: SelectRequest): AsyncGenerator<SeriesSamples[]> {
    const range = { startMs: Math.floor(afterMs) + 1, endMs: Math.floor(untilMs) };
    const selector = { hostIds: this.#hostIds, matchers, range, reduction, ...(signal && { signal }) };
    for await (const { hostId, runs } of this.#view.select(selector)) {
      for (const { timestampsMs } of runs) this.#seen(hostId, timestampsMs.at(-1) ?? 0);
      yield runs.map(({ series, ...samples }) => ({ ...samples, labels: labelsOf(hostId, series) }));
    }
  }

  #seen(hostId: string, timestampMs: number): void {
    this.lastSeenMs.set(hostId, Math.max(timestampMs, this.lastSeenMs.get(hostId) ?? 0));
  }
}

function labelsOf(hostId: string, { name, labels }: Pick<Series, "name" | "labels">): Labels {
  return Labels.of([{ name: "__name__", value: name }, ...labels]).with(hostLabel, hostId);
}
