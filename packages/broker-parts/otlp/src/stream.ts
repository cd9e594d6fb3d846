import type { KeyValue, Metric, NumberDataPoint, ScopeMetrics } from "@mon/proto/internal";
import { AggregationTemporality } from "@mon/proto/internal";
import { hashOfText } from "./hashes.ts";
import { invalidKeyOf, labelsOf, setOwnLabel, textOf } from "./labels.ts";
import type { Resource } from "./resource.ts";

/** What distinguishes streams in OpenTelemetry's data model, and can be chosen to become a label. */
export type StreamLabel = "scope" | "unit" | "type" | "start_time";

/** What all kinds of data points have. */
export type SentPoint = Pick<NumberDataPoint, "attributes" | "startTimeUnixNano" | "timeUnixNano">;

/** The parts of a stream's identity, in the order of {@link Stream.hashes}. The attributes of its data points complete it. */
export const streamParts = ["name", "type", "unit", "resource", "scope"] as const;

/** An instrumentation scope, which is usually a library. */
export class Scope {
  readonly hash: number;
  /** The name, version, schema URL and attributes, with the keys that Prometheus gives them. */
  readonly attributes: readonly KeyValue[];
  /** Those that stay the same when the library is upgraded. */
  readonly lasting: readonly KeyValue[];

  constructor({ scope, schemaUrl = "" }: ScopeMetrics) {
    const own = { name: scope?.name ?? "", version: scope?.version ?? "", schema_url: schemaUrl };
    const attribute = (key: string, value: KeyValue["value"]): KeyValue => ({
      $typeName: "opentelemetry.proto.common.v1.KeyValue",
      key: `otel_scope_${key}`,
      ...(value !== undefined && { value }),
    });
    this.attributes = [
      ...Object.entries(own).map(([key, value]) =>
        attribute(key, {
          $typeName: "opentelemetry.proto.common.v1.AnyValue",
          value: { case: "stringValue", value },
        }),
      ),
      ...(scope?.attributes ?? []).map(({ key, value }) => attribute(key, value)),
    ].filter(({ value }) => textOf(value) !== "");
    this.lasting = this.attributes.filter(({ key }) => !/^otel_scope_(version|schema_url)$/.test(key));
    this.hash = this.attributes.reduce(
      (sum, { key, value }) => (sum + hashOfText(textOf(value), hashOfText(key))) | 0,
      0,
    );
  }
}

/** What the data points of one metric of one scope and resource have in common. */
export class Stream {
  readonly resource: Resource;
  /** The name as it was sent. */
  readonly name: string;
  readonly isDelta: boolean;
  /** Whether a value covers the time since its start time. */
  readonly isCumulative: boolean;
  /** A hash of each of the {@link streamParts}. */
  readonly hashes: readonly number[];
  /** The key of an attribute that is not UTF-8, and would become a label of every data point. */
  readonly invalidKey: string | undefined;
  /** Whether the stream has the default labels, and not those of an explicit list. */
  readonly hasDefaultLabels: boolean;
  readonly #labels: Map<string, string>;
  readonly #hasStartLabel: boolean;

  constructor(
    { name, unit, data }: Metric,
    scope: Scope,
    resource: Resource,
    {
      streamLabels,
      keepsNames,
    }: { readonly streamLabels?: readonly StreamLabel[] | undefined; readonly keepsNames: boolean },
  ) {
    this.resource = resource;
    this.name = name;
    this.isDelta =
      data.value !== undefined &&
      "aggregationTemporality" in data.value &&
      data.value.aggregationTemporality === AggregationTemporality.DELTA;
    this.isCumulative = !this.isDelta && data.case !== "gauge";
    const type = `${this.isDelta ? "delta_" : ""}${typeNameOf(data)}`;
    this.hashes = [hashOfText(name), hashOfText(type), hashOfText(unit), resource.hash, scope.hash];
    this.hasDefaultLabels = streamLabels === undefined;
    const promoted =
      streamLabels === undefined ? scope.lasting : streamLabels.includes("scope") ? scope.attributes : [];
    this.invalidKey = resource.invalidKey ?? invalidKeyOf(promoted);
    this.#labels = labelsOf(promoted, keepsNames);
    if (this.hasDefaultLabels && resource.digest !== "") this.#labels.set("otel_resource", resource.digest);
    if (streamLabels?.includes("unit") && unit !== "") this.#labels.set("otel_unit", unit);
    if (streamLabels?.includes("type")) this.#labels.set("otel_type", type);
    this.#hasStartLabel =
      this.isCumulative &&
      (streamLabels === undefined
        ? resource.isAnonymous
        : streamLabels.includes("start_time") && !resource.hasInstanceId);
  }

  /** Whether another stream has the same name, type and unit. */
  isSameMetric({ hashes }: Stream): boolean {
    return hashes.slice(0, streamParts.indexOf("resource")).every((hash, i) => hash === this.hashes[i]);
  }

  /** Whether a data point has labels that it would lack with an empty list of stream labels. */
  addsLabels(point: SentPoint): boolean {
    return this.#labels.size > 0 || this.#showsStart(point);
  }

  /** The labels of a data point. */
  labelsOf(point: SentPoint): Map<string, string> {
    const labels = this.resource.labelsOf(point.attributes);
    for (const [name, value] of this.#labels)
      if (labels.get(name) !== value) setOwnLabel(labels, name, value);
    if (this.#showsStart(point)) setOwnLabel(labels, "otel_start_time", String(point.startTimeUnixNano));
    return labels;
  }

  #showsStart({ startTimeUnixNano: startNs, timeUnixNano: timeNs }: SentPoint): boolean {
    if (!this.#hasStartLabel || startNs === 0n) return false;
    // An SDK's first point can have its own time as the start. Scripts often send that in every point, which would start a series each.
    return !this.hasDefaultLabels || startNs < timeNs || this.resource.isSdk;
  }
}

function typeNameOf(data: Metric["data"]): string {
  if (data.case === "sum") return data.value.isMonotonic ? "counter" : "sum";
  return data.case === "exponentialHistogram" ? "exponential_histogram" : (data.case ?? "");
}
