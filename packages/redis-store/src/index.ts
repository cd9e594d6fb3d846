/**
 * A store of time series in Redis: one server, a primary watched by sentinels, or a cluster. Implements the
 * `MetricStore` of `@mon/store`.
 *
 * @packageDocumentation
 */

export type { CleanOptions, CleanResult } from "./cleaning.ts";
export { readLastUse } from "./last-use.ts";
export type { ServersOptions } from "./options.ts";
export { RedisStore, type RedisStoreStats } from "./packed/redis-store.ts";
export type { RedisStoreDeps } from "./packed/store-deps.ts";
export type { PlainServersOptions } from "./plain/client-settings.ts";
export { PlainQueue } from "./plain/plain-queue.ts";
export {
  PlainRedisStore,
  type PlainRedisStoreDeps,
  type PlainRedisStoreOptions,
} from "./plain/plain-store.ts";
export { ReportQueue } from "./queue/report-queue.ts";
export type { ServerFault } from "./servers/server-error.ts";
export { ServerError } from "./servers/server-error.ts";
export type { RedisStoreLogger } from "./servers/server-watch.ts";
export type { Servers, ServersStatus } from "./servers/servers.ts";
export type { RedisLayout } from "./servers/store-marks.ts";
export type { RedisStoreOptions } from "./store-options.ts";
export type { TlsOptions } from "./wire/tls-options.ts";
