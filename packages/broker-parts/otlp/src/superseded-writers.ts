import { AggregationTemporality, type Metric, type ResourceMetrics } from "@mon/proto/internal";
import { mixFirst, mixSecond } from "@mon/store/internal";
import { LRUCache } from "lru-cache";
import type { ClusterWriters } from "./cluster-writers.ts";
import { hashOfText, wideHash } from "./hashes.ts";
import { textOf } from "./labels.ts";
import type { Resource } from "./resource.ts";
import type { SentPoint } from "./stream.ts";

interface NewestWriter {
  readonly startNs: bigint;
  readonly firstNs: bigint;
  lastNs: bigint;
}

const streamsMax = 20_000;
const streamsPerResourceMax = 4;
/** A writer that has been silent for this long has stopped. */
const silenceNs = 300_000_000_000n;

/**
 * Recognises the older of two processes that have the same resource. Many SDKs give gauges no start time, so only the cumulative points
 * that are sent with them tell their writers apart.
 */
export class SupersededWriters {
  /** By a hash of the stream. */
  readonly #newest = new LRUCache<number, NewestWriter>({ maxSize: streamsMax, sizeCalculation: () => 1 });
  readonly #cluster: ClusterWriters | undefined;

  constructor(cluster: ClusterWriters | undefined) {
    this.#cluster = cluster;
  }

  /** Records an export. @returns whether a process that started later was writing the same streams at the time */
  isSuperseded(resource: Resource, { scopeMetrics }: ResourceMetrics): boolean {
    let streams = 0;
    let superseded = 0;
    for (const { scope, metrics } of scopeMetrics)
      for (const metric of metrics) {
        const point = cumulativePointOf(metric);
        if (point === undefined) continue;
        const texts = [
          scope?.name ?? "",
          metric.name,
          ...point.attributes.map(({ key, value }) => key + textOf(value)),
        ];
        const hashBy = (mix: typeof mixFirst): number =>
          texts.reduce((hash, text) => hashOfText(text, hash, mix), resource.hash);
        const key = wideHash(hashBy(mixFirst), hashBy(mixSecond));
        if (this.#cluster?.isSuperseded(key, point)) superseded++;
        if (this.#record(key, point)) superseded++;
        if (++streams === streamsPerResourceMax) return superseded > 0;
      }
    return superseded > 0;
  }

  #record(key: number, { startTimeUnixNano: startNs, timeUnixNano: timeNs }: SentPoint): boolean {
    let newest = this.#newest.get(key);
    if (newest === undefined || startNs > newest.startNs || timeNs - newest.lastNs > silenceNs)
      newest = { startNs, firstNs: timeNs, lastNs: timeNs };
    else if (startNs === newest.startNs && timeNs > newest.lastNs) newest.lastNs = timeNs;
    this.#newest.set(key, newest);
    return startNs < newest.startNs && timeNs >= newest.firstNs;
  }
}

function cumulativePointOf({ data: { value } }: Metric): SentPoint | undefined {
  if (value === undefined || !("aggregationTemporality" in value)) return undefined;
  const [point] = value.dataPoints;
  const isCumulative = value.aggregationTemporality === AggregationTemporality.CUMULATIVE;
  return isCumulative && point !== undefined && point.startTimeUnixNano > 0n ? point : undefined;
}
