import type { SampleRun } from "./window.ts";

/** The bits of Prometheus's stale marker: "this series has ended". */
const staleMarkerBits = 0x7ff0_0000_0000_0002n;

/** The marker is a signalling NaN. Processors set this bit when such a NaN passes through arithmetic. */
const quietBit = 0x0008_0000_0000_0000n;

/**
 * Returns whether the value at an index has the bits of Prometheus's stale marker, ignoring the quiet bit.
 */
export function isStaleMarker(values: Float64Array, index: number): boolean {
  if (!Number.isNaN(values[index])) return false;
  const bits = new BigUint64Array(values.buffer, values.byteOffset + index * 8, 1)[0]!;
  return (bits & ~quietBit) === staleMarkerBits;
}

/** The run without stale markers; the same run when it has none. */
export function withoutStaleMarkers(run: SampleRun): SampleRun {
  const { timestampsMs, values } = run;
  // The native search is much faster than the loop, and few series have a NaN.
  if (!values.includes(Number.NaN)) return run;
  let kept = 0;
  while (kept < values.length && !isStaleMarker(values, kept)) kept++;
  if (kept === values.length) return run;
  const keptTimestampsMs = timestampsMs.slice();
  const keptValues = values.slice();
  const skipped = run.skipped?.slice();
  for (let i = kept + 1; i < values.length; i++) {
    if (isStaleMarker(values, i)) continue;
    keptTimestampsMs[kept] = timestampsMs[i]!;
    keptValues[kept] = values[i]!;
    if (skipped !== undefined) skipped[kept] = skipped[i]!;
    kept++;
  }
  const plain = { timestampsMs: keptTimestampsMs.subarray(0, kept), values: keptValues.subarray(0, kept) };
  return skipped === undefined ? plain : { ...plain, skipped: skipped.subarray(0, kept) };
}
