import type { KeyValue, Metric, ScopeMetrics } from "@mon/proto/otlp";
import { AggregationTemporality } from "@mon/proto/otlp";
import { hashOfText } from "./hashes.ts";
import { invalidKeyOf, labelsOf, setOwnLabel, textOf } from "./labels.ts";
import type { Resource } from "./resource.ts";

/** What distinguishes streams in OpenTelemetry's data model, and becomes a label only on request. */
export type StreamLabel = "scope" | "unit" | "type" | "start_time";

/** The parts of a stream's identity, in the order of {@link Stream.hashes}. The attributes of its data points complete it. */
export const streamParts = ["name", "type", "unit", "resource", "scope"] as const;

/** An instrumentation scope, which is usually a library. */
export class Scope {
  readonly hash: number;
  /** The name, version, schema URL and attributes, with the keys that Prometheus gives them. */
  readonly attributes: readonly KeyValue[];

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
  readonly #labels: Map<string, string>;
  readonly #hasStartLabel: boolean;

  constructor(
    { name, unit, data }: Metric,
    scope: Scope,
    resource: Resource,
    {
      streamLabels = [],
      keepsNames,
    }: { readonly streamLabels?: readonly StreamLabel[]; readonly keepsNames: boolean },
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
    const promoted = streamLabels.includes("scope") ? scope.attributes : [];
    this.invalidKey = resource.invalidKey ?? invalidKeyOf(promoted);
    this.#labels = labelsOf(promoted, keepsNames);
    if (streamLabels.includes("unit") && unit !== "") this.#labels.set("otel_unit", unit);
    if (streamLabels.includes("type")) this.#labels.set("otel_type", type);
    this.#hasStartLabel = streamLabels.includes("start_time") && this.isCumulative && !resource.hasInstanceId;
  }

  /** The labels of a data point. */
  labelsOf(point: {
    readonly attributes: readonly KeyValue[];
    readonly startTimeUnixNano: bigint;
  }): Map<string, string> {
    const labels = this.resource.labelsOf(point.attributes);
    for (const [name, value] of this.#labels)
      if (labels.get(name) !== value) setOwnLabel(labels, name, value);
    if (this.#hasStartLabel && point.startTimeUnixNano !== 0n)
      setOwnLabel(labels, "otel_start_time", String(point.startTimeUnixNano));
    return labels;
  }
}

function typeNameOf(data: Metric["data"]): string {
  if (data.case === "sum") return data.value.isMonotonic ? "counter" : "sum";
  return data.case === "exponentialHistogram" ? "exponential_histogram" : (data.case ?? "");
}
