import {
  compressed,
  encodeWrite,
  type SentSeries,
} from "../../packages/prometheus/test/support/encode-write.ts";

/** The body of a request of remote write 1.0. */
export function writeBody(series: readonly SentSeries[]): Buffer {
  return compressed(encodeWrite(series));
}
