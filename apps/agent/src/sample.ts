import type { SampleInput } from "@mon/client";

/** Labels of a sample. */
export type Labels = Readonly<Record<string, string>>;

/** Creates a sample of a gauge. */
export function gauge(name: string, value: number, labels?: Labels): SampleInput {
  return { name, value, labels, kind: "gauge" };
}

/** Creates a sample of a counter. */
export function counter(name: string, value: number, labels?: Labels): SampleInput {
  return { name, value, labels, kind: "counter" };
}

/** Creates a gauge of `part / whole`, rounded to four decimals. Further digits are noise and compress badly. */
export function ratio(name: string, part: number, whole: number, labels?: Labels): SampleInput {
  return gauge(name, Math.round((part / whole) * 10_000) / 10_000, labels);
}
