import { type MetricMetadata, type MetricType, matchesGlob, prometheusName } from "@mon/intake";
import { observationsProblem } from "@mon/promql/internal";
import type {
  ExponentialHistogramDataPoint,
  ExportMetricsServiceRequest,
  HistogramDataPoint,
  Metric,
  NumberDataPoint,
  ResourceMetrics,
  SummaryDataPoint,
} from "@mon/proto/internal";
import { Kind, type Label, type Sample } from "@mon/store";
import type { ValueBits } from "@mon/store/internal";
import { type Bucket, explicitBuckets } from "./buckets.ts";
import { defaultRange, ExponentialLayout, type ValueRange } from "./exponential-buckets.ts";
import { isInvalidText, readableText } from "./invalid-text.ts";
import { invalidKeyOf, setOwnLabel, sortedLabels } from "./labels.ts";
import { nativeHistogramOf } from "./native-histogram.ts";
import { Resource, type ResourceOptions } from "./resource.ts";
import { Scope, Stream, type StreamLabel } from "./stream.ts";
import type { TranslatedPoint } from "./translated-point.ts";

/** The range of the buckets of some exponential histograms. */
export interface HistogramRange extends ValueRange {
  /** The name of a metric as it is sent; `*` matches any characters and `?` one. */
  readonly metric: string;
}

type TranslationFailure =
  | "name_invalid"
  | "label_value_invalid"
  | "no_data"
  | "no_value"
  | "delta_temporality"
  | "histogram_out_of_range"
  | "duplicate_series"
  | "series_shared";

/** How a request is translated. */
export interface TranslateOptions extends ResourceOptions {
  /** The first entry that matches a metric replaces that metric's default range. */
  readonly histogramRanges: readonly HistogramRange[];
  /** Whether exponential histograms become native histograms, or else classic ones. */
  readonly nativeHistograms: boolean;
  /** Whether deltas are stored as they are. By default they are rejected. */
  readonly nativeDeltas?: boolean;
  /** The parts of a stream's identity that become labels, instead of the default ones. */
  readonly streamLabels?: readonly StreamLabel[] | undefined;
  /** The options that replace those above for data points from before the change of labels. */
  readonly former?: Pick<TranslateOptions, "nativeHistograms" | "streamLabels"> & {
    readonly untilMs: number;
  };
  /** Returns whether a process that started later has the same resource. Only that process's gauges are then stored. */
  readonly isSuperseded?: (resource: Resource, sent: ResourceMetrics) => boolean;
  /** Called for data points that cannot be translated. For a metric without data, `points` is 0. */
  readonly reject: (
    reason: TranslationFailure,
    points: number,
    message: string,
    subject: { readonly hostId: string; readonly name: string },
  ) => void;
  /** Called when data is stored, but not as the sender expects. */
  readonly warn: (message: string) => void;
}

type DataPoint = NumberDataPoint | HistogramDataPoint | ExponentialHistogramDataPoint | SummaryDataPoint;

/** Prometheus's stale marker, which ends a series. */
const staleMarker: ValueBits = { high: 0x7ff0_0000, low: 2 };
/** The bit of a data point's flags that says that its series has ended. */
const noRecordedValue = 1;
/** For this long after the change of labels, queries would still find the last sample of a former series. */
const lookbackMs = 300_000;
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
  // A batch of the Collector repeats a resource, often with the same timestamp.
  const infoKeys = new Set<string>();
  const untilMs = options.former?.untilMs ?? 0;
  for (const sent of resourceMetrics) {
    const resource = new Resource(sent.resource?.attributes ?? [], options);
    // Start times of a host's metrics can shift at a restart, but those of an anonymous resource are the starts of processes.
    const isSuperseded = resource.isAnonymous && options.isSuperseded?.(resource, sent) === true;
    let timestampMs = 0;
    for (const ofScope of sent.scopeMetrics) {
      const scope = new Scope(ofScope);
      for (const metric of ofScope.metrics) {
        for (const point of pointsOf({ metric, scope, resource, isSuperseded }, options)) {
          timestampMs = Math.max(timestampMs, point.timestampMs);
          yield point;
        }
      }
    }
    if (timestampMs === 0) continue;
    if (resource.omittedKey !== undefined)
      options.warn(`target_info lacks the attribute ${resource.omittedKey}, because it is not UTF-8`);
    if (resource.info === undefined) continue;
    const key = `${timestampMs} ${resource.infoKey}`;
    if (infoKeys.has(key)) continue;
    infoKeys.add(key);
    const infoWith = (labels: ReadonlyMap<string, string>): TranslatedPoint => {
      const samples = [
        { name: targetInfo.name, labels: sortedLabels(labels), kind: Kind.gauge, value: 1, flags: 0 },
      ];
      return { resource, timestampMs, samples, metadata: targetInfo };
    };
    if (options.streamLabels !== undefined || resource.digest === "" || timestampMs < untilMs)
      yield infoWith(resource.info);
    else {
      const labels = new Map(resource.info);
      setOwnLabel(labels, "otel_resource", resource.digest);
      yield infoWith(labels);
      if (untilMs > 0 && timestampMs < untilMs + lookbackMs) yield endingOf(infoWith(resource.info));
    }
  }
}

interface SentMetric {
  readonly metric: Metric;
  readonly scope: Scope;
  readonly resource: Resource;
  readonly isSuperseded: boolean;
}

/** Translates each data point with the options for its timestamp. One that follows the change of labels closely also ends its former series. */
function* pointsOf(sent: SentMetric, options: TranslateOptions): Generator<TranslatedPoint, void, void> {
  const { former } = options;
  const { data } = sent.metric;
  const all: readonly DataPoint[] = data.value?.dataPoints ?? [];
  if (former === undefined || all.every((point) => timestampOf(point) >= former.untilMs + lookbackMs))
    return yield* new MetricTranslator(sent, options).points();
  const only = (dataPoints: readonly DataPoint[]): SentMetric => ({
    ...sent,
    // The cast is safe, because the points are some of the metric's own.
    metric: { ...sent.metric, data: { ...data, value: { ...data.value, dataPoints } } as Metric["data"] },
  });
  const { earlier = [], later = [] } = Object.groupBy(all, (point) =>
    timestampOf(point) < former.untilMs ? "earlier" : "later",
  );
  yield* new MetricTranslator(only(earlier), { ...options, ...former }).points();
  const current = new MetricTranslator(only(later), options);
  yield* current.points();
  const { stream } = current;
  const changesForm =
    data.case === "exponentialHistogram" && former.nativeHistograms !== options.nativeHistograms;
  const ended = later
    .filter((point) => !stream.isDelta && timestampOf(point) < former.untilMs + lookbackMs)
    .filter((point) => changesForm || (stream.hasDefaultLabels && stream.addsLabels(point)))
    .map((point) => ({ ...point, flags: noRecordedValue }));
  for (const point of new MetricTranslator(only(ended), { ...options, ...former, reject() {} }).points())
    yield endingOf(point);
}

function endingOf({ resource, timestampMs, samples, metadata }: TranslatedPoint): TranslatedPoint {
  return { resource, timestampMs, samples: samples.map(asStaleMarker), metadata, isEnding: true };
}

/** Translates the data points of one metric. */
class MetricTranslator {
  readonly stream: Stream;
  readonly #metric: Metric;
  readonly #isSuperseded: boolean;
  readonly #options: TranslateOptions;
  readonly #metadata: MetricMetadata;

  constructor({ metric, scope, resource, isSuperseded }: SentMetric, options: TranslateOptions) {
    this.stream = new Stream(metric, scope, resource, options);
    this.#metric = metric;
    this.#isSuperseded = isSuperseded;
    this.#options = options;
    const metadata = metadataOf(metric, options.keepsNames);
    // As in Prometheus, a delta keeps the name of a counter, but not its type.
    this.#metadata = this.stream.isDelta ? { ...metadata, type: "unknown" } : metadata;
  }

  *points(): Generator<TranslatedPoint, void, void> {
    const { data } = this.#metric;
    if (data.value === undefined) {
      this.#reject("no_data", 0, "the metric has no data of a known type");
      return;
    }
    const { length } = data.value.dataPoints;
    if (length === 0 || this.#rejectsAll(length)) return;
    switch (data.case) {
      case "gauge":
      case "sum":
        for (const point of this.#valid(data.value.dataPoints)) {
          if (point.value.case !== undefined || hasEnded(point)) yield this.#number(point);
          else this.#reject("no_value", 1, "a data point has neither asDouble nor asInt");
        }
        break;
      case "summary":
        for (const point of this.#valid(data.value.dataPoints)) yield this.#summary(point);
        break;
      case "histogram":
        for (const point of this.#valid(data.value.dataPoints)) {
          // A point that ends its series needs no counts.
          const counts = hasEnded(point) ? point.explicitBounds.map(() => 0n) : point.bucketCounts;
          yield this.#histogram(point, explicitBuckets(counts, point.explicitBounds));
        }
        break;
      case "exponentialHistogram":
        if (this.#options.nativeHistograms)
          for (const point of this.#valid(data.value.dataPoints)) yield this.#nativeHistogram(point);
        else yield* this.#exponentialHistograms(this.#valid(data.value.dataPoints));
        break;
      default:
        data satisfies never;
    }
  }

  /** Rejects all data points if the metric itself cannot be stored. */
  #rejectsAll(points: number): boolean {
    const { name, unit, data } = this.#metric;
    const { invalidKey, isDelta, hasDefaultLabels } = this.stream;
    // Histograms without a name would all be stored as `_bucket`.
    if (this.#metadata.name === "")
      this.#reject(
        "name_invalid",
        points,
        `expected a metric name with an ASCII letter or digit, got ${JSON.stringify(name)}`,
      );
    else if (isInvalidText(name + unit))
      this.#reject("name_invalid", points, "its name or unit is not UTF-8");
    else if (invalidKey !== undefined)
      this.#reject("label_value_invalid", points, `the attribute ${invalidKey} is not UTF-8`);
    else if (isDelta && this.#options.nativeDeltas !== true)
      this.#reject(
        "delta_temporality",
        points,
        "its temporality is delta; set the exporter's to cumulative, or set otlp.nativeDeltas",
      );
    else if (data.case === "gauge" && hasDefaultLabels && this.#isSuperseded)
      this.#reject(
        "series_shared",
        points,
        "a sender with the same resource writes this gauge too; give each sender its own service.instance.id",
      );
    else return false;
    return true;
  }

  /** Rejects the data points that have an attribute that is not UTF-8. @returns the others */
  #valid<Point extends DataPoint>(points: readonly Point[]): Point[] {
    return points.filter(({ attributes }) => {
      const key = invalidKeyOf(attributes);
      if (key !== undefined) this.#reject("label_value_invalid", 1, `the attribute ${key} is not UTF-8`);
      return key === undefined;
    });
  }

  #reject(reason: TranslationFailure, points: number, problem: string): void {
    const name = readableText(this.#metric.name);
    this.#options.reject(reason, points, `${name || "metric"}: ${problem}`, {
      hostId: this.stream.resource.hostId,
      name,
    });
  }

  #number(point: NumberDataPoint): TranslatedPoint {
    const { name, type } = this.#metadata;
    const labels = sortedLabels(this.stream.labelsOf(point));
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
    const series = { name: this.#metadata.name, labels: sortedLabels(this.stream.labelsOf(point)) };
    if (hasEnded(point))
      return this.#translated(point, [{ ...series, kind: Kind.unspecified, value: 0, flags: 0 }]);
    const translated = this.#translated(point, []);
    const histogram = nativeHistogramOf(point, this.stream.isDelta);
    const message = observationsProblem(histogram);
    const sent =
      message === undefined ? { histogram } : { fault: { reason: "histogram_invalid", message } as const };
    const samples = [{ timestampMs: translated.timestampMs, ...sent }];
    return { ...translated, native: { hostId: this.stream.resource.hostId, series, samples } };
  }

  *#exponentialHistograms(
    points: readonly ExponentialHistogramDataPoint[],
  ): Generator<TranslatedPoint, void, void> {
    const { name, unit } = this.#metric;
    const layout = new ExponentialLayout(
      this.#options.histogramRanges.find(({ metric }) => matchesGlob(metric, name)) ??
        defaultRange(prometheusName({ name, unit, kind: Kind.unspecified })),
    );
    for (const point of points) {
      const { buckets, isOutOfRange } = layout.convert(point);
      if (isOutOfRange && !hasEnded(point))
        this.#reject(
          "histogram_out_of_range",
          1,
          `observations outside ${layout.range} would make its quantiles wrong; set otlp.nativeHistograms, or its range in otlp.histogramRanges`,
        );
      else yield this.#histogram(point, buckets);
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
    const byName = this.stream.labelsOf(point);
    setOwnLabel(byName, name, "");
    const all = sortedLabels(byName);
    const index = all.findIndex((label) => label.name === name);
    return { labels: all.toSpliced(index, 1), labelsWith: (value) => all.with(index, { name, value }) };
  }

  #translated(point: DataPoint, samples: readonly Sample[]): TranslatedPoint {
    const stream = this.stream;
    const stored = stream.isDelta
      ? samples.map((sample) => ({ ...sample, kind: Kind.unspecified }))
      : samples;
    return {
      resource: this.stream.resource,
      timestampMs: timestampOf(point),
      samples: hasEnded(point) ? stored.map(asStaleMarker) : stored,
      metadata: this.#metadata,
      origin: { stream, sent: point },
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
    help: readableText(description),
    unit: spelledUnit,
  };
}

function typeOf(data: Metric["data"]): MetricType {
  if (data.case === "sum") return data.value.isMonotonic ? "counter" : "gauge";
  return data.case === "exponentialHistogram" ? "histogram" : (data.case ?? "unknown");
}

function timestampOf({ timeUnixNano }: DataPoint): number {
  return Number(timeUnixNano / 1_000_000n);
}

function asStaleMarker(sample: Sample): Sample {
  return { ...sample, value: Number.NaN, nan: staleMarker };
}

function hasEnded({ flags }: DataPoint): boolean {
  return (flags & noRecordedValue) !== 0;
}

function counter(name: string, labels: readonly Label[], value: number): Sample {
  return { name, labels, kind: Kind.counter, value, flags: 0 };
}
