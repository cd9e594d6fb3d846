/**
 * Prometheus's protocols, mapped to intake and queries: remote write, remote read, and the import of history.
 */

export { isExportedHistogram, parseExportedHistogram } from "./formats/exported-histogram.ts";
export { isSampleLine, readExposition } from "./formats/exposition.ts";
export { SampleGatherer, type SampleValue, type SeriesIdentity } from "./formats/sample-gatherer.ts";
export { sampleCountOf } from "./formats/series-samples.ts";
export { atLine, type TextLine, textLines } from "./formats/text-lines.ts";
export { createSeriesReceiver } from "./forwarding/series-receiver.ts";
export type { Forwarding } from "./forwarding/store-on-owners.ts";
export { HaNode } from "./ha/ha-node.ts";
export { isSendersOwn } from "./ha/replica-labels.ts";
export { encodeHistogram } from "./histograms/message.ts";
export { createCountSamples } from "./import/count-samples.ts";
export { createImportRoutes } from "./import/import-routes.ts";
export { createImportService } from "./import/import-service.ts";
export { Importer } from "./import/importer.ts";
export { createRemoteRead } from "./remote-read.ts";
export { createRemoteWrite } from "./remote-write.ts";
