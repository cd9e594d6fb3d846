/**
 * Readers for the formats in which Prometheus and VictoriaMetrics export their history. They work without a broker.
 *
 * @packageDocumentation
 */
export { readJsonLines } from "./formats/json-lines.ts";
export { LineSplitter } from "./formats/line-splitter.ts";
export {
  type RemoteReadQuery,
  readChunkedResponse,
  readSampledResponse,
  remoteReadBody,
} from "./formats/remote-read-client.ts";
export { retentionAdvice } from "./formats/retention-advice.ts";
export {
  bitsOf,
  epochMilliseconds,
  type FamilyMetadata,
  isHostId,
  type LabelPair,
  MalformedInput,
  metricNameOf,
  parseNanBits,
  type SeriesOrigin,
  type SeriesSamples,
  staleMarkerBits,
} from "./formats/series-samples.ts";
