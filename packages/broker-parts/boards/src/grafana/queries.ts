import { type BoardQuery, layoutLimits } from "../layout.ts";
import { calculationNames } from "./calculation.ts";
import { type Conversion, foreignSource, withPlainVariables } from "./conversion.ts";
import { displayBeyond, displayOf, type PanelSource, shortened } from "./display.ts";
import type { FieldOptions } from "./field-options.ts";
import type { Fields } from "./fields.ts";
import { isDynamic, matchesPattern } from "./names.ts";
import { overridesOf, reportOverride } from "./overrides.ts";
import { keepsNames, transformationsOf, transformedColumn } from "./transformations.ts";

/** The values of one query, which Grafana calls a field. */
interface Column {
  readonly target: Fields;
  /** The names by which options can refer to it. */
  readonly names: string[];
  /** Whether those are all of its names, whatever the data. */
  readonly hasFixedName: boolean;
  readonly options: Map<string, unknown>;
  readonly legend: string;
}

/** Returns the queries of a panel that a board can run, and reports the others. */
export function usableTargets(
  { panel, report }: PanelSource,
  place: string,
  conversion: Conversion,
): Fields[] {
  const omit = (where: string, problem: string): void => {
    conversion.omissions.add("query", where, problem);
    report.differences.add(`query: ${problem}`);
  };
  const targets = panel.objects("targets");
  if (targets.length > layoutLimits.panelItems)
    omit(place, `a panel holds at most ${layoutLimits.panelItems} queries`);
  return targets.slice(0, layoutLimits.panelItems).filter((target) => {
    if (target.flag("hide")) {
      report.style("queries that are hidden in Grafana");
      return false;
    }
    const source = foreignSource(target, conversion);
    const problem = source === undefined ? conversion.queryProblem(exprOf(target)) : `data source ${source}`;
    const refId = target.string("refId");
    if (problem !== undefined) omit(`${place} ${refId && `(${refId})`}`.trim(), problem);
    if (target.flag("exemplar")) report.style("targets.exemplar");
    if ((target.number("intervalFactor") ?? 1) > 1) report.style("targets.intervalFactor");
    if (target.string("format") === "heatmap") report.meaning("format heatmap (buckets stay cumulative)");
    return problem === undefined;
  });
}

/** Converts queries, with the names and the options that transformations and overrides give them. */
export function queriesOf(
  source: PanelSource,
  targets: readonly Fields[],
  defaults: FieldOptions,
): BoardQuery[] {
  const { panel, type, report } = source;
  const columns = targets.map((target) => columnOf(source, target, targets.length === 1, defaults));
  applyOverrides(source, columns);
  const label = selectFields(source, columns);
  const showsName =
    type === "stat" && [panel.peek("options.textMode"), panel.peek("valueName")].includes("name");
  const shared = displayOf(defaults, source);
  return columns.map((column) => {
    const own = displayOf(column.options, source);
    const legend = shortened(legendOf(column, source));
    if (showsName && legend === "") report.meaning("the name of the series (shown as its value)");
    const text = label === undefined ? (showsName && legend) || undefined : `{{${label}}}`;
    return {
      expr: exprOf(column.target),
      legend,
      filter: "",
      unit: own.unit === shared.unit ? "" : own.unit,
      display: {
        ...displayBeyond(own, shared),
        text,
        ...(column.options.get("custom.hidden") === true && { hidden: true }),
      },
    };
  });
}

function exprOf(target: Fields): string {
  return withPlainVariables(target.string("expr")).trim();
}

function columnOf(source: PanelSource, target: Fields, isAlone: boolean, defaults: FieldOptions): Column {
  const { panel, type, report } = source;
  const legend = withPlainVariables(target.string("legendFormat")).replace(/^__auto$/, "");
  const isTabular = target.string("format") === "table";
  const valueNames = [`Value #${target.string("refId")}`, ...(isAlone ? ["Value"] : [])];
  // A table of calculations names its columns after them.
  const calculated = type === "table" ? calculationNames(source).slice(0, 1).map(columnTitle) : [];
  const original = [
    // The name of a label is not part of the name of a series.
    isTabular ? "" : legend.replace(/\{\{[^{}]*\}\}/g, "{{}}"),
    ...(isTabular || legend === "" || type === "table" ? valueNames : []),
    ...calculated,
  ].filter(Boolean);
  const transformations = transformationsOf(panel);
  const isTraceable = keepsNames(transformations);
  const hasFixedName = isTraceable && (isTabular || !isDynamic(legend));
  const { renamed, isRemoved } = transformedColumn(transformations, original, hasFixedName);
  if (isRemoved === undefined) report.meaning("transformations: filterFieldsByName");
  const options = new Map(defaults);
  // If the column was the input of a calculation, it is all that the panel can show.
  if (isRemoved) for (const id of ["unit", "thresholds", "mappings"]) options.delete(id);
  if (isRemoved && isTraceable) options.set("custom.hidden", true);
  return {
    target,
    names: renamed === undefined ? original : [...original, renamed],
    hasFixedName,
    options,
    legend: renamed ?? legend,
  };
}

function columnTitle(calculation: string): string {
  return calculation === "sum"
    ? "Total"
    : calculation.replace(/^./, (first) => first.toUpperCase()).replace("NotNull", " *");
}

function applyOverrides({ panel, type, report }: PanelSource, columns: readonly Column[]): void {
  for (const override of overridesOf(panel)) {
    const results = columns.map(({ names, target, options }) => {
      const isMatch = override.matches(names, target.string("refId"));
      if (!isMatch) return isMatch;
      for (const [id, value] of override.options) options.set(id, value);
      const name = override.options.get("displayName");
      if (typeof name === "string" && name !== "") names.push(name);
      return true;
    });
    // An override that matches no query is obsolete, unless it means a single series or a column of labels.
    const mayMatchData =
      override.isByName &&
      (columns.some(({ hasFixedName }) => !hasFixedName) ||
        (type === "table" && override.options.has("mappings")));
    reportOverride(
      override,
      !results.includes(undefined) && (results.includes(true) || !mayMatchData),
      report,
    );
  }
}

/** Hides the queries that a stat or a gauge does not select. Returns the name of a label if it selects that instead. */
function selectFields({ panel, type, report }: PanelSource, columns: readonly Column[]): string | undefined {
  const isTabular = columns.every(({ target }) => target.string("format") === "table");
  const legacy = panel.string("tableColumn");
  const pattern = panel.string("options.reduceOptions.fields") || (isTabular ? legacy : "");
  if (pattern === "" || type === "timeseries" || type === "table") return undefined;
  const others = columns.filter(({ names }) => !matchesPattern(pattern, names));
  if (others.length < columns.length) {
    for (const { options } of others) options.set("custom.hidden", true);
    return undefined;
  }
  const [, label] = /^(?:\/\^?)?\(?(?!Time|Value)(\w{1,100})\)?(?:\$?\/)?$/.exec(pattern) ?? [];
  if (label !== undefined && isTabular && transformationsOf(panel).length === 0) return label;
  report.meaning(`fields: ${pattern}`);
  return undefined;
}

/** Applies a display name, unless it refers to a property of the series other than a label. */
function legendOf({ options, legend }: Column, { report }: PanelSource): string {
  const name = options.get("displayName");
  if (typeof name !== "string" || name === "") return legend;
  const converted = withPlainVariables(name).replace(/\$\{__field\.labels\.(\w+)\}/g, "{{$1}}");
  if (!/\$\{?__/.test(converted)) return converted;
  report.style("overrides: displayName");
  return legend;
}
