import type { TimeRange } from "../sample/time-range.ts";

/** The samples of one series, ascending by timestamp. */
interface Samples {
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  readonly flags: Uint32Array | undefined;
}

/** Returns samples without those in a range, bit for bit. It returns the same object if the range has none. */
export function cutSamples<T extends Samples>(samples: T, { startMs, endMs }: TimeRange): T {
  const { timestampsMs, values, flags } = samples;
  const from = timestampsMs.findIndex((timestampMs) => timestampMs >= startMs);
  const to = timestampsMs.findLastIndex((timestampMs) => timestampMs <= endMs) + 1;
  if (from < 0 || from >= to) return samples;
  const cut = <Column extends Float64Array | Uint32Array>(column: Column): Column =>
    // These methods copy bytes, and return arrays of the same class.
    column
      .slice()
      .copyWithin(from, to)
      .subarray(0, column.length - (to - from)) as Column;
  return { ...samples, timestampsMs: cut(timestampsMs), values: cut(values), flags: flags && cut(flags) };
}
