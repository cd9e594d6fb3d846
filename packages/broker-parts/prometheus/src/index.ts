/**
 * Prometheus's protocols, mapped to intake and queries: remote write, remote read, and the import of history.
 *
 * @packageDocumentation
 */
export { type CountSamplesDeps, createCountSamples } from "./import/count-samples.ts";
export { createImportRoutes, type ImportRoutesDeps } from "./import/import-routes.ts";
export { createImportService, type ImportServiceDeps } from "./import/import-service.ts";
export { Importer, type ImporterDeps } from "./import/importer.ts";
export { createRemoteRead } from "./remote-read.ts";
export { createRemoteWrite } from "./remote-write.ts";
