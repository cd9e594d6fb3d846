import { setImmediate as nextTurn } from "node:timers/promises";
import {
  Labels,
  PromqlError,
  queryInstant,
  type SelectRequest,
  type SeriesSamples,
  type SeriesSource,
} from "@mon/promql";
import { hostResourceQueries } from "@mon/promql/host-resources";
import { QueryError, type QueryView, queryLatest } from "@mon/query";
import { type Series, selectSamples } from "@mon/store";

/** The current use of a host's resources. A value is absent when the host has no metric for it. */
export interface HostResources {
  readonly hostId: string;
  readonly lastSeenMs: bigint;
  cpu?: number;
  memory?: number;
  disk?: number;
  network?: number;
  load?: number;
}

export interface HostResourcesRequest {
  readonly hostIds: readonly string[];
  readonly nowMs: number;
  readonly samplesMax: number;
  readonly signal: AbortSignal;
}

/** Gets the host's id, which PromQL does not show otherwise. */
const hostLabel = "mon_host_id";
const { cpu, memory, disk, network, load } = hostResourceQueries();
/** Where two programs report for one host, or it has several file systems, the highest value counts. */
const queries = [
  ["cpu", cpu],
  ["memory", memory],
  ["disk", disk],
  ["network", `sum without (direction) (${network})`],
  ["load", load],
] as const;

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
  const { hostIds, nowMs, samplesMax, signal } = request;
  const source = new HostsSource(view, hostIds);
  const hosts = new Map<string, HostResources>();
  for (const [name, query] of queries) {
    const result = await queryInstant(source, `max by (${hostLabel}) (${query})`, nowMs, {
      samplesMax,
      signal,
    }).catch(throwQueryError);
    for (const { labels, value } of result.type === "vector" ? result.samples : []) {
      if (!Number.isFinite(value)) continue;
      const hostId = labels.get(hostLabel);
      hosts.set(hostId, {
        ...hosts.get(hostId),
        hostId,
        lastSeenMs: BigInt(source.lastSeenMs.get(hostId) ?? 0),
        [name]: value,
      });
    }
  }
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

  constructor(view: QueryView, hostIds: readonly string[]) {
    this.#view = view;
    this.#hostIds = hostIds;
  }

  select(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    return request.lastOnly ? this.#selectLast(request) : this.#selectRange(request);
  }

  /** A silent host keeps its last values: the time to look back is counted from its last report. */
  async *#selectLast({ matchers, afterMs, untilMs, signal }: SelectRequest): AsyncGenerator<SeriesSamples[]> {
    const control = { breathe: nextTurn, ...(signal && { signal }) };
    const timestampsMs = Float64Array.of(untilMs);
    let after: string | undefined;
    do {
      const request = { hostIds: this.#hostIds, matchers, ...(after !== undefined && { after }) };
      const page = await queryLatest(this.#view, request, control);
      for (const { hostId, lastSeenMs } of page.hosts) this.#seen(hostId, lastSeenMs);
      yield page.hosts.flatMap(({ hostId, lastSeenMs, samples }) =>
        samples
          .filter(
            ({ timestampMs, value }) => lastSeenMs - timestampMs < untilMs - afterMs && !Number.isNaN(value),
          )
          .map((sample) => ({
            labels: labelsOf(hostId, sample),
            timestampsMs,
            values: Float64Array.of(sample.value),
          })),
      );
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
