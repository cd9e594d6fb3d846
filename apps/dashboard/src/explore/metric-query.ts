import type { LabelFilter } from "./label-filter.ts";
import type { CatalogueMetric, MetricType } from "./metric-catalogue.ts";
import { DIVIDED_METRICS, type DividedMetric } from "./used-part.ts";

/** How the series of a metric are combined. `each` shows them all. */
export type Combination = "each" | "sum" | "avg" | "max" | "min" | "count" | "p50" | "p95" | "p99" | "mean";

/** The combinations of each type. The first is the default for a breakdown. */
export const COMBINATIONS: Readonly<Record<MetricType, readonly [Combination, ...Combination[]]>> = {
  counter: ["sum", "avg", "max", "min", "each"],
  gauge: ["avg", "sum", "max", "min", "each"],
  histogram: ["p95", "p50", "p99"],
  summary: ["mean"],
  info: ["count", "each"],
};

/** Up to this many series, a metric without a breakdown shows each one. Rates add up to a useful total, and most gauges do not. */
const SEPARATE_SERIES_MAX: Partial<Record<MetricType, number>> = { counter: 10, gauge: 500 };

/** What the user has chosen for a metric. */
export interface MetricChoice {
  /** The labels of the breakdown. */
  readonly by: readonly string[];
  /** A combination that the type does not have means the default. */
  readonly combination: string | null;
  /** Limits the query to these hosts, unless it is empty. */
  readonly hosts: readonly string[];
  /** Several required values of one label are alternatives. */
  readonly filters?: readonly LabelFilter[];
}

export function combinationOf({ name, type, series }: CatalogueMetric, choice: MetricChoice): Combination {
  const isBrokenDown = choice.by.length > 0;
  const chosen = COMBINATIONS[type].find((each) => each === choice.combination);
  if (chosen !== undefined && !(chosen === "each" && isBrokenDown)) return chosen;
  const isFew = (choice.hosts.length || series) <= (SEPARATE_SERIES_MAX[type] ?? 0);
  if (isFew && !isBrokenDown) return "each";
  // The mean of the CPUs is their utilisation, whatever their number.
  return DIVIDED_METRICS.has(name) && type === "counter" ? "avg" : COMBINATIONS[type][0];
}

/** Returns how a metric is divided if the query combines only the parts in use. Choosing the parts, or a breakdown by them, turns that off. */
export function divisionOf(metric: CatalogueMetric, choice: MetricChoice): DividedMetric | undefined {
  const division = DIVIDED_METRICS.get(metric.name);
  const chosen = [...choice.by, ...(choice.filters ?? []).map(({ label }) => label)];
  const labels = division?.labels.filter((label) => metric.labels.includes(label)) ?? [];
  if (labels.length === 0 || labels.some((label) => chosen.includes(label))) return undefined;
  return combinationOf(metric, choice) === "each" ? undefined : { labels, used: division!.used };
}

/** Writes the PromQL for a metric. @param rateWindow - a PromQL duration */
export function metricQuery(metric: CatalogueMetric, choice: MetricChoice, rateWindow: string): string {
  const rate = (name: string, ...more: string[]): string =>
    `rate(${selectorOf(name, choice, ...more)}[${rateWindow}])`;
  const aggregate = (operator: string, body: string, labels = choice.by): string =>
    labels.length === 0
      ? `${operator}(${body})`
      : `${operator} by (${labels.map(labelText).join(", ")}) (${body})`;
  const combination = combinationOf(metric, choice);
  if (metric.type === "histogram") {
    const quantile = Number(combination.slice(1)) / 100;
    const buckets = metric.native === "gauge" ? selectorOf(metric.name, choice) : rate(metric.name);
    const by = metric.native === undefined ? ["le", ...choice.by] : choice.by;
    return `histogram_quantile(${quantile}, ${aggregate("sum", buckets, by)})`;
  }
  if (metric.type === "summary")
    return ["sum", "count"].map((part) => aggregate("sum", rate(`${metric.family}_${part}`))).join(" / ");
  const read = (...more: string[]): string =>
    metric.type === "counter" ? rate(metric.name, ...more) : selectorOf(metric.name, choice, ...more);
  const division = divisionOf(metric, choice);
  const values =
    division?.used
      .map((used) => `sum without (${division.labels.join(", ")}) (${read(used)})`)
      .join(" or ") ?? read();
  return combination === "each" ? values : aggregate(combination, values);
}

export function selectorOf(name: string, { hosts, filters = [] }: MetricChoice, ...more: string[]): string {
  const isPlain = /^[a-zA-Z_:][\w:]*$/.test(name);
  // The `instance` of a scraped host is its id with a port.
  const pattern = `(${hosts.map(literalPattern).join("|")})(:[0-9]+)?`;
  const matchers = [
    ...(isPlain ? [] : [JSON.stringify(name)]),
    ...(hosts.length === 0 ? [] : [`instance=~${JSON.stringify(pattern)}`]),
    ...[...Map.groupBy(filters, ({ label, isNegated }) => `${isNegated} ${label}`).values()].map(matcherOf),
    ...more,
  ];
  return `${isPlain ? name : ""}${matchers.length === 0 ? "" : `{${matchers.join(", ")}}`}`;
}

/** @param filters - with the same label and operator */
function matcherOf(filters: readonly LabelFilter[]): string {
  const { label, isNegated, value } = filters[0]!;
  if (filters.length === 1) return `${labelText(label)}${isNegated ? "!=" : "="}${JSON.stringify(value)}`;
  const pattern = filters.map((filter) => literalPattern(filter.value)).join("|");
  return `${labelText(label)}${isNegated ? "!~" : "=~"}${JSON.stringify(pattern)}`;
}

function literalPattern(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}

function labelText(label: string): string {
  return /^[a-zA-Z_]\w*$/.test(label) ? label : JSON.stringify(label);
}
