import { create, type MessageInitShape } from "@bufbuild/protobuf";
import {
  type ExportMetricsServiceRequest,
  ExportMetricsServiceRequestSchema,
  type KeyValueSchema,
  type MetricSchema,
} from "@mon/proto/internal";
import { type TranslateOptions, translate } from "../../src/translate.ts";
import type { TranslatedPoint } from "../../src/translated-point.ts";

export type MetricInit = MessageInitShape<typeof MetricSchema>;
export type Attributes = Readonly<Record<string, string | bigint>>;

export const nowMs = 1_800_000_000_123;
export const timeUnixNano = 1_800_000_000_123_456_789n;

export function attributes(values: Attributes): MessageInitShape<typeof KeyValueSchema>[] {
  return Object.entries(values).map(([key, value]) => ({
    key,
    value: {
      value: typeof value === "string" ? { case: "stringValue", value } : { case: "intValue", value },
    },
  }));
}

/** A gauge with a point of value 1 for each set of attributes. */
export function gauge(name: string, ...points: Attributes[]): MetricInit {
  const dataPoints = points.map((point) => ({
    timeUnixNano,
    attributes: attributes(point),
    value: { case: "asInt" as const, value: 1n },
  }));
  return { name, data: { case: "gauge", value: { dataPoints } } };
}

export function requestOf(
  ...resources: (readonly [Attributes, MetricInit[]])[]
): ExportMetricsServiceRequest {
  return create(ExportMetricsServiceRequestSchema, {
    resourceMetrics: resources.map(([resource, metrics]) => ({
      resource: { attributes: attributes(resource) },
      scopeMetrics: [{ metrics }],
    })),
  });
}

/** The result of translating a request. */
interface Translated {
  readonly points: TranslatedPoint[];
  /** Sample values by series selector. */
  readonly samples: Record<string, number>;
  readonly rejections: [reason: string, points: number, message: string][];
  readonly warnings: string[];
}

export function translated(
  request: ExportMetricsServiceRequest,
  options: Partial<TranslateOptions> = {},
): Translated {
  const rejections: Translated["rejections"] = [];
  const warnings: string[] = [];
  const points = Array.from(
    translate(request, {
      fallbackHost: "sender",
      promoteResourceAttributes: [],
      histogramRanges: [],
      nativeHistograms: false,
      streamLabels: [],
      keepsNames: false,
      reject: (reason, points, message) => rejections.push([reason, points, message]),
      warn: (message) => warnings.push(message),
      ...options,
    }),
  );
  const samples = points.flatMap((point) =>
    point.samples.map(({ name, labels, value }) => [
      `${name}{${labels.map((label) => `${label.name}="${label.value}"`).join()}}`,
      value,
    ]),
  );
  return { points, samples: Object.fromEntries(samples), rejections, warnings };
}
