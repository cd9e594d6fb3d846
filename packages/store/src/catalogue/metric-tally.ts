import { type CompiledMatchers, textOf } from "../matcher/matcher.ts";
import type { Kind, Label, Series } from "../sample/sample.ts";
import type { MetricEntry } from "../store.ts";
import type { InTurns, StepBudget } from "./turns.ts";

/** Series of one metric that have kind and label names in common. */
interface Variant {
  /** A representative series. */
  readonly series: Series;
  readonly number: number;
  count: number;
}

interface Metric {
  readonly variants: Map<string, Variant>;
  /** The variant that was used last. Consecutive series of a metric mostly have the same one. */
  last: Variant | undefined;
}

/** Counts series by metric. Its size depends on the number of variants, not on the number of hosts. */
export class MetricTally {
  readonly #metrics = new Map<string, Metric>();
  readonly #numbered = new Map<number, Variant>();
  #lastNumber = 0;

  /** @returns the number of the series' variant, for {@link MetricTally.subtract} */
  add(series: Series, count: number): number {
    const { name } = series;
    let metric = this.#metrics.get(name);
    if (metric === undefined) {
      metric = { variants: new Map(), last: undefined };
      this.#metrics.set(name, metric);
    }
    let variant = metric.last;
    if (variant === undefined || !isAlike(variant.series, series)) variant = this.#variantOf(metric, series);
    variant.count += count;
    metric.last = variant;
    return variant.number;
  }

  #variantOf({ variants }: Metric, series: Series): Variant {
    const key = keyOf(series);
    let variant = variants.get(key);
    if (variant === undefined) {
      variant = { series, number: ++this.#lastNumber, count: 0 };
      variants.set(key, variant);
      this.#numbered.set(variant.number, variant);
    }
    return variant;
  }

  /** Subtracts from the count of the variant with this number. */
  subtract(number: number, count: number): void {
    const variant = this.#numbered.get(number)!;
    variant.count -= count;
    if (variant.count > 0) return;
    const { series } = variant;
    const metric = this.#metrics.get(series.name)!;
    this.#numbered.delete(number);
    metric.last = undefined;
    metric.variants.delete(keyOf(series));
    if (metric.variants.size === 0) this.#metrics.delete(series.name);
  }

  has(name: string): boolean {
    return this.#metrics.has(name);
  }

  clear(): void {
    this.#metrics.clear();
    this.#numbered.clear();
  }

  /** One series of each kind and set of label names, and how many are like it. */
  *variants(): Generator<{ readonly series: Series; readonly count: number }, void> {
    for (const { variants } of this.#metrics.values()) yield* variants.values();
  }

  /** Whether any series may match, judging by metric names and label names only. */
  *mayMatch(matchers: CompiledMatchers, budget: StepBudget): InTurns<boolean> {
    return matchers.onSeries.length === 0 || (yield* this.matching(matchers, budget, 1)).size > 0;
  }

  /** Returns the numbers of up to `limit` variants whose series may match, judging by metric names and label names only. */
  *matching(
    { onSeries }: CompiledMatchers,
    budget: StepBudget,
    limit: number = Number.POSITIVE_INFINITY,
  ): InTurns<ReadonlySet<number>> {
    const names = onSeries.find(
      ({ label, literals, isNegated }) => label === "__name__" && literals && !isNegated,
    )?.literals;
    const metrics =
      names === undefined ? this.#metrics.values() : Array.from(names, (name) => this.#metrics.get(name));
    const numbers = new Set<number>();
    for (const metric of metrics) {
      for (const { series, number } of metric?.variants.values() ?? []) {
        let mayMatch = true;
        for (const condition of onSeries) {
          if (series.labels.some(({ name }) => name === condition.label)) continue;
          mayMatch = condition.test(textOf(series, condition.label));
          if (budget.isOver(condition.lastCost)) yield;
          if (!mayMatch) break;
        }
        if (mayMatch && numbers.add(number).size === limit) return numbers;
      }
    }
    return numbers;
  }

  /** The highest number that a variant has had. */
  get lastNumber(): number {
    return this.#lastNumber;
  }

  /** Returns the metrics, sorted by name. */
  entries(): MetricEntry[] {
    const byName = [...this.#metrics].sort(([a], [b]) => (a < b ? -1 : 1));
    return byName.map(([name, { variants }]) => {
      const entry = { kind: Number.POSITIVE_INFINITY, series: 0, labelNames: new Set<string>() };
      for (const { series, count } of variants.values()) {
        entry.kind = Math.min(entry.kind, series.kind);
        entry.series += count;
        for (const label of series.labels) entry.labelNames.add(label.name);
      }
      return {
        name,
        kind: entry.kind as Kind,
        series: entry.series,
        labelNames: [...entry.labelNames].sort(),
      };
    });
  }
}

/** Adds up the entries that have the same name, and sorts the result by name. */
export function sumOfMetrics(entries: readonly MetricEntry[]): MetricEntry[] {
  const byName = Map.groupBy(entries, ({ name }) => name);
  return [...byName.keys()].sort().map((name) =>
    byName.get(name)!.reduce((a, b) => ({
      name,
      kind: Math.min(a.kind, b.kind) as Kind,
      series: a.series + b.series,
      labelNames: [...new Set([...a.labelNames, ...b.labelNames])].sort(),
    })),
  );
}

function keyOf({ kind, labels }: Series): string {
  return JSON.stringify([kind, ...labels.map((label) => label.name)]);
}

function isAlike(a: Series, b: Series): boolean {
  return a.kind === b.kind && haveSameNames(a.labels, b.labels);
}

function haveSameNames(a: readonly Label[], b: readonly Label[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i]!.name !== b[i]!.name) return false;
  return true;
}
