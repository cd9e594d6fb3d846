import type { HistogramSample } from "@mon/promql/histograms";

/** A label's name and value. */
export type LabelPair = readonly [name: string, value: string];

/** The type, help text and unit of a metric family. */
export interface FamilyMetadata {
  readonly name: string;
  readonly type: string;
  readonly help: string;
  readonly unit: string;
}

/** What mon's exports record about a series in addition to its labels. */
export interface SeriesOrigin {
  /** The host id. By default it is derived from the labels. */
  readonly hostId?: string | undefined;
  /** Whether it is stored without the label `instance`, which queries then derive from the host, as for mon's own agents. */
  readonly instanceIsHost?: boolean | undefined;
  readonly kind?: "gauge" | "counter" | undefined;
  readonly metadata?: FamilyMetadata | undefined;
}

/**
 * Samples of one series, in any order, as read from an import format. The columns have the same length. Copy values as bytes,
 * because a stale marker may lose its bits when it is read as a number.
 */
export interface SeriesSamples extends SeriesOrigin {
  /** In any order, with the metric's name as `__name__`. */
  readonly labels: readonly LabelPair[];
  /** Milliseconds since the Unix epoch. */
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  /** Native histograms, in addition to the floats. */
  readonly histograms?: readonly HistogramSample[] | undefined;
}

/** Counts the floats and the histograms of a series. */
export function sampleCountOf({ values, histograms }: SeriesSamples): number {
  return values.length + (histograms?.length ?? 0);
}

/** The input of an import is malformed. The message says where, and what was expected. */
export class MalformedInput extends Error {
  override readonly name = "MalformedInput";

  /** Whether text in another encoding is the likely cause. UTF-16 shows as NULs in the quoted input. */
  get suggestsEncoding(): boolean {
    return /\b(not|in) UTF-8|\\u0000/.test(this.message) || this.message.includes("\0");
  }
}

/** The name of a series' metric; empty if it has none. */
export function metricNameOf(labels: readonly LabelPair[]): string {
  return labels.find(([name]) => name === "__name__")?.[1] ?? "";
}

export function isHostId(text: string): boolean {
  return /^[A-Za-z0-9][\w.-]{0,127}$/.test(text);
}

/** The bits of the NaN with which Prometheus marks the end of a series. */
export const staleMarkerBits: bigint = 0x7ff0_0000_0000_0002n;

/** The bits of the values, as a view. */
export function bitsOf({ buffer, byteOffset, length }: Float64Array): BigUint64Array {
  return new BigUint64Array(buffer, byteOffset, length);
}

/** Reads the bits of a NaN, as mon's exports write them: 16 hexadecimal digits. @throws {MalformedInput} */
export function parseNanBits(text: string): bigint {
  const digits = /^(?:0x)?([7f]ff(?!0{13})[\da-f]{13})$/i.exec(text)?.[1];
  if (digits !== undefined) return BigInt(`0x${digits}`);
  throw new MalformedInput(
    `expected the bits of a NaN, such as 7ff8000000000001, got ${JSON.stringify(text.slice(0, 32))}`,
  );
}

/**
 * Converts a Unix time to whole milliseconds. As in reports, the magnitude determines the unit: seconds below 10^11,
 * milliseconds below 10^14, microseconds below 10^17, and nanoseconds above.
 */
export function epochMilliseconds(time: number): number {
  if (time < 1e11) return Math.round(time * 1_000);
  return Math.round(time < 1e14 ? time : time / (time < 1e17 ? 1e3 : 1e6));
}
