import { hash } from "node:crypto";

type Point = readonly [seconds: number, value: string];
type Series = { readonly metric: object } & (
  | { readonly value: Point }
  | { readonly values: readonly Point[] }
);

/** Hashes the labels of a query's response, its timestamps relative to `endMs`, and six digits of each value. */
export function checksumOf(body: string, endMs: number): string {
  const result: readonly Series[] = JSON.parse(body).data.result;
  const lines = result.map((series) => {
    const points = "values" in series ? series.values : [series.value];
    // The irrational factor moves short decimals away from rounding ties, which the order of a sum would decide.
    const rounded = points.map(([seconds, value]) => [
      seconds * 1_000 - endMs,
      (Number(value) * Math.SQRT2).toPrecision(6),
    ]);
    return `${Object.entries(series.metric).sort()} ${rounded}`;
  });
  return hash("sha256", lines.sort().join("\n")).slice(0, 8);
}
