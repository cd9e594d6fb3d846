import type { ResultSeries } from "../api/promql.ts";
import { type Unit, unitOfMetric } from "../i18n/unit.ts";

/** Strings, comments, matchers, ranges and label lists. The PromQL parser is too large for the page's main bundle. */
const DETAILS = [
  /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#.*/g,
  /\{[^}]*\}|\[[^\]]*\]|\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)/gi,
];
const KEYWORD = /^(?:and|or|unless|atan2|bool|offset|group_left|group_right|inf|nan)$/i;
const RATE = /^(?:rate|irate|deriv)$/;
const KEEPS_UNIT =
  /^(?:(?:avg|min|max|last|quantile)(?:_over_time)?|sum|topk|bottomk|sort\w*|abs|clamp\w*|label_\w+|increase|delta)$/;

function outlineOf(query: string): { metrics: string[]; calls: string[]; operators: string[] } {
  const text = DETAILS.reduce((rest, pattern) => rest.replace(pattern, " "), query);
  const words = [...text.matchAll(/(?<![\w:.$])([a-zA-Z_:][\w:]*)(\s*\()?/g)].filter(
    ([, word]) => !KEYWORD.test(word!),
  );
  return {
    metrics: words.flatMap(([, word, call]) => (call === undefined ? word! : [])),
    calls: words.flatMap(([, word, call]) => (call === undefined ? [] : word!)),
    operators: text.match(/[*/%^+-]|\bbool\b/g) ?? [],
  };
}

/** Returns the distinct metric names that a query mentions. */
export function metricsInQuery(query: string): string[] {
  return [...new Set(outlineOf(query).metrics)];
}

/** Whether a query chooses the order of its series. */
export function isOrdered(query: string): boolean {
  return outlineOf(query).calls.some((call) => /^(?:sort\w*|bottomk)$/.test(call));
}

/** Returns the unit of a query's result where the names of its metrics and its functions leave no doubt, and otherwise `none`. */
export function unitOfQuery(query: string): Unit {
  const { metrics, calls, operators } = outlineOf(query);
  const [first = "", second] = metrics;
  const family = first.replace(/_(?:bucket|sum)$/, "");
  const others = calls.filter((call) => !RATE.test(call) && !KEEPS_UNIT.test(call)).join();
  const isRate = calls.some((call) => RATE.test(call));
  if (operators.length > 0) {
    const isMean = operators.join() === "/" && first === `${family}_sum` && second === `${family}_count`;
    return isMean && others === "" ? unitOfMetric(family) : "none";
  }
  if (/^histogram_(?:quantiles?|avg|stddev)$/.test(others)) return unitOfMetric(family);
  // These hold a point in time, not a duration.
  if (others !== "" || /_time(?:stamp)?_seconds$/.test(first)) return "none";
  const units = new Set(metrics.map((name) => unitOfMetric(name.replace(/_sum$/, ""), isRate)));
  return units.size === 1 ? [...units][0]! : "none";
}

/** Like {@link unitOfQuery}, but recognises the percentiles that the broker returns in place of native histograms. */
export function unitOfResult(query: string, series: readonly ResultSeries[] = []): Unit {
  const arePercentiles =
    series.length > 0 && series.every(({ labels }) => /^p\d+$/.test(labels.percentile ?? ""));
  return unitOfQuery(arePercentiles ? `histogram_quantile(0.5, ${query})` : query);
}
