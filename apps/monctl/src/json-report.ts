import { create, fromJson, type JsonObject, type JsonValue } from "@bufbuild/protobuf";
import { TimestampSchema } from "@bufbuild/protobuf/wkt";
import { type Report, ReportSchema, type Sample, SampleSchema } from "@mon/proto";
import { instantFromRfc3339 } from "@mon/proto/internal";

/** A parsed report or a parse error, with its position in the input. */
export type ReadReport = { place: string; report: Report } | { place: string; message: string };

/**
 * Parses a report in protobuf's JSON form. An invalid sample is reported with its position, and the other samples are kept. A
 * sample without a value is invalid, although protobuf would default it to 0.
 */
export function* reportFromJson(value: JsonValue, place: string): Generator<ReadReport> {
  let report: Report;
  try {
    report = withoutSamples(value);
  } catch (error) {
    yield { place, message: errorMessage(error) };
    return;
  }
  // `withoutSamples` has checked that the value is an object, and that `samples` is a list if present.
  const samples = (value as { samples?: JsonValue[] | null }).samples ?? [];
  for (const [index, sample] of samples.entries()) {
    try {
      report.samples.push(sampleFrom(sample));
    } catch (error) {
      yield { place: `${place}, samples[${index}]`, message: errorMessage(error) };
    }
  }
  if (report.samples.length > 0 || samples.length === 0) yield { place, report };
}

function withoutSamples(value: JsonValue): Report {
  if (!isObject(value)) throw new TypeError(`expected a report, got ${JSON.stringify(value).slice(0, 64)}`);
  const { samples = null, time = null, ...rest } = value;
  if (samples !== null && !Array.isArray(samples)) throw new TypeError("samples: expected a list");
  const report = fromJson(ReportSchema, rest);
  if (time === null) return report;
  if (typeof time !== "string") throw new TypeError(`time: expected text, got ${JSON.stringify(time)}`);
  report.time = create(TimestampSchema, instantFromRfc3339(time));
  return report;
}

function sampleFrom(value: JsonValue): Sample {
  if (isObject(value) && (value.value ?? null) === null) {
    // `JSON.stringify` writes NaN as null.
    throw new TypeError(`value: expected a number, got ${value.value === null ? "null" : "none"}`);
  }
  return fromJson(SampleSchema, value);
}

function isObject(value: JsonValue): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
