import { nextQueryTurn } from "@mon/base/node";
import { type Labels, PromqlError, type QueryOptions, queryInstant, type VectorSample } from "@mon/promql";
import { hostResourceQueries } from "@mon/promql/host-resources";
import { hostResourceGauges, mountPointLabels } from "@mon/promql/internal";
import { QueryError, type QueryView } from "@mon/query";
import type { TimeRange } from "@mon/store";
import { HostsSource, hostLabel } from "./hosts-source.ts";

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
  diskIo?: number;
}

export interface HostResourcesRequest {
  readonly hostIds: readonly string[];
  readonly nowMs: number;
  readonly samplesMax: number;
  readonly signal: AbortSignal;
  /** Asks for the means over this range instead of the last values. */
  readonly range?: TimeRange | undefined;
  /** By default, all except `diskIo`. */
  readonly resources?: readonly Resource[];
}

type Resource = "cpu" | "memory" | "disk" | "network" | "load" | "diskIo";

const defaultResources: readonly Resource[] = ["cpu", "memory", "disk", "load", "network"];
const rates: readonly Resource[] = ["cpu", "network", "diskIo"];
const gaugeNames = hostResourceGauges();
/** A host that reports too rarely to have a value in the usual range is evaluated again with this one. */
const rareRangeMs = 7_200_000;

/** @param isRare - whether to use the last samples within `rareRangeMs` */
function queryOf(resource: Resource, range: TimeRange | undefined, isRare: boolean): string {
  const meanRange = range && `${range.endMs - range.startMs}ms`;
  const usual = meanRange === undefined ? {} : { meanRange, rateRange: meanRange };
  const query = hostResourceQueries(isRare ? { rateRange: `${rareRangeMs}ms` } : usual)[resource];
  return resource === "network" || resource === "diskIo" ? `sum without (direction) (${query})` : query;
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
  const { hostIds, nowMs, range, resources = defaultResources } = request;
  const atMs = range?.endMs ?? nowMs;
  const source = new HostsSource(view, hostIds, gaugeNames);
  const hosts = new Map<string, HostResources>();
  const add = (name: Resource, { labels, value }: VectorSample): void => {
    const hostId = labels.get(hostLabel);
    const known = hosts.get(hostId);
    // Where two programs report for one host, or it has several file systems, the highest value counts.
    if (!Number.isFinite(value) || value <= (known?.[name] ?? Number.NEGATIVE_INFINITY)) return;
    const host = known ?? { hostId, lastSeenMs: 0n };
    host[name] = value;
    if (name === "disk" && mountPointOf(labels) !== "") host.mountPoint = mountPointOf(labels);
    hosts.set(hostId, host);
  };
  for (const name of resources) {
    for (const sample of await vectorOf(source, queryOf(name, range, false), atMs, request))
      add(name, sample);
    const rare = hostIds.filter((hostId) => hosts.get(hostId)?.[name] === undefined);
    if (rare.length === 0 || (range === undefined && !rates.includes(name))) continue;
    const rareSource = new HostsSource(view, rare, []);
    for (const sample of await vectorOf(rareSource, queryOf(name, range, true), atMs, request))
      add(name, sample);
  }
  for (const host of hosts.values()) host.lastSeenMs = BigInt(source.lastSeenMs.get(host.hostId) ?? 0);
  return [...hosts.values()].sort((a, b) => (a.hostId < b.hostId ? -1 : 1));
}

export function mountPointOf(labels: Labels): string {
  return mountPointLabels.map((label) => labels.get(label)).find(Boolean) ?? "";
}

export function queryOptionsOf({ samplesMax, signal }: HostResourcesRequest): QueryOptions {
  return { samplesMax, signal, breathe: () => nextQueryTurn(signal) };
}

export async function vectorOf(
  source: HostsSource,
  query: string,
  atMs: number,
  request: HostResourcesRequest,
): Promise<readonly VectorSample[]> {
  const result = await queryInstant(source, query, atMs, queryOptionsOf(request)).catch(throwQueryError);
  return result.type === "vector" ? result.samples : [];
}

export function throwQueryError(error: unknown): never {
  if (!(error instanceof PromqlError)) throw error;
  if (error.code === "PROMQL_TOO_LARGE")
    throw new QueryError("QUERY_TOO_LARGE", error.message, { cause: error });
  if (error.code === "PROMQL_CANCELLED")
    throw new QueryError("QUERY_CANCELLED", error.message, { cause: error.cause });
  throw error;
}
