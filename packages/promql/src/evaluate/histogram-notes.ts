import type { Histogram } from "../histogram/histogram.ts";
import type { HistogramSum } from "../histogram/sum.ts";
import type { Labels } from "../labels.ts";
import type { Span } from "../syntax/expression.ts";
import type { Annotations } from "./annotations.ts";

type Operation = "addition" | "subtraction" | "aggregation";

/** Adds annotations about the native histograms of one expression, in Prometheus's words. */
export class HistogramNotes {
  readonly #annotations: Annotations;
  readonly #about: Span;
  readonly #name: string;

  /** @param labels - those of the series whose metric name the annotations mention */
  constructor(annotations: Annotations, about: Span, labels?: Labels) {
    this.#annotations = annotations;
    this.#about = about;
    this.#name = JSON.stringify(labels?.get("__name__") ?? "");
  }

  /** Returns the notes for one series of the expression. */
  of(labels: Labels): HistogramNotes {
    return new HistogramNotes(this.#annotations, this.#about, labels);
  }

  mixedInRange(): undefined {
    this.#warn(`encountered a mix of histograms and floats for metric name ${this.#name}`);
  }

  mixedInAggregation(): undefined {
    this.#warn("encountered a mix of histograms and floats for aggregation");
  }

  mixedSchemas(): undefined {
    this.#warn(
      `vector contains a mix of histograms with exponential and custom buckets schemas for metric name ${this.#name}`,
    );
  }

  mixedWithClassic(): void {
    this.#warn(`vector contains a mix of classic and native histograms${this.#forMetric}`);
  }

  wrongKind(expected: "counter" | "gauge"): void {
    this.#warn(`this native histogram metric is not a ${expected}: ${this.#name}`);
  }

  conflictingResets(operation: Operation): undefined {
    this.#warn(`conflicting counter resets during histogram ${operation}`);
  }

  incompatibleLayouts(operator: string): undefined {
    this.#warn(`incompatible bucket layout encountered for binary operator ${operator}`);
  }

  incompatibleTypes(left: Histogram | number, operator: string, right: Histogram | number): undefined {
    const [a, b] = [left, right].map((value) => (typeof value === "number" ? "float" : "histogram"));
    this.#inform(
      `incompatible sample types encountered for binary operator "${operator}": ${a} ${operator} ${b}`,
    );
  }

  droppedBounds(operation: Operation): void {
    this.#inform(`mismatched custom buckets were reconciled during ${operation}`);
  }

  ignoredInRange(): void {
    this.#inform(
      `ignored histograms in a range containing both floats and histograms for metric name ${this.#name}`,
    );
  }

  ignoredInAggregation(operator: string): void {
    this.#inform(`ignored histogram in ${operator} aggregation`);
  }

  nanInQuantile(result: number): void {
    const effect = Number.isNaN(result) ? "NaN" : "skewed higher";
    this.#inform(`input to histogram_quantile has NaN observations, result is ${effect}${this.#forMetric}`);
  }

  nanInFraction(): void {
    this.#inform(
      `input to histogram_fraction has NaN observations, which are excluded from all fractions${this.#forMetric}`,
    );
  }

  /** Returns the result of a sum, if it has one, and adds its annotations. */
  resultOf(sum: HistogramSum): Histogram | undefined {
    if (sum.isIncompatible) return this.mixedSchemas();
    if (sum.dropsBounds) this.droppedBounds("aggregation");
    if (sum.hasHintConflict) this.conflictingResets("aggregation");
    return sum.result();
  }

  get #forMetric(): string {
    return this.#name === '""' ? "" : ` for metric name ${this.#name}`;
  }

  #warn(message: string): void {
    this.#annotations.warn(message, this.#about);
  }

  #inform(message: string): void {
    this.#annotations.inform(message, this.#about);
  }
}
