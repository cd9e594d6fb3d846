import { type HistogramSample, ResetHint } from "@mon/promql/histograms";
import { encodeWrite, snappyLiteral } from "../../harness/encode-write.ts";
import type { Request } from "../queries/fleet/questions.ts";
import { createRandom } from "../random.ts";

export const workload = {
  services: 20,
  instances: 100,
  handlers: 10,
  buckets: 50,
  intervalMs: 15_000,
  spanMs: 6 * 3_600_000,
} as const;

const metric = "http_request_duration_seconds";
const scrapesPerRequest = 20;

/** Yields the remote write requests in order of time. They are the same for each call. */
export function* requestsOf(endMs: number): Generator<Buffer> {
  const { services, instances, handlers, intervalMs, spanMs } = workload;
  const random = createRandom(1);
  const targets = Array.from({ length: instances }, (_, instance) =>
    Array.from({ length: handlers }, (_, handler) => ({
      labels: {
        __name__: metric,
        handler: `/api/${handler}`,
        instance: `app-${instance}:8080`,
        job: "app",
        service: `service-${instance % services}`,
      },
      // No sample is at the edge of a window, which Prometheus 2 includes and Prometheus 3 does not.
      samples: samplesOf(endMs - spanMs + 1 + 149 * instance, random),
    })),
  );
  for (let scrape = 0; scrape < spanMs / intervalMs; scrape += scrapesPerRequest) {
    for (const target of targets) {
      const series = target.map(({ labels, samples }) => ({
        labels,
        samples: [],
        histograms: Array.from({ length: scrapesPerRequest }, () => samples.next().value),
      }));
      yield snappyLiteral(encodeWrite(series));
    }
  }
}

/** Generates the log-normal latencies of a handler that serves 1 to 100 requests a second, and that started a day ago. */
function* samplesOf(startMs: number, random: () => number): Generator<HistogramSample, never> {
  const { buckets: length, intervalMs } = workload;
  const firstIndex = -60 + Math.floor(16 * random());
  const positiveIndexes = Array.from({ length }, (_, i) => firstIndex + i);
  const layout = {
    schema: 3,
    zeroThreshold: 2 ** -128,
    customBounds: [],
    positiveIndexes,
    negativeIndexes: [],
  };
  const latencies = positiveIndexes.map((index) => 2 ** ((index - 0.5) / 8));
  const perScrape = (100 ** random() * intervalMs) / 1_000;
  const deviation = length / 6;
  const means = positiveIndexes.map(
    (_, i) =>
      (perScrape * Math.exp(-(((i - length / 2) / deviation) ** 2) / 2)) /
      (deviation * Math.sqrt(2 * Math.PI)),
  );
  const counts = means.map((mean) => Math.ceil((mean * 86_400_000) / intervalMs));
  for (let timestampMs = startMs; ; timestampMs += intervalMs) {
    let [count, sum] = [0, 0];
    for (let i = 0; i < length; i++) {
      counts[i]! += poisson(means[i]!, random());
      count += counts[i]!;
      sum += counts[i]! * latencies[i]!;
    }
    yield {
      timestampMs,
      histogram: { layout, resetHint: ResetHint.unknown, count, sum, zeroCount: 0, buckets: counts.slice() },
    };
  }
}

/** Returns the `share` quantile of a Poisson distribution. */
function poisson(mean: number, share: number): number {
  let count = 0;
  for (let term = Math.exp(-mean), total = term; total < share && term > 0; total += term)
    term *= mean / ++count;
  return count;
}

export interface Question {
  readonly name: string;
  readonly request: Request;
  /** By how much the two servers' values may differ, relative to them. */
  readonly tolerance: number;
}

export function questionsOf(endMs: number): Question[] {
  const rates = `sum by (service) (rate(${metric}[5m]))`;
  const p99 = `histogram_quantile(0.99, ${rates})`;
  const range = { startMs: endMs - workload.spanMs, endMs, stepMs: 60_000 };
  const atEnd = (query: string): Request => ({ kind: "instant", query, timeMs: endMs });
  // Prometheus 2 interpolates linearly within a bucket. With schema 3, that moves a quantile by less than 0.1%.
  const [interpolated, exact] = [1e-3, 1e-9];
  return [
    {
      name: "p99 by service, every minute of six hours",
      request: { kind: "range", query: p99, range },
      tolerance: interpolated,
    },
    { name: "p99 by service, at one time", request: atEnd(p99), tolerance: interpolated },
    {
      name: "share below 250 ms by service, at one time",
      request: atEnd(`histogram_fraction(0, 0.25, ${rates})`),
      tolerance: exact,
    },
  ];
}
