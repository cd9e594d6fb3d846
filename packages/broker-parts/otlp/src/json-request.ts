import { fromJson, type JsonObject, type JsonValue } from "@bufbuild/protobuf";
import {
  type ExportMetricsServiceRequest,
  ExportMetricsServiceRequestSchema,
  JsonReader,
} from "@mon/proto/internal";
import { markedJson } from "./invalid-text.ts";
import { numbersPerElement } from "./request-limits.ts";

/** A 64-bit field whose value is a JSON number that a double may not hold. Quotes inside strings are escaped and do not match. */
const longInteger = /("(?:intValue|int_value|timeUnixNano|time_unix_nano)"\s*:\s*)(-?\d{16,20})(?=\s*[,}])/g;

/**
 * Decodes an export in OTLP's JSON encoding.
 *
 * @throws {MessageError} for invalid JSON or too many elements
 * @throws {Error} for JSON that is not an export
 * @see https://opentelemetry.io/docs/specs/otlp/#json-protobuf-encoding
 */
export function requestFromJson(body: Uint8Array, elementsMax: number): ExportMetricsServiceRequest {
  const reader = new JsonReader(markedJson(body), elementsMax, numbersPerElement);
  reader.skip();
  reader.end();
  const json: JsonValue = JSON.parse(reader.text.replace(longInteger, '$1"$2"'));
  restoreNaN(json);
  // OTLP requires receivers to ignore unknown fields. Exemplars are unknown to this schema.
  return fromJson(ExportMetricsServiceRequestSchema, json, { ignoreUnknownFields: true });
}

/** `JSON.stringify` writes NaN as null. The values of a summary are not optional fields, so null would be decoded as 0. */
function restoreNaN(request: JsonValue): void {
  const path = ["resourceMetrics", "scopeMetrics", "metrics", "summary", "dataPoints"];
  for (const point of path.reduce(childrenOf, objectsIn(request))) {
    if (point.sum === null) point.sum = "NaN";
    for (const quantile of objectsIn(point.quantileValues))
      if (quantile.value === null) quantile.value = "NaN";
  }
}

function childrenOf(parents: readonly JsonObject[], field: string): JsonObject[] {
  return parents.flatMap((parent) => objectsIn(parent[field]));
}

/** The value itself if it is an object, or the objects of a list. */
function objectsIn(value: JsonValue | undefined): JsonObject[] {
  return (Array.isArray(value) ? value : [value]).filter(
    (item): item is JsonObject => typeof item === "object" && item !== null && !Array.isArray(item),
  );
}
