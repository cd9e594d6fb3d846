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
 * The value of `instance` for a series that another program sent without this label. PromQL hides this value. A series that has
 * no stored `instance` at all is shown with its host's id instead.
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
  /** The exact bits of a NaN value, which JavaScript does not preserve in a number. By default they are those of `NaN`. */
  readonly nan?: ValueBits;
  /** An unsigned 32-bit integer. Bit 0 marks a value outside the plausible range of its metric, and other bits are kept. */
  readonly flags: number;
}

/**
 * Returns the key of a series within its host, in Prometheus's selector syntax with sorted labels, for example
 * `disk_bytes_total{device="sda",direction="read"}`. Two keys are equal exactly if names and labels are; the kind is ignored.
 * Names that contain syntax characters are quoted like values.
 */
export function seriesKey(series: Pick<Series, "name" | "labels">): string {
  if (series.labels.length === 0) return named(series.name);
  const parts = [named(series.name)];
  for (const { name, value } of series.labels)
    parts.push(parts.length === 1 ? "{" : ",", named(name), "=", quoted(value));
  parts.push("}");
  // Concatenation would return a tree of its parts, which takes several times the memory for as long as a map keeps the key.
  return parts.join("");
}

/** Whether a {@link seriesKey} has a name in quotes. */
export function isQuotedName(name: string): boolean {
  return /["={]/.test(name);
}

function named(text: string): string {
  return isQuotedName(text) ? JSON.stringify(text) : text;
}

/** Matches strings that JSON does not escape: ASCII without quotes, backslashes and control characters. */
const plain = /^[ !#-[\]-~]*$/;

function quoted(text: string): string {
  return plain.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** The bits of a double, in two unsigned 32-bit halves. */
export interface ValueBits {
  readonly high: number;
  readonly low: number;
}
