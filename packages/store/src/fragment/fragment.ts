import { murmur3 } from "../bytes/murmur3.ts";
import { encodeSamples } from "../sample/encode-samples.ts";
import type { Layout } from "../sample/layout.ts";
import { Kind, type Label, type Sample } from "../sample/sample.ts";

/**
 * The samples that one program reported for one host at one timestamp, as canonical bytes whose hash is the id (R1 to R3).
 * Writing a fragment twice changes nothing, and the fragments of one timestamp converge by set union.
 */
export interface Fragment {
  readonly hostId: string;
  /** {@link hostHash} of the id, when the producer has computed it: it makes looking up the host faster. */
  readonly hostHash?: number | undefined;
  /** The timestamp, in whole milliseconds since the Unix epoch. */
  readonly timestampMs: number;
  /** First 32 bits of the id; see {@link fragmentId}. */
  readonly idHigh: number;
  /** Last 32 bits of the id. */
  readonly idLow: number;
  /** Canonical bytes of the samples: field 3 of `mon.v1.Report`, repeated. Owned by the producer of the fragment. */
  readonly bytes: Uint8Array;
  /** The layout of the bytes, when the producer knows it: then a store need not compare them again. */
  readonly layout?: Layout | undefined;
  /**
   * The samples of the same series at several timestamps. The fragment then stands for one fragment at each of them, and its other
   * fields describe the first. Only a store with `writesColumns` may be given such a fragment.
   */
  readonly columns?: FragmentColumns | undefined;
  /**
   * Asks the store to keep the value that a series already has at this timestamp, and to list a different one in the result's
   * `conflicts`. With `always`, the store reads its samples where it must. With `bounded`, it always compares with the last value of each
   * series, but spends only 2 % of its time on reading older ones, unless it has found a conflict in the last ten minutes. Without a
   * check, the greater value wins (R4).
   */
  readonly conflictCheck?: "always" | "bounded" | undefined;
}

/** A table with a column for each series of a fragment, and a row for each timestamp. Kinds and flags are the same in all rows. */
export interface FragmentColumns {
  /** Whole milliseconds that strictly ascend from the fragment's timestamp, and stay within its block. */
  readonly timestampsMs: Float64Array;
  /** The columns one after another, in the order of the fragment's samples. */
  readonly values: Float64Array;
}

/** A sample whose labels may also be an object and whose kind a string, as in `@mon/client`. Both are optional. */
export interface SampleInput extends Omit<Sample, "labels" | "kind" | "flags"> {
  readonly labels?: readonly Label[] | Readonly<Record<string, string>> | undefined;
  readonly kind?: Kind | keyof typeof Kind | undefined;
  readonly flags?: number | undefined;
}

/** Makes the fragment of samples in any order. @throws {RangeError} as `encodeSamples` does */
export function fragmentFromSamples(
  hostId: string,
  timestampMs: number,
  samples: readonly SampleInput[],
): Fragment {
  const bytes = encodeSamples(samples.every(isSample) ? samples : samples.map(sampleFrom));
  const id = murmur3(bytes);
  return { hostId, timestampMs, idHigh: id.high, idLow: id.low, bytes };
}

function isSample(input: SampleInput): input is Sample {
  return Array.isArray(input.labels) && typeof input.kind === "number" && input.flags !== undefined;
}

function sampleFrom({ labels = [], kind = Kind.unspecified, flags = 0, ...rest }: SampleInput): Sample {
  return {
    ...rest,
    labels: Array.isArray(labels) ? labels : Object.entries(labels).map(([name, value]) => ({ name, value })),
    kind: typeof kind === "string" ? Kind[kind] : kind,
    flags,
  };
}

/** A fragment's id as 16 hexadecimal digits. */
export function fragmentId(fragment: Pick<Fragment, "idHigh" | "idLow">): string {
  return fragment.idHigh.toString(16).padStart(8, "0") + fragment.idLow.toString(16).padStart(8, "0");
}
