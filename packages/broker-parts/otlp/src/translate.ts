import {
  type HistogramSeries,
  type MetricMetadata,
  type MetricType,
  matchesGlob,
  prometheusName,
} from "@mon/intake";
import { observationsProblem } from "@mon/promql/internal-parts";
import {
  AggregationTemporality,
  type ExponentialHistogramDataPoint,
  type ExportMetricsServiceRequest,
  type HistogramDataPoint,
  type Metric,
  type NumberDataPoint,
  type SummaryDataPoint,
} from "@mon/proto/otlp";
import { Kind, type Label, type Sample, type ValueBits } from "@mon/store";
import { type Bucket, explicitBuckets } from "./buckets.ts";
import { defaultRange, ExponentialLayout, type ValueRange } from "./exponential-buckets.ts";
import { setOwnLabel, sortedLabels } from "./labels.ts";
import { nativeHistogramOf } from "./native-histogram.ts";
import { Resource, type ResourceOptions } from "./resource.ts";
import { type NamedMetric, type SharedSeries, sharedSeriesOf } from "./shared-series.ts";

/** The samples that one data point, or the `target_info` of a resource, becomes. */
export interface TranslatedPoint {
  readonly resource: Resource;
  readonly timestampMs: number;
  readonly samples: readonly Sample[];
  /** Set instead of samples if the point is stored as a native histogram. */
  readonly native?: HistogramSeries;
  /** The same object for all points of a metric. */
  readonly metadata: MetricMetadata;
  /** False for `target_info`, which the sender did not send as a data point. */
  readonly isDataPoint: boolean;
}

/** The range of the buckets of some exponential histograms. */
export interface HistogramRange extends ValueRange {
  /** The name of a metric as it is sent; `*` matches any characters and `?` one. */
  readonly metric: string;
}

type TranslationFailure = "name_invalid" | "no_data" | "no_value" | "delta_temporality";

/** How a request is translated. */
export interface TranslateOptions extends ResourceOptions {
  /** The first entry that matches a metric replaces that metric's default range. */
  readonly histogramRanges: readonly HistogramRange[];
  /** Whether exponential histograms become native histograms. By default they become classic ones. */
  readonly nativeHistograms?: boolean;
  /** Called for data points that cannot be translated. For a metric without data, `points` is 0. */
  readonly reject: (
    reason: TranslationFailure,
    points: number,
    message: string,
    subject: { readonly hostId: string; readonly name: string },
  ) => void;
  /** Called when data is stored, but not as the sender expects. */
  readonly warn: (message: string) => void;
  /** Called for each data point that is written to the series of another metric or resource of the request. */
  readonly collide: (shared: SharedSeries) => void;
}

type DataPoint = NumberDataPoint | HistogramDataPoint | ExponentialHistogramDataPoint | SummaryDataPoint;

/** Prometheus's stale marker, which ends a series. */
const staleMarker: ValueBits = { high: 0x7ff0_0000, low: 2 };
/** The bit of a data point's flags that says that its series has ended. */
const noRecordedValue = 1;
const targetInfo: MetricMetadata = { name: "target_info", type: "gauge", help: "Target metadata", unit: "" };

/**
 * Translates an export by OpenTelemetry's rules for Prometheus: names get units and `_total`, resources become `job`, `instance` and
 * `target_info`, and histograms become buckets. Points are translated on demand, because a small request can become millions of
 * samples.
 *
 * @see https://opentelemetry.io/docs/specs/otel/compatibility/prometheus_and_openmetrics/
 */
export function* translate(
  { resourceMetrics }: ExportMetricsServiceRequest,
  options: TranslateOptions,
): Generator<TranslatedPoint, void, void> {
  const resources = resourceMetrics.map(({ resource: sent, scopeMetrics }) => {
    const resource = new Resource(sent?.attributes ?? [], options);
    const metrics = scopeMetrics.flatMap((scope) => scope.metrics);
    return {
      resource,
      translators: metrics.map((metric) => new MetricTranslator(metric, resource, options)),
    };
  });
  for (const shared of sharedSeriesOf(resources.flatMap(({ translators }) => translators)))
    options.collide(shared);
  // A batch of the Collector repeats a resource, often with the same timestamp.
  const infoKeys = new Set<string>();
  for (const { resource, translators } of resources) {
    let timestampMs = 0;
    for (const translator of translators) {
      for (const point of translator.points()) {
        timestampMs = Math.max(timestampMs, point.timestampMs);
        yield point;
      }
    }
    if (timestampMs === 0 || resource.info === undefined) continue;
    const labels = sortedLabels(resource.info);
    const key = `${timestampMs} ${resource.infoKey}`;
    if (infoKeys.has(key)) continue;
    infoKeys.add(key);
    const samples = [{ name: targetInfo.name, labels, kind: Kind.gauge, value: 1, flags: 0 }];
    yield { resource, timestampMs, samples, metadata: targetInfo, isDataPoint: false };
  }
}

/** Translates the data points of one metric. */
class MetricTranslator implements NamedMetric {
  readonly metric: Metric;
  readonly resource: Resource;
  readonly #options: TranslateOptions;
  readonly #metadata: MetricMetadata;

  constructor(metric: Metric, resource: Resource, options: TranslateOptions) {
    this.metric = metric;
    this.resource = resource;
    this.#options = options;
    this.#metadata = metadataOf(metric, options.keepsNames);
  }

  get name(): string {
    return this.#metadata.name;
  }

  *points(): Generator<TranslatedPoint, void, void> {
    const { name, data } = this.metric;
    const reject = (reason: TranslationFailure, points: number, message: string): void =>
      this.#options.reject(reason, points, message, { hostId: this.resource.hostId, name });
    if (data.value === undefined) {
      reject("no_data", 0, `${name}: the metric has no data of a known type`);
      return;
    }
    const { length } = data.value.dataPoints;
    if (length === 0) return;
    // Histograms without a name would all be stored as `_bucket`.
    if (this.name === "") {
      reject(
        "name_invalid",
        length,
        `expected a metric name with an ASCII letter or digit, got ${JSON.stringify(name)}`,
      );
      return;
    }
    if (
      "aggregationTemporality" in data.value &&
      data.value.aggregationTemporality === AggregationTemporality.DELTA
    ) {
      reject(
        "delta_temporality",
        length,
        `${name}: its temporality is delta; set the exporter's to cumulative`,
      );
      return;
    }
    switch (data.case) {
      case "gauge":
      case "sum":
        for (const point of data.value.dataPoints) {
          if (point.value.case !== undefined || hasEnded(point)) yield this.#number(point);
          else reject("no_value", 1, `${name}: a data point has neither asDouble nor asInt`);
        }
        break;
      case "summary":
        for (const point of data.value.dataPoints) yield this.#summary(point);
        break;
      case "histogram":
        for (const point of data.value.dataPoints) {
          // A point that ends its series needs no counts.
          const counts = hasEnded(point) ? point.explicitBounds.map(() => 0n) : point.bucketCounts;
          yield this.#histogram(point, explicitBuckets(counts, point.explicitBounds));
        }
        break;
      case "exponentialHistogram":
        if (this.#options.nativeHistograms)
          for (const point of data.value.dataPoints) yield this.#nativeHistogram(point);
        else yield* this.#exponentialHistograms(data.value.dataPoints);
        break;
      default:
        data satisfies never;
    }
  }

  #number(point: NumberDataPoint): TranslatedPoint {
    const { name, type } = this.#metadata;
    const labels = sortedLabels(this.resource.labelsOf(point.attributes));
    const kind = type === "counter" ? Kind.counter : Kind.gauge;
    return this.#translated(point, [{ name, labels, kind, value: Number(point.value.value), flags: 0 }]);
  }

  #summary(point: SummaryDataPoint): TranslatedPoint {
    const { name } = this.#metadata;
    const { labels, labelsWith } = this.#labelsAround(point, "quantile");
    return this.#translated(point, [
      ...point.quantileValues.map(({ quantile, value }) => ({
        name,
        labels: labelsWith(String(quantile)),
        kind: Kind.gauge,
        value,
        flags: 0,
      })),
      counter(`${name}_sum`, labels, point.sum),
      counter(`${name}_count`, labels, Number(point.count)),
    ]);
  }

  #nativeHistogram(point: ExponentialHistogramDataPoint): TranslatedPoint {
    const series = { name: this.name, labels: sortedLabels(this.resource.labelsOf(point.attributes)) };
    if (hasEnded(point))
      return this.#translated(point, [{ ...series, kind: Kind.unspecified, value: 0, flags: 0 }]);
    const translated = this.#translated(point, []);
    const histogram = nativeHistogramOf(point);
    const message = observationsProblem(histogram);
    const sent =
      message === undefined ? { histogram } : { fault: { reason: "histogram_invalid", message } as const };
    const samples = [{ timestampMs: translated.timestampMs, ...sent }];
    return { ...translated, native: { hostId: this.resource.hostId, series, samples } };
  }

  *#exponentialHistograms(
    points: readonly ExponentialHistogramDataPoint[],
  ): Generator<TranslatedPoint, void, void> {
    const { name, unit } = this.metric;
    const layout = new ExponentialLayout(
      this.#options.histogramRanges.find(({ metric }) => matchesGlob(metric, name)) ??
        defaultRange(prometheusName({ name, unit, kind: Kind.unspecified })),
    );
    for (const point of points) {
      const { buckets, isOutOfRange } = layout.convert(point);
      if (isOutOfRange)
        this.#options.warn(
          `${name}: observations outside ${layout.range} make its quantiles inexact; set its range in otlp.histogramRanges`,
        );
      yield this.#histogram(point, buckets);
    }
  }

  #histogram(
    point: HistogramDataPoint | ExponentialHistogramDataPoint,
    buckets: readonly Bucket[],
  ): TranslatedPoint {
    const { name } = this.#metadata;
    const { labels, labelsWith } = this.#labelsAround(point, "le");
    const bucketName = `${name}_bucket`;
    const samples = buckets.map(({ le, count }) => counter(bucketName, labelsWith(le), count));
    const count = Number(point.count);
    samples.push(counter(bucketName, labelsWith("+Inf"), count), counter(`${name}_count`, labels, count));
    if (point.sum !== undefined) samples.push(counter(`${name}_sum`, labels, point.sum));
    return this.#translated(point, samples);
  }

  /** The labels of a point, without and with the label `name` that tells its buckets or quantiles apart. */
  #labelsAround(point: DataPoint, name: string): { labels: Label[]; labelsWith(value: string): Label[] } {
    const byName = this.resource.labelsOf(point.attributes);
    setOwnLabel(byName, name, "");
    const all = sortedLabels(byName);
    const index = all.findIndex((label) => label.name === name);
    return { labels: all.toSpliced(index, 1), labelsWith: (value) => all.with(index, { name, value }) };
  }

  #translated(point: DataPoint, samples: readonly Sample[]): TranslatedPoint {
    return {
      resource: this.resource,
      timestampMs: Number(point.timeUnixNano / 1_000_000n),
      samples: hasEnded(point)
        ? samples.map((sample) => ({ ...sample, value: Number.NaN, nan: staleMarker }))
        : samples,
      metadata: this.#metadata,
      isDataPoint: true,
    };
  }
}

function metadataOf({ name, unit, description, data }: Metric, keepsNames: boolean): MetricMetadata {
  const type = typeOf(data);
  // A sum that is not monotonic is stored as a gauge, but its unit 1 does not mean a ratio.
  const kind = type === "counter" ? Kind.counter : data.case === "gauge" ? Kind.gauge : Kind.unspecified;
  // Translating a dummy name yields the spelled-out unit as its suffix.
  const spelledUnit = prometheusName({ name: "x", unit, kind: Kind.unspecified }).slice("x_".length);
  return {
    name: keepsNames ? name : prometheusName({ name, unit, kind }),
    type,
    help: description,
    unit: spelledUnit,
  };
}

function typeOf(data: Metric["data"]): MetricType {
  if (data.case === "sum") return data.value.isMonotonic ? "counter" : "gauge";
  return data.case === "exponentialHistogram" ? "histogram" : (data.case ?? "unknown");
}

function hasEnded({ flags }: DataPoint): boolean {
  return (flags & noRecordedValue) !== 0;
}

function counter(name: string, labels: readonly Label[], value: number): Sample {
  return { name, labels, kind: Kind.counter, value, flags: 0 };
}
