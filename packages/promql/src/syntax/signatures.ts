import type { ValueType } from "./expression.ts";

/** The parameter types and return type of a function. */
export interface Signature {
  readonly parameters: readonly ValueType[];
  /** How many of the last parameters may be left out. */
  readonly optional: number;
  /** Whether the last parameter may be repeated. */
  readonly repeats: boolean;
  readonly returns: ValueType;
}

function signature(
  returns: ValueType,
  parameters: readonly ValueType[],
  { optional = 0, repeats = false } = {},
): Signature {
  return { returns, parameters, optional, repeats };
}

function each(names: string, shared: Signature): [string, Signature][] {
  return names.split(" ").map((name) => [name, shared]);
}

/** The functions of PromQL. */
export const signatures: ReadonlyMap<string, Signature> = new Map([
  ...each(
    "abs absent acos acosh asin asinh atan atanh ceil cos cosh deg exp floor ln log10 log2 rad sgn sin sinh sort sort_desc sqrt " +
      "tan tanh timestamp histogram_avg histogram_count histogram_stddev histogram_stdvar histogram_sum",
    signature("vector", ["vector"]),
  ),
  ...each(
    "absent_over_time avg_over_time changes count_over_time delta deriv first_over_time idelta increase irate last_over_time " +
      "mad_over_time max_over_time min_over_time present_over_time rate resets stddev_over_time stdvar_over_time sum_over_time " +
      "ts_of_first_over_time ts_of_last_over_time ts_of_max_over_time ts_of_min_over_time",
    signature("vector", ["matrix"]),
  ),
  ...each(
    "day_of_month day_of_week day_of_year days_in_month hour minute month year",
    signature("vector", ["vector"], { optional: 1 }),
  ),
  ...each("clamp_max clamp_min", signature("vector", ["vector", "scalar"])),
  ...each("double_exponential_smoothing holt_winters", signature("vector", ["matrix", "scalar", "scalar"])),
  ...each("end pi range start step time", signature("scalar", [])),
  ...each(
    "sort_by_label sort_by_label_desc",
    signature("vector", ["vector", "string"], { optional: 1, repeats: true }),
  ),
  ["clamp", signature("vector", ["vector", "scalar", "scalar"])],
  ["histogram_fraction", signature("vector", ["scalar", "scalar", "vector"])],
  ["histogram_quantile", signature("vector", ["scalar", "vector"])],
  [
    "histogram_quantiles",
    signature("vector", ["vector", "string", ...new Array<ValueType>(10).fill("scalar")], { optional: 9 }),
  ],
  [
    "label_join",
    signature("vector", ["vector", "string", "string", "string"], { optional: 1, repeats: true }),
  ],
  ["label_replace", signature("vector", ["vector", "string", "string", "string", "string"])],
  ["predict_linear", signature("vector", ["matrix", "scalar"])],
  ["quantile_over_time", signature("vector", ["scalar", "matrix"])],
  ["round", signature("vector", ["vector", "scalar"], { optional: 1 })],
  ["scalar", signature("scalar", ["vector"])],
  ["vector", signature("vector", ["scalar"])],
]);
