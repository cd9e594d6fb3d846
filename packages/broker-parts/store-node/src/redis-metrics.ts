import type { ServerHealth, ServerUse } from "@mon/redis-store/internal";
import { addCounter, addCounters, addGauge, addGauges, type LabelledValues } from "@mon/runtime";
import type { Registry } from "prom-client";
import type { CleaningCounters } from "./cleaning.ts";
import type { RedisPart } from "./redis-part.ts";

/** Returns the store in use if it is in Redis. After a migration away from Redis, it returns undefined. */
type InUse = () => RedisPart | undefined;

/** Registers the metrics of a Redis store and its servers. */
export function addRedisMetrics(registry: Registry, redis: InUse): void {
  addServerMetrics(registry, redis);
  addLinkMetrics(registry, redis);
  addCleaningMetrics(registry, redis);
}

function addServerMetrics(registry: Registry, redis: InUse): void {
  const labelNames = ["server"];
  const add = (name: string, help: string, read: (health: ServerHealth) => number): void =>
    addGauges(registry, { name, help, labelNames }, async () =>
      ((await redis()?.store.current?.health()) ?? []).map(
        (health) => [{ server: health.name }, read(health)] as const,
      ),
    );
  add("mon_redis_up", "Whether a primary takes writes.", ({ problem }) => (problem === undefined ? 1 : 0));
  add("mon_redis_memory_bytes", "Bytes that a primary's data takes.", ({ usedBytes }) => usedBytes);
  add(
    "mon_redis_memory_bytes_max",
    "A primary's maxmemory; 0 for none.",
    ({ name }) =>
      redis()
        ?.store.current?.servers?.facts()
        .find((one) => one.name === name)?.maxMemoryBytes ?? 0,
  );
  add(
    "mon_redis_memory_fragmentation_ratio",
    "Memory that a primary's process holds for each byte of data.",
    ({ fragmentation }) => fragmentation,
  );
  add("mon_redis_replicas", "Replicas in sync with a primary.", ({ replicas }) => replicas);
  add(
    "mon_redis_only_copy",
    "Whether a primary without an append-only file takes writes while its replicas are away.",
    ({ hasOnlyCopy }) => (hasOnlyCopy ? 1 : 0),
  );
}

function addLinkMetrics(registry: Registry, redis: InUse): void {
  const labelNames = ["server", "purpose"];
  const each = (read: (use: ServerUse) => number): LabelledValues =>
    (redis()?.store.current?.servers?.use() ?? []).map(
      (use) => [{ server: use.name, purpose: use.purpose }, read(use)] as const,
    );
  const gauge = (name: string, help: string, read: (use: ServerUse) => number): void =>
    addGauges(registry, { name, help, labelNames }, () => each(read));
  const counter = (name: string, help: string, read: (use: ServerUse) => number): void =>
    addCounters(registry, { name, help, labelNames }, () => each(read));
  gauge(
    "mon_redis_breaker_open",
    "State of a server's circuit breaker: 0 closed, 0.5 half-open, 1 open.",
    ({ breaker }) => ({ closed: 0, "half-open": 0.5, open: 1 })[breaker],
  );
  gauge("mon_redis_connections", "Connections to a server that are open.", (use) => use.connections);
  gauge("mon_redis_connections_max", "The bound of mon_redis_connections.", (use) => use.connectionsMax);
  gauge("mon_redis_in_flight_bytes", "Bytes of commands sent to a server and not answered.", (use) => {
    return use.inFlightBytes;
  });
  gauge("mon_redis_in_flight_bytes_max", "The bound of mon_redis_in_flight_bytes.", (use) => {
    return use.inFlightBytesMax;
  });
  counter("mon_redis_connections_opened_total", "Connections opened.", ({ opened }) => opened);
  counter("mon_redis_connections_broken_total", "Connections that broke, or could not be opened.", (use) => {
    return use.broken;
  });
  counter("mon_redis_refused_total", "Batches refused before they were sent.", ({ refused }) => refused);
}

function addCleaningMetrics(registry: Registry, redis: InUse): void {
  const add = (name: string, help: string, read: (cleaned: Readonly<CleaningCounters>) => number): void =>
    addCounter(registry, name, help, () => countOf(redis, read));
  add("mon_clean_runs_total", "Cleanings of the store.", ({ runs }) => runs);
  add("mon_clean_failures_total", "Cleanings that failed.", ({ failures }) => failures);
  add("mon_clean_keys_removed_total", "Keys that cleaning removed.", ({ keysRemoved }) => keysRemoved);
  add("mon_clean_expiries_set_total", "Keys that got another expiry.", ({ expiriesSet }) => expiriesSet);
  add("mon_clean_blocks_removed_total", "Blocks taken out of indexes.", ({ blocksRemoved }) => blocksRemoved);
  add("mon_clean_series_removed_total", "Series forgotten.", ({ seriesRemoved }) => seriesRemoved);
  add("mon_clean_hosts_removed_total", "Hosts forgotten.", ({ hostsRemoved }) => hostsRemoved);
  add("mon_clean_hosts_found_total", "Hosts with data made known again.", ({ hostsFound }) => hostsFound);
  addGauge(registry, "mon_clean_ended_seconds", "When the last cleaning ended; 0 when none did.", () => {
    return countOf(redis, ({ endedAtMs }) => endedAtMs) / 1_000;
  });
  addGauge(registry, "mon_clean_took_seconds", "How long the last cleaning took.", () => {
    return countOf(redis, ({ tookMs }) => tookMs) / 1_000;
  });
}

/** Reads a counter of the cleanings, or returns 0 if the store is not in Redis. */
function countOf(redis: InUse, read: (cleaned: Readonly<CleaningCounters>) => number): number {
  const part = redis();
  return part === undefined ? 0 : read(part.cleaned);
}
