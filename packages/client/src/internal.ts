/**
 * Exports for mon's agent. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { writeFieldHeader } from "./batch-frames.ts";
export type { ShareRequest, ShareResponse } from "./group-heartbeat.ts";
export { decodeSamples, reportBytes, staleMarkerBits } from "./report-bytes.ts";
export type { EncodedReport } from "./session.ts";
export type { ReportOutcome } from "./settlement.ts";
