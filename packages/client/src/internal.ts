/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { writeFieldHeader } from "./batch-frames.ts";
export type { ShareRequest, ShareResponse } from "./group-heartbeat.ts";
export type { Count } from "./ledger.ts";
export { type AckDurability, resolveOptions } from "./options.ts";
export { decodeSamples, reportBytes, type SampleKind, staleMarkerBits } from "./report-bytes.ts";
export type { EncodedReport } from "./session.ts";
export type { ReportOutcome } from "./settlement.ts";
