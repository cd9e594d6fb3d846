/**
 * Prometheus's protocols, mapped to intake and queries: remote write and remote read.
 *
 * @packageDocumentation
 */
export { createRemoteRead } from "./remote-read.ts";
export { createRemoteWrite } from "./remote-write.ts";
