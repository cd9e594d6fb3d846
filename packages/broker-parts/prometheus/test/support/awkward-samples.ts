/** The beginning of a block, so that Prometheus keeps all in one chunk. */
const startMs = 1_800_000_000_000;

/** Deltas of deltas that need 64, 20, 17, 14 bits and one bit, on both sides of each boundary. */
const growthsMs = [
  ...[600_000, -600_000, 524_289, -524_288, 524_288, -524_287, 65_537, -65_536, 65_536, -65_535],
  ...[8_193, -8_192, 8_192, -8_191, 0, 0, 1, -1, 0, 0, 0, 0],
];
const values = [
  ...[0, 1, 2, 3, 3, 3, 0.1, 0.2, -1 / 3, 1e300, -1e300, Number.POSITIVE_INFINITY, 5e-324, 5e-324],
  ...[2 ** 53, 2 ** 53 + 2, 12, 24, 15, 12, 35, 1.5, 1.25, 1e-9],
];

/** Samples whose chunk uses every encoding of timestamps and values. */
export const samples: readonly (readonly [timestampMs: number, value: number])[] = values.map((value, i) => {
  let betweenMs = 15_000;
  let timestampMs = startMs;
  for (let earlier = 0; earlier < i; earlier++) {
    if (earlier > 0) betweenMs += growthsMs[earlier - 1]!;
    timestampMs += betweenMs;
  }
  return [timestampMs, value];
});
