import { nextQueryTurn } from "@mon/base/internal";
import {
  Labels,
  PromqlError,
  queryInstant,
  type SelectRequest,
  type SeriesSamples,
  type SeriesSource,
} from "@mon/promql";
import { hostResourceGauges, hostResourceQueries, mountPointLabels } from "@mon/promql/host-resources";
import { type LatestRequest, QueryError, type QueryView, queryLatest } from "@mon/query";
import {
  compileMatchers,
  type HostLatest,
  type LatestSample,
  type Series,
  selectSamples,
  type TimeRange,
} from "@mon/store";

/** The current use of a host's resources. A value is absent when the host has no metric for it. */
export interface HostResources {
  readonly hostId: string;
  lastSeenMs: bigint;
  cpu?: number;
  memory?: number;
  disk?: number;
  /** The mount point of the fullest file system. */
  mountPoint?: string;
  network?: number;
  load?: number;
}

export interface HostResourcesRequest {
  readonly hostIds: readonly string[];
  readonly nowMs: number;
  readonly samplesMax: number;
  readonly signal: AbortSignal;
  /** Asks for the means over this range instead of the last values. */
  readonly range?: TimeRange | undefined;
  /** Default true. */
  readonly withNetwork?: boolean;
}

/** A temporary label that carries the host id through PromQL, which does not expose it otherwise. */
const hostLabel = "mon_host_id";
/** A mean is taken of this many evaluations. */
const meanSteps = 20;
/** Stored history may have longer intervals than live data, and a rate needs two samples. */
const meanRateRange = "15m";

const gaugeNames = hostResourceGauges();

/** The last sample of a series, and how much older it is than the last report of its host. */
interface Gauge {
  readonly hostId: string;
  readonly sample: LatestSample;
  readonly ageMs: number;
}

type Resource = "cpu" | "memory" | "disk" | "network" | "load";

function queriesOf({ range, withNetwork = true }: HostResourcesRequest): (readonly [Resource, string])[] {
  const { cpu, memory, disk, network, load } = hostResourceQueries(range && { rateRange: meanRateRange });
  const queries: (readonly [Resource, string])[] = [
    ["cpu", cpu],
    ["memory", memory],
    ["disk", disk],
    ["load", load],
  ];
  if (withNetwork) queries.push(["network", `sum without (direction) (${network})`]);
  if (range === undefined) return queries;
  const rangeMs = range.endMs - range.startMs;
  const stepMs = Math.ceil(rangeMs / meanSteps);
  return queries.map(([name, query]) => [name, `avg_over_time((${query})[${rangeMs}ms:${stepMs}ms])`]);
}

/**
 * Evaluates the definitions of CPU, memory, disk, network and load for some hosts.
 *
 * @returns the hosts that have any of the values, by id
 * @throws {QueryError} QUERY_TOO_LARGE, QUERY_CANCELLED, and the errors of the store
 */
export async function queryHostResources(
  view: QueryView,
  request: HostResourcesRequest,
): Promise<HostResources[]> {
  const { hostIds, nowMs, samplesMax, signal, range } = request;
  const source = new HostsSource(view, hostIds);
  const hosts = new Map<string, HostResources>();
  for (const [name, query] of queriesOf(request)) {
    const options = { samplesMax, signal, breathe: () => nextQueryTurn(signal) };
    const result = await queryInstant(source, query, range?.endMs ?? nowMs, options).catch(throwQueryError);
    for (const { labels, value } of result.type === "vector" ? result.samples : []) {
      const hostId = labels.get(hostLabel);
      const known = hosts.get(hostId);
      // Where two programs report for one host, or it has several file systems, the highest value counts.
      if (!Number.isFinite(value) || value <= (known?.[name] ?? Number.NEGATIVE_INFINITY)) continue;
      const host = known ?? { hostId, lastSeenMs: 0n };
      host[name] = value;
      const mountPoint =
        name === "disk" ? mountPointLabels.map((label) => labels.get(label)).find(Boolean) : "";
      if (mountPoint) host.mountPoint = mountPoint;
      hosts.set(hostId, host);
    }
  }
  for (const host of hosts.values()) host.lastSeenMs = BigInt(source.lastSeenMs.get(host.hostId) ?? 0);
  return [...hosts.values()].sort((a, b) => (a.hostId < b.hostId ? -1 : 1));
}

function throwQueryError(error: unknown): never {
  if (!(error instanceof PromqlError)) throw error;
  if (error.code === "PROMQL_TOO_LARGE")
    throw new QueryError("QUERY_TOO_LARGE", error.message, { cause: error });
  if (error.code === "PROMQL_CANCELLED")
    throw new QueryError("QUERY_CANCELLED", error.message, { cause: error.cause });
  throw error;
}

/** The series of some hosts, each with the id of its host as a label. */
class HostsSource implements SeriesSource {
  /** The newest timestamp of each host that was read. */
  readonly lastSeenMs = new Map<string, number>();
  readonly #view: QueryView;
  readonly #hostIds: readonly string[];
  #gauges: Promise<ReadonlyMap<string, readonly Gauge[]>> | undefined;

  constructor(view: QueryView, hostIds: readonly string[]) {
    this.#view = view;
    this.#hostIds = hostIds;
  }

  select(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    return request.lastOnly ? this.#selectLast(request) : this.#selectRange(request);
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
    const byName = new Map<string, Gauge[]>(gaugeNames.map((name) => [name, []]));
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
    const matchers = [{ label: "__name__", type: "=~", value: gaugeNames.join("|") }] as const;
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
    for await (const { hostId, runs } of selectSamples(this.#view, selector)) {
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
