/** What the usage is grouped by. */
export const DIMENSIONS = ["metrics", "labels", "hosts", "jobs"] as const;
export type Dimension = (typeof DIMENSIONS)[number];

/** The results of rules are listed as this host, which no selector matches. */
export const RULES_HOST = "(rules)";

/**
 * Returns the view that explains one row: the labels of a metric, or the metrics of a label, a host or a job.
 *
 * @param selector - the current filter, which the result narrows further
 */
export function drillDown(
  dimension: Dimension,
  name: string,
  selector: string,
): { by: Dimension; match: string } {
  const quoted = JSON.stringify(name);
  const matcher = {
    metrics: `__name__=${quoted}`,
    labels: `${/^[A-Za-z_]\w*$/.test(name) ? name : quoted}!=""`,
    hosts: `__host__=${quoted}`,
    jobs: `job=${quoted}`,
  }[dimension];
  const [, metric = "", inner = ""] = /^\s*([^{\s]*)\s*(?:\{(.*?),?\s*\})?\s*$/s.exec(selector) ?? [];
  const matchers = inner.includes(matcher) ? inner : [inner, matcher].filter(Boolean).join(", ");
  // A selector may not name its metric twice.
  return {
    by: dimension === "metrics" ? "labels" : "metrics",
    match: `${dimension === "metrics" ? "" : metric}{${matchers}}`,
  };
}
