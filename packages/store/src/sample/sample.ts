/** How a value behaves over time; the numbers are those of the wire (`mon.v1.Kind`). */
export const Kind = { unspecified: 0, gauge: 1, counter: 2 } as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

/** Bits of {@link Sample.flags}. Unknown bits are kept. */
export const SampleFlag = {
  /** The value lies outside the plausible range of its metric. */
  outlier: 1,
} as const;

/** A name and a value that qualify a series. */
export interface Label {
  readonly name: string;
  readonly value: string;
}

/**
 * The value of the label `instance` of a series that came without one from another program. PromQL shows it without; to a series that
 * lacks the label it gives the host's id.
 */
export const noInstance = "(none)";

/** What is measured: with a host's id, the identity of a series. */
export interface Series {
  readonly name: string;
  /** Sorted by name, names unique. */
  readonly labels: readonly Label[];
  readonly kind: Kind;
}

/** One measurement of a series. */
export interface Sample extends Series {
  readonly value: number;
  /** The bits of a value that is NaN, when they matter: JavaScript does not keep them in a number. Default NaN's own. */
  readonly nan?: ValueBits;
  /** See {@link SampleFlag}; an unsigned 32-bit integer. */
  readonly flags: number;
}

/**
 * The key of a series within its host: Prometheus's selector with labels in order, for example
 * `disk_bytes_total{device="sda",direction="read"}`. Equal for equal (name, labels), different otherwise; the kind
 * does not count. Names that could be taken for more than a name are quoted, as values are.
 */
export function seriesKey(series: Pick<Series, "name" | "labels">): string {
  if (series.labels.length === 0) return named(series.name);
  let key = `${named(series.name)}{`;
  for (const [index, label] of series.labels.entries()) {
    if (index > 0) key += ",";
    key += `${named(label.name)}=${quoted(label.value)}`;
  }
  return `${key}}`;
}

function named(text: string): string {
  return /["={]/.test(text) ? JSON.stringify(text) : text;
}

/** What JSON writes as it is: ASCII but for quotes, backslashes and control characters. */
const plain = /^[ !#-[\]-~]*$/;

function quoted(text: string): string {
  return plain.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** The bits of a double, in two unsigned 32-bit halves. */
export interface ValueBits {
  readonly high: number;
  readonly low: number;
}
