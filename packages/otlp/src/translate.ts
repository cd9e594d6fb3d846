import { type HostNames, prometheusName } from "@mon/intake";
import {
  AggregationTemporality,
  type ExportMetricsServiceRequest,
  type KeyValue,
  type Metric,
  type ResourceMetrics,
  type SummaryDataPoint,
} from "@mon/proto/otlp";
import { Kind, type Label, noInstance, type Sample, type ValueBits } from "@mon/store";
import { type Bucket, boundText, explicitBuckets, exponentialBuckets } from "./buckets.ts";
import { labelsOf, sortedLabels, textOf } from "./labels.ts";

/** What was measured on one host at one instant. */
export interface HostReport {
  readonly hostId: string;
  readonly timestampMs: number;
  readonly samples: Sample[];
}

/** A request as reports, and what of it cannot be one. */
export interface Translation {
  readonly reports: readonly HostReport[];
  /** The ids of the hosts whose resources are processes or pods. */
  readonly instances: Set<string>;
  /** Data points in them. */
  points: number;
  /** Data points that are not stored. */
  rejected: number;
  /** The same, by reason. */
  readonly rejections: Map<"no_data" | "delta_temporality", number>;
  /** Why, each reason once. */
  readonly reasons: Set<string>;
}

/** Says that a series has ended, as Prometheus does. */
const staleMarker: ValueBits = { high: 0x7ff0_0000, low: 2 };
/** Bit of a data point's flags: it has no value. */
const noValue = 1;

/** Attributes of a resource that become `job` and `instance`. */
const identity: ReadonlySet<string> = new Set(["service.name", "service.namespace", "service.instance.id"]);

type Series = Omit<Sample, "value" | "nan" | "flags">;

interface Point {
  readonly attributes: readonly KeyValue[];
  readonly timeUnixNano: bigint;
  readonly flags: number;
}

/**
 * Makes reports of what was exported, by OpenTelemetry's rules for Prometheus: names with units and `_total`, resources as `job`,
 * `instance` and `target_info`, histograms as buckets.
 *
 * @param fallbackHost - for resources that do not say where they are
 * @see https://opentelemetry.io/docs/specs/otel/compatibility/prometheus_and_openmetrics/
 */
export function translate(
  { resourceMetrics }: ExportMetricsServiceRequest,
  fallbackHost: string,
  hosts: HostNames,
): Translation {
  const reports = new Map<string, HostReport>();
  const translation: Translation = {
    reports: [],
    instances: new Set(),
    points: 0,
    rejected: 0,
    rejections: new Map(),
    reasons: new Set(),
  };
  for (const resource of resourceMetrics) {
    const translator = new ResourceTranslator(resource, fallbackHost, hosts, reports, translation);
    for (const { metrics } of resource.scopeMetrics) for (const metric of metrics) translator.metric(metric);
    translator.end();
  }
  return { ...translation, reports: [...reports.values()] };
}

/** Translates the metrics of one resource. */
class ResourceTranslator {
  readonly #reports: Map<string, HostReport>;
  readonly #translation: Translation;
  readonly #hostId: string;
  /** `job` and `instance`. */
  readonly #own = new Map<string, string>();
  /** All that is known of the resource besides. */
  readonly #info: ReadonlyMap<string, string>;
  #lastMs = 0;

  constructor(
    { resource }: ResourceMetrics,
    fallbackHost: string,
    hosts: HostNames,
    reports: Map<string, HostReport>,
    translation: Translation,
  ) {
    this.#reports = reports;
    this.#translation = translation;
    const attributes = resource?.attributes ?? [];
    const textOfKey = (key: string): string =>
      textOf(attributes.find((attribute) => attribute.key === key)?.value);
    const job = [textOfKey("service.namespace"), textOfKey("service.name")]
      .filter((part) => part !== "")
      .join("/");
    const instance = textOfKey("service.instance.id");
    if (job !== "") this.#own.set("job", job);
    const host = textOfKey("host.name") || textOfKey("host.id");
    // One service on many hosts would else be one series.
    this.#own.set("instance", instance || host || noInstance);
    this.#info = labelsOf(attributes.filter(({ key }) => !identity.has(key)));
    const named = [host, instance, job];
    this.#hostId = named.map((name) => hosts.idOf(name)).find((id) => id !== "") ?? fallbackHost;
    if (instance || textOfKey("k8s.pod.name") || textOfKey("k8s.pod.uid"))
      translation.instances.add(this.#hostId);
  }

  metric({ name, unit, data }: Metric): void {
    const isDelta =
      data.value !== undefined &&
      "aggregationTemporality" in data.value &&
      data.value.aggregationTemporality === AggregationTemporality.DELTA;
    if (data.value === undefined) this.#reject("no_data", 1, `${name}: it has no data that is known`);
    else if (isDelta)
      this.#reject(
        "delta_temporality",
        data.value.dataPoints.length,
        `${name}: its temporality is delta; set the exporter's to cumulative`,
      );
    else if (data.case === "gauge")
      this.#numbers(data.value.dataPoints, prometheusName({ name, unit, kind: Kind.gauge }), Kind.gauge);
    else if (data.case === "sum") {
      const [kind, named] = data.value.isMonotonic
        ? [Kind.counter, Kind.counter]
        : [Kind.gauge, Kind.unspecified];
      this.#numbers(data.value.dataPoints, prometheusName({ name, unit, kind: named }), kind);
    } else {
      const base = prometheusName({ name, unit, kind: Kind.unspecified });
      if (data.case === "summary") for (const point of data.value.dataPoints) this.#summary(base, point);
      else if (data.case === "histogram")
        for (const point of data.value.dataPoints)
          this.#histogram(base, point, explicitBuckets(point.bucketCounts, point.explicitBounds));
      else for (const point of data.value.dataPoints) this.#histogram(base, point, exponentialBuckets(point));
    }
  }

  /** Adds what is known of the resource itself, where a join can find it. */
  end(): void {
    if (this.#lastMs === 0 || this.#info.size === 0) return;
    const labels = new Map([...this.#info, ...this.#own]);
    this.#reportAt(this.#lastMs).samples.push({
      ...{ name: "target_info", labels: sortedLabels(labels), kind: Kind.gauge, value: 1, flags: 0 },
    });
  }

  #numbers(
    points: readonly (Point & {
      readonly value: { case?: string | undefined; value?: number | bigint | undefined };
    })[],
    name: string,
    kind: Kind,
  ): void {
    for (const point of points) {
      this.#add(point, seriesOf(name, this.#labelsOf(point), kind), Number(point.value.value ?? 0));
      this.#translation.points++;
    }
  }

  #summary(base: string, point: SummaryDataPoint): void {
    const labels = this.#labelsOf(point);
    for (const { quantile, value } of point.quantileValues)
      this.#add(point, seriesOf(base, labels, Kind.gauge, ["quantile", String(quantile)]), value);
    this.#add(point, seriesOf(`${base}_sum`, labels, Kind.counter), point.sum);
    this.#add(point, seriesOf(`${base}_count`, labels, Kind.counter), Number(point.count));
    this.#translation.points++;
  }

  #histogram(
    base: string,
    point: Point & { readonly count: bigint; readonly sum?: number | undefined },
    buckets: readonly Bucket[],
  ): void {
    const labels = this.#labelsOf(point);
    for (const { le, count } of buckets)
      this.#add(point, seriesOf(`${base}_bucket`, labels, Kind.counter, ["le", boundText(le)]), count);
    const count = Number(point.count);
    this.#add(point, seriesOf(`${base}_bucket`, labels, Kind.counter, ["le", "+Inf"]), count);
    this.#add(point, seriesOf(`${base}_count`, labels, Kind.counter), count);
    if (point.sum !== undefined) this.#add(point, seriesOf(`${base}_sum`, labels, Kind.counter), point.sum);
    this.#translation.points++;
  }

  #labelsOf({ attributes }: Point): ReadonlyMap<string, string> {
    return new Map([...labelsOf(attributes), ...this.#own]);
  }

  #add({ timeUnixNano, flags }: Point, series: Series, value: number): void {
    const timestampMs = Number(timeUnixNano / 1_000_000n);
    this.#lastMs = Math.max(this.#lastMs, timestampMs);
    const ended = (flags & noValue) !== 0;
    this.#reportAt(timestampMs).samples.push({
      ...series,
      ...(ended ? { value: Number.NaN, nan: staleMarker } : { value }),
      flags: 0,
    });
  }

  #reportAt(timestampMs: number): HostReport {
    const key = `${timestampMs} ${this.#hostId}`;
    let report = this.#reports.get(key);
    if (report === undefined) {
      report = { hostId: this.#hostId, timestampMs, samples: [] };
      this.#reports.set(key, report);
    }
    return report;
  }

  #reject(reason: "no_data" | "delta_temporality", points: number, message: string): void {
    const { rejections, reasons } = this.#translation;
    this.#translation.rejected += points;
    rejections.set(reason, (rejections.get(reason) ?? 0) + points);
    reasons.add(message);
  }
}

function seriesOf(
  name: string,
  labels: ReadonlyMap<string, string>,
  kind: Kind,
  more?: readonly [name: string, value: string],
): Series {
  const all: Label[] = sortedLabels(more === undefined ? labels : new Map([...labels, more]));
  return { name, labels: all, kind };
}
