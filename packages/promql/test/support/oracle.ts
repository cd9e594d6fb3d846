import { Labels, type SeriesSamples } from "../../src/index.ts";
import type { Expression } from "../../src/syntax/expression.ts";
import { unwrapped } from "../../src/syntax/expression-kind.ts";

/** The values of a vector at one instant, by labels. */
export type Vector = Map<string, number>;

/**
 * A naive reference evaluator for one timestamp, which scans every sample each time. It supports selectors with `=`, simple
 * functions and aggregations, and operators whose sides have the same labels.
 */
export function valuesAt(series: readonly SeriesSamples[], expression: Expression, timeMs: number): Vector {
  const of = (part: Expression): Vector => valuesAt(series, part, timeMs);
  const inner = unwrapped(expression);
  switch (inner.kind) {
    case "vectorSelector":
      return windows(series, inner, timeMs - inner.offsetMs, 300_000, (values) => values.at(-1)!);
    case "call": {
      const [argument] = inner.arguments.map(unwrapped);
      if (argument?.kind !== "matrixSelector") return nameless(of(argument!), (value) => Math.abs(value));
      const { selector, rangeMs } = argument;
      return nameless(windows(series, selector, timeMs - selector.offsetMs, rangeMs, overTime[inner.name]!));
    }
    case "aggregation": {
      const groups = new Map<string, number[]>();
      for (const [key, value] of of(inner.body)) {
        const group = JSON.stringify(
          pairsOf(key)
            .filter(([name]) => inner.grouping?.labels.includes(name))
            .flat(),
        );
        groups.set(group, [...(groups.get(group) ?? []), value]);
      }
      return new Map(
        [...groups].map(([group, values]) => [group, overTime[`${inner.operator}_over_time`]!(values)]),
      );
    }
    case "binary": {
      const right = nameless(of(inner.right));
      const left = nameless(of(inner.left));
      return new Map(
        [...left].flatMap(([key, value]) => {
          const other = right.get(key);
          return other === undefined ? [] : [[key, inner.operator === "+" ? value + other : value * other]];
        }),
      );
    }
    default:
      throw new Error(`the oracle does not know ${inner.kind}`);
  }
}

/** Reference implementations of the `_over_time` functions and the aggregations. */
const overTime: Readonly<Record<string, (values: readonly number[]) => number>> = {
  avg_over_time: (values) => sum(values) / values.length,
  count_over_time: (values) => values.length,
  max_over_time: (values) => Math.max(...values),
  min_over_time: (values) => Math.min(...values),
  sum_over_time: sum,
};

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function windows(
  series: readonly SeriesSamples[],
  { matchers }: Extract<Expression, { kind: "vectorSelector" }>,
  endMs: number,
  rangeMs: number,
  reduce: (values: readonly number[]) => number,
): Vector {
  const found: Vector = new Map();
  for (const { labels, timestampsMs, values } of series) {
    if (matchers.some(({ label, value }) => labels.get(label) !== value)) continue;
    const inside = [...values].filter(
      (_, i) => timestampsMs[i]! > endMs - rangeMs && timestampsMs[i]! <= endMs,
    );
    if (inside.length > 0) found.set(labels.key, reduce(inside));
  }
  return found;
}

function pairsOf(key: string): [name: string, value: string][] {
  const texts = JSON.parse(key) as string[];
  return texts.flatMap((name, i) => (i % 2 === 0 ? [[name, texts[i + 1]!] as [string, string]] : []));
}

function nameless(vector: Vector, change: (value: number) => number = (value) => value): Vector {
  return new Map(
    [...vector].map(([key, value]) => [
      Labels.from(pairsOf(key).filter(([name]) => name !== "__name__")).key,
      change(value),
    ]),
  );
}
