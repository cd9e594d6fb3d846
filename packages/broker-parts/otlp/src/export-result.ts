import { create } from "@bufbuild/protobuf";
import type { HistogramRejection, MetricMetadata, Rejection } from "@mon/intake";
import { type ExportMetricsServiceResponse, ExportMetricsServiceResponseSchema } from "@mon/proto/internal";
import type { HostReport } from "./parts.ts";
import type { TranslatedPoint } from "./translated-point.ts";

/** Maximum number of rejection messages in a response. The same limit applies separately to warnings. */
const messagesMax = 5;

/** Collects the rejections and warnings of one export request. */
export class ExportResult {
  /** The metrics of which a point was stored. */
  readonly storedMetrics: Set<MetricMetadata> = new Set();
  #rejectedCount = 0;
  /** A point counts once, however many of its samples are rejected. */
  readonly #rejected = new WeakSet<TranslatedPoint>();
  readonly #errors = new Set<string>();
  readonly #warnings = new Set<string>();

  /** Records data points that are not stored. */
  reject(points: number, message: string): void {
    this.#rejectedCount += points;
    if (this.#errors.size < messagesMax) this.#errors.add(message);
  }

  /** Records a problem with data that is stored. */
  warn(message: string): void {
    if (this.#warnings.size < messagesMax) this.#warnings.add(message);
  }

  /** Records the outcome of reports that were submitted to the intake. */
  add(reports: readonly HostReport[], rejections: readonly Rejection[]): void {
    for (const { reportIndex, sampleIndex, name, message } of rejections) {
      const { points } = reports[reportIndex]!;
      let count = 0;
      for (const point of sampleIndex === undefined ? points : [points[sampleIndex]!]) {
        if (point.origin !== undefined && !this.#rejected.has(point)) count++;
        this.#rejected.add(point);
      }
      this.reject(count, `${name || "report"}: ${message}`);
    }
    for (const { points } of reports) this.#addStored(points);
  }

  /** Records the outcome of points that were submitted as native histograms. */
  addNative(points: readonly TranslatedPoint[], rejections: readonly HistogramRejection[]): void {
    for (const { seriesIndex, name, message } of rejections) {
      this.#rejected.add(points[seriesIndex]!);
      this.reject(1, `${name}: ${message}`);
    }
    this.#addStored(points);
  }

  #addStored(points: readonly TranslatedPoint[]): void {
    for (const point of points) if (!this.#rejected.has(point)) this.storedMetrics.add(point.metadata);
  }

  /** The response to the sender. A message with no rejected points is a warning in OTLP. */
  response(): ExportMetricsServiceResponse {
    const errorMessage = [...this.#errors, ...this.#warnings].join("; ");
    const partialSuccess = { rejectedDataPoints: BigInt(this.#rejectedCount), errorMessage };
    return create(ExportMetricsServiceResponseSchema, errorMessage === "" ? {} : { partialSuccess });
  }
}
