import type { Kind } from "@mon/store";
import type { ValueBits } from "@mon/store/internal";
import type { FoundFaults } from "./fault.ts";
import type { SentHeader, SentTime } from "./sent-header.ts";

/** A report as plain values, for callers that have no encoded `mon.v1.Report`: other protocols, and the broker's own metrics. */
export interface PlainReport {
  readonly hostId: string;
  /** Whole milliseconds since the Unix epoch. As in encoded reports, other units are recognised by their magnitude. */
  readonly timestampMs: number | bigint;
  /** The time of a report whose `timestampMs` is 0. */
  readonly time?: SentTime | undefined;
  /** In any order. */
  readonly samples: readonly PlainSample[];
  /** Faults that the caller found while it converted the report from another format. */
  readonly faults?: FoundFaults | undefined;
  /** Whether no later report will have the same list of series, so that its layout is not worth keeping. */
  readonly isUnique?: boolean;
}

/** A sample of a {@link PlainReport}. By default it has no labels, no kind and no flags. */
export interface PlainSample {
  readonly name: PlainText;
  readonly value: number;
  /** The bits of a value that is NaN, when they matter: JavaScript does not keep them in a number. */
  readonly nan?: ValueBits;
  /** In any order. A list is read faster than an object. */
  readonly labels?: readonly PlainLabel[] | Readonly<Record<string, string>>;
  /** A number or a name of `Kind`; any other rejects the sample. */
  readonly kind?: number | keyof typeof Kind;
  readonly flags?: number;
}

/** A label of a {@link PlainSample}. */
export interface PlainLabel {
  readonly name: PlainText;
  readonly value: PlainText;
}

/** A string, or a range of UTF-8 bytes in a message. */
export type PlainText = string | TextRange;

/** A range of bytes that holds a string in UTF-8. */
export interface TextRange {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Splits a report's timestamp into the halves of an unsigned 64-bit integer. Returns undefined if it is not such an integer. */
export function wireTimestampOf({
  timestampMs,
}: PlainReport): Pick<SentHeader, "timestampHigh" | "timestampLow"> | undefined {
  if (typeof timestampMs === "bigint") {
    if (timestampMs >> 64n !== 0n) return undefined;
    return { timestampHigh: Number(timestampMs >> 32n), timestampLow: Number(timestampMs & 0xffff_ffffn) };
  }
  if (!Number.isSafeInteger(timestampMs) || timestampMs < 0) return undefined;
  return { timestampHigh: Math.floor(timestampMs / 2 ** 32), timestampLow: timestampMs >>> 0 };
}
