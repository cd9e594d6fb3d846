/**
 * Checks the values that servers return. The reference is the PromQL engine on the generated samples, without a store. VictoriaMetrics
 * cannot be the reference, because its `rate` and its look-back differ from Prometheus's on purpose.
 */
import { Labels, parse, queryInstant, queryRange, type SeriesSamples, type SeriesSource } from "@mon/promql";
import { compileMatchers } from "@mon/store";
import type { Request } from "./questions.ts";
import { type Fleet, seriesOf, timestampsOf } from "./workload.ts";

/** The values of a response, by series and timestamp. A label value has the value 1. */
export type Values = ReadonlyMap<string, number>;

/** How a response differs from the reference. */
export interface Difference {
  /** The number of values in the response or the reference. */
  readonly values: number;
  /** The number of values that one of them lacks, or that differ by more than the tolerance. */
  readonly different: number;
}

interface ResponseSeries {
  readonly metric: Record<string, string>;
  readonly value?: [number, string];
  readonly values?: [number, string][];
}

const unlimited = { samplesMax: Number.MAX_SAFE_INTEGER };

/** The values in the body of a response. */
export function valuesOfResponse(body: string): Values {
  const { data } = JSON.parse(body) as { data: string[] | { result: ResponseSeries[] } };
  if (Array.isArray(data)) return new Map(data.map((value) => [value, 1]));
  return new Map(
    data.result.flatMap(({ metric, value, values = [value!] }) => {
      const labels = Labels.from(Object.entries(metric));
      return values.map(([seconds, text]) => [keyOf(labels, seconds * 1_000), Number(text)] as const);
    }),
  );
}

/** The values that a request must return. */
export async function referenceValues(source: SeriesSource, request: Request): Promise<Values> {
  const values = new Map<string, number>();
  if (request.kind === "instant") {
    const result = await queryInstant(source, request.query, request.timeMs, unlimited);
    for (const { labels, value } of result.type === "vector" ? result.samples : [])
      values.set(keyOf(labels, request.timeMs), value);
  } else if (request.kind === "range") {
    for (const series of (await queryRange(source, request.query, request.range, unlimited)).series)
      for (const [i, timeMs] of series.timestampsMs.entries())
        values.set(keyOf(series.labels, timeMs), series.values[i]!);
  } else {
    const selector = parse(request.query);
    const matchers = selector.kind === "vectorSelector" ? selector.matchers : [];
    const { startMs, endMs } = request.range;
    for await (const batch of source.select({
      matchers,
      afterMs: startMs - 1,
      untilMs: endMs,
      lastOnly: false,
    }))
      for (const { labels } of batch) values.set(labels.get("instance"), 1);
  }
  return values;
}

/** @param tolerance - relative */
export function differenceOf(reference: Values, got: Values, tolerance: number): Difference {
  const keys = new Set([...reference.keys(), ...got.keys()]);
  let different = 0;
  for (const key of keys) {
    // NaN equals itself here.
    if (Object.is(reference.get(key), got.get(key))) continue;
    const [a = Number.NaN, b = Number.NaN] = [reference.get(key), got.get(key)];
    if (!(Math.abs(a - b) <= tolerance * Math.abs(a))) different++;
  }
  return { values: keys.size, different };
}

/** Generates the samples of a fleet that a query selects. */
export function sourceOf(fleet: Fleet): SeriesSource {
  return {
    async *select({ matchers, afterMs, untilMs }) {
      const compiled = compileMatchers(matchers);
      const metric = matchers.find(({ label, type }) => label === "__name__" && type === "=")?.value;
      const matches = (labels: Labels): boolean =>
        compiled.matchesSeries({
          name: labels.get("__name__"),
          labels: Array.from(labels, ([name, value]) => ({ name, value })),
        });
      for (let host = 0; host < fleet.hosts; host++) {
        const times = timestampsOf(fleet, host);
        const countUntil = (timeMs: number): number => times.findLastIndex((each) => each <= timeMs) + 1;
        const [from, to] = [countUntil(afterMs), countUntil(untilMs)];
        yield seriesOf(fleet, host, metric)
          .filter(({ labels, first, end }) => Math.max(first, from) < Math.min(end, to) && matches(labels))
          .map(({ labels, first, end, next }): SeriesSamples => {
            const [start, stop] = [Math.max(first, from), Math.min(end, to)];
            const values = new Float64Array(stop - first);
            for (let i = 0; i < values.length; i++) values[i] = next();
            return { labels, timestampsMs: times.slice(start, stop), values: values.subarray(start - first) };
          });
      }
    },
  };
}

/** VictoriaMetrics keeps the metric's name through some functions, so the name is left out. */
function keyOf(labels: Labels, timeMs: number): string {
  return `${labels.with("__name__", "")} ${Math.round(timeMs)}`;
}
