import { type Histogram, ResetHint } from "@mon/promql/histograms";
import type {
  ExponentialHistogramDataPoint_Buckets as Buckets,
  ExponentialHistogramDataPoint,
} from "@mon/proto/internal";

/** The width that Prometheus gives the zero bucket of a point without a threshold. */
const defaultZeroThreshold = 1e-128;

/** Converts an exponential histogram as Prometheus does. The intake lowers a scale that PromQL does not support. */
export function nativeHistogramOf(point: ExponentialHistogramDataPoint, isDelta: boolean): Histogram {
  const buckets: number[] = [];
  const addPopulated = (side: Buckets | undefined): number[] => {
    const indexes: number[] = [];
    for (const [i, count] of side?.bucketCounts.entries() ?? []) {
      if (count === 0n) continue;
      // OpenTelemetry numbers a bucket by its lower bound, and Prometheus by its upper bound.
      indexes.push(side!.offset + i + 1);
      buckets.push(Number(count));
    }
    return indexes;
  };
  return {
    layout: {
      schema: point.scale,
      zeroThreshold: point.zeroThreshold === 0 ? defaultZeroThreshold : point.zeroThreshold,
      customBounds: [],
      positiveIndexes: addPopulated(point.positive),
      negativeIndexes: addPopulated(point.negative),
    },
    resetHint: isDelta ? ResetHint.gauge : ResetHint.unknown,
    count: Number(point.count),
    sum: point.sum ?? 0,
    zeroCount: Number(point.zeroCount),
    buckets,
  };
}
