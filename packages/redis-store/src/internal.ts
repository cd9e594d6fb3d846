/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { checkServers } from "./check-servers.ts";
export type { CleanResult } from "./cleaning.ts";
export { queuePartitions } from "./keys/key-space.ts";
export type { QueuedReports, QueueStats } from "./queue/report-queue.ts";
export type { ServerFacts } from "./servers/facts.ts";
export type { ServerHealth } from "./servers/server-health.ts";
export type { Servers, ServersStatus, ServerUse } from "./servers/servers.ts";
export { slotOf } from "./servers/slot.ts";
export type { RedisLayout } from "./servers/store-marks.ts";
export type { WritePolicy } from "./servers/write-guard.ts";
export type { LastWrites } from "./servers/write-marks.ts";
export type { TlsOptions } from "./wire/tls-options.ts";
