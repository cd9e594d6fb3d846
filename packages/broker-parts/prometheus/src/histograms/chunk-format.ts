/** @see https://github.com/prometheus/prometheus/blob/main/tsdb/docs/format/chunks.md#histogram-chunk-data */
import { ResetHint } from "@mon/promql/histograms";

/** `prometheus.Chunk.Encoding` */
export const chunkEncodings = { xor: 1, histogram: 2, floatHistogram: 3 } as const;

/** The width in bits of an integer, by the number of leading ones in its prefix. */
export const varbitWidths: readonly number[] = [0, 3, 6, 9, 12, 18, 25, 56, 64];

/** The hint of a chunk, by the first two bits of its flags. */
export const chunkHints: readonly ResetHint[] = [
  ResetHint.unknown,
  ResetHint.noReset,
  ResetHint.reset,
  ResetHint.gauge,
];

/** The first byte of a zero threshold that follows as a double. */
export const longThreshold = 255;
