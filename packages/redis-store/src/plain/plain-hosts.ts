import {
  type CompiledMatchers,
  compileMatchers,
  type HostEntry,
  type HostLatest,
  type HostSeries,
  type SeriesSelector,
} from "@mon/store";
import type { HostsRequest, LatestSample } from "@mon/store/internal";
import { isHostId } from "../keys/key-space.ts";
import { pairsOf } from "../servers/server-commands.ts";
import type { PlainContext } from "./context.ts";
import { expiryOf } from "./expiry.ts";
import { fieldPattern, lastValuesFrom } from "./last-values.ts";
import { withSamplesIn } from "./range-check.ts";
import { setMetadataScript } from "./scripts.ts";

/** Host ids that are fetched in one command. */
const idsPerPage = 1_000;
/** Hosts that are read at the same time. */
const hostsAtOnce = 32;
/** This COUNT makes HSCAN cover a whole hash in one call. A cursor would not be valid on another server after a failover. */
const allFields = 1_000_000_000;

/** Lists the ids of the hosts that have any keys, in order. */
export async function* hostIds(
  { servers, keys }: PlainContext,
  { prefix = "", after }: Pick<HostsRequest, "prefix" | "after"> = {},
): AsyncGenerator<string> {
  let min = after !== undefined && after >= prefix ? `(${after}` : `[${prefix}`;
  for (;;) {
    const [reply] = await servers.read(keys.hostList, [
      ["ZRANGEBYLEX", keys.hostList, min, "+", "LIMIT", 0, idsPerPage],
    ]);
    const page = reply as string[];
    yield* page.filter((hostId) => hostId.startsWith(prefix));
    if (page.length < idsPerPage || !page.at(-1)!.startsWith(prefix)) return;
    min = `(${page.at(-1)}`;
  }
}

/** Calls `read` for several hosts at a time, and yields the results in order, except those that are undefined. */
export async function* mapHosts<T>(
  ids: AsyncIterable<string> | Iterable<string>,
  read: (hostId: string) => Promise<T | undefined>,
): AsyncGenerator<T> {
  const batch: string[] = [];
  const flush = async (): Promise<T[]> =>
    (await Promise.all(batch.splice(0).map(read))).filter((one) => one !== undefined);
  for await (const hostId of ids)
    if (isHostId(hostId) && batch.push(hostId) === hostsAtOnce) yield* await flush();
  yield* await flush();
}

/** Returns the last value of each matching series of a host, in order of series key. @throws {StoreError} */
export async function readLastValues(
  { servers, keys }: PlainContext,
  hostId: string,
  matchers?: CompiledMatchers,
): Promise<LatestSample[]> {
  const key = keys.latest(hostId);
  const pattern = matchers && fieldPattern(matchers);
  if (pattern !== undefined) {
    const [reply] = await servers.read(hostId, [["HSCAN", key, 0, "MATCH", pattern, "COUNT", allFields]]);
    const [cursor, fields] = reply as [string, string[]];
    if (cursor === "0") return await lastValuesFrom(fields, matchers);
  }
  const [reply] = await servers.read(hostId, [["HGETALL", key]]);
  return await lastValuesFrom(reply, matchers);
}

/** Returns undefined for a host without matching series. */
export async function readLatest(
  context: PlainContext,
  hostId: string,
  matchers?: CompiledMatchers,
): Promise<HostLatest | undefined> {
  const [samples, [lastSeen]] = await Promise.all([
    readLastValues(context, hostId, matchers),
    context.servers.read(hostId, [["HGET", context.keys.host(hostId), "last_seen"]]),
  ]);
  return samples.length === 0 ? undefined : { hostId, lastSeenMs: Math.max(0, Number(lastSeen)), samples };
}

/** Reads the series of every host that the selector may match, and filters them. */
export async function* selectSeries(
  context: PlainContext,
  selector: SeriesSelector,
): AsyncGenerator<HostSeries> {
  const matchers = compileMatchers(selector.matchers ?? []);
  const { range, checksRange, signal } = selector;
  const named =
    selector.hostIds ?? matchers.onHost.find(({ literals, isNegated }) => literals && !isNegated)?.literals;
  yield* mapHosts(named === undefined ? hostIds(context) : [...new Set(named)].sort(), async (hostId) => {
    signal?.throwIfAborted();
    if (!matchers.matchesHost(hostId)) return undefined;
    const notEnded = (await readLastValues(context, hostId, matchers)).filter(
      ({ timestampMs }) => range === undefined || timestampMs >= range.startMs,
    );
    const found =
      range && checksRange
        ? await withSamplesIn(context, { hostId, ...range, ...(signal && { signal }) }, notEnded)
        : notEnded;
    const series = found.map(({ name, labels, kind }) => ({ name, labels, kind }));
    return series.length === 0 ? undefined : { hostId, series };
  });
}

/** Returns undefined for a host whose hash has expired or was removed. */
export async function readHostEntry(
  { servers, keys }: PlainContext,
  hostId: string,
): Promise<HostEntry | undefined> {
  const [reply, series] = await servers.read(hostId, [
    ["HGETALL", keys.host(hostId)],
    ["HLEN", keys.latest(hostId)],
  ]);
  const fields = new Map(pairsOf(reply));
  if (fields.size === 0) return undefined;
  const lastSeenMs = Math.max(0, Number(fields.get("last_seen") ?? 0));
  fields.delete("last_seen");
  const metadata = Object.fromEntries(
    Array.from(fields, ([field, value]) => [field.replace(/^_(_*last_seen)$/, "$1"), value]),
  );
  return { hostId, lastSeenMs, series: Number(series), metadata };
}

/** Stores each entry in a field of its name. An entry named `last_seen` gets a leading underscore. */
export async function writeMetadata(
  { servers, keys, options, now }: PlainContext,
  hostId: string,
  metadata: Readonly<Record<string, string>>,
): Promise<void> {
  const fields = Object.entries(metadata).flatMap(([name, value]) => [
    name.replace(/^_*last_seen$/, "_$&"),
    value,
  ]);
  const expireAtMs = expiryOf(now(), options.hostRetentionMs(hostId));
  await servers.send(hostId, [["EVAL", setMetadataScript, 1, keys.host(hostId), expireAtMs, ...fields]]);
}
