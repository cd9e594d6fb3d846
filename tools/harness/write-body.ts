import { encodeWrite, type SentSeries, snappyLiteral } from "./encode-write.ts";

/** The body of a request of remote write 1.0. */
export function writeBody(series: readonly SentSeries[]): Buffer {
  return snappyLiteral(encodeWrite(series));
}
