/** VictoriaMetrics's parameters `extra_label` and `extra_filters[]`, with which a proxy such as vmauth limits what a caller reads. */
import { type Expression, format, type LabelMatcher, parse } from "@mon/promql";
import type { VectorSelector } from "@mon/promql/internal";
import { ApiError, parseSelectors } from "@mon/query-node";

/** A series passes if it meets all matchers of any alternative. */
export type ExtraFilters = readonly (readonly LabelMatcher[])[];

/** The most alternatives, and the most selectors that they may turn the parameters `match[]` into. */
const selectorsMax = 10_000;

/**
 * Returns the filters of a request, or undefined if it has none. Repeats of `extra_filters[]` are alternatives. Each source and each spelling
 * narrows the others, so that a caller cannot widen the filters of its proxy.
 *
 * @param sources - the parameters of the URL, and those of the body
 * @throws {ApiError}
 */
export function extraFiltersOf(sources: readonly URLSearchParams[]): ExtraFilters | undefined {
  const conditions = sources.flatMap((source): ExtraFilters[] => [
    ...source.getAll("extra_label").map((text) => [[labelMatcherOf(text)]]),
    parseSelectors(source.getAll("extra_filters")),
    parseSelectors(source.getAll("extra_filters[]")),
  ]);
  const given = conditions.filter(({ length }) => length > 0);
  return given.length === 0 ? undefined : given.reduce(intersection);
}

/** Returns selectors for the series that match one of `selectors` and pass the filters. @throws {ApiError} */
export function filteredSelectors(selectors: readonly string[], filters: ExtraFilters): string[] {
  return intersection(parseSelectors(selectors), filters).map(selectorText);
}

function selectorText(matchers: readonly LabelMatcher[]): string {
  return format({
    kind: "vectorSelector",
    name: undefined,
    matchers,
    offsetMs: 0,
    at: undefined,
    start: 0,
    end: 0,
  });
}

/** Adds the filters to each selector of a query. @throws {ApiError} if they have alternatives, which a selector cannot express */
export function filteredQuery(query: string, filters: ExtraFilters): string {
  if (filters.length > 1)
    throw new ApiError(
      "bad_data",
      `invalid parameter "extra_filters[]": a query takes one filter, got ${filters.length}: join them, as in {team=~"a|b"}`,
    );
  const narrowed = (selector: VectorSelector): VectorSelector => ({
    ...selector,
    // The filter may have a matcher for the name, which must not stand beside one in front of the braces.
    name: undefined,
    matchers: [...selector.matchers, ...filters[0]!],
  });
  const visit = (node: Expression): Expression => {
    switch (node.kind) {
      case "number":
      case "string":
        return node;
      case "vectorSelector":
        return narrowed(node);
      case "matrixSelector":
        return { ...node, selector: narrowed(node.selector) };
      case "subquery":
      case "parentheses":
      case "unary":
        return { ...node, body: visit(node.body) };
      case "binary":
        return { ...node, left: visit(node.left), right: visit(node.right) };
      case "aggregation":
        return { ...node, body: visit(node.body), parameter: node.parameter && visit(node.parameter) };
      case "call":
        return { ...node, arguments: node.arguments.map(visit) };
      default:
        return node satisfies never;
    }
  };
  return format(visit(parse(query)));
}

function labelMatcherOf(text: string): LabelMatcher {
  const split = text.indexOf("=");
  if (split > 0) return { label: text.slice(0, split), type: "=", value: text.slice(split + 1) };
  throw new ApiError(
    "bad_data",
    `invalid parameter "extra_label": expected name=value, got ${JSON.stringify(text.slice(0, 128))}`,
  );
}

function intersection(a: ExtraFilters, b: ExtraFilters): ExtraFilters {
  if (a.length * b.length > selectorsMax)
    throw new ApiError(
      "bad_data",
      `the filters give more than ${selectorsMax} selectors: send several requests`,
    );
  return a.flatMap((first) => b.map((second) => [...first, ...second]));
}
