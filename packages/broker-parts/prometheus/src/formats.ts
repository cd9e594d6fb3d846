/**
 * Readers for the formats in which Prometheus and VictoriaMetrics export their history. They work without a broker.
 *
 * @packageDocumentation
 */
export { readJsonLines } from "./formats/json-lines.ts";
export { LineSplitter } from "./formats/line-splitter.ts";
export {
  readChunkedResponse,
  readSampledResponse,
  remoteReadBody,
} from "./formats/remote-read-client.ts";
export { retentionAdvice } from "./formats/retention-advice.ts";
export {
  bitsOf,
  epochMilliseconds,
  isHostId,
  type LabelPair,
  MalformedInput,
  metricNameOf,
  parseNanBits,
  type SeriesSamples,
  staleMarkerBits,
} from "./formats/series-samples.ts";
