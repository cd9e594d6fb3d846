import { type BoardQuery, layoutLimits } from "../layout.ts";
import { type Conversion, foreignSource, withPlainVariables } from "./conversion.ts";
import type { Fields } from "./fields.ts";
import { unitFromGrafana } from "./units.ts";

/** A setting for the series or columns that have a certain name. */
interface Override {
  readonly matcher: string;
  readonly property: string;
  readonly value: string;
}

/** Converts the queries of a panel, with the names and units that its overrides give them. */
export function queriesOf(panel: Fields, place: string, conversion: Conversion): BoardQuery[] {
  const { omissions, queryProblem } = conversion;
  const overrides = overridesOf(panel);
  const applied = new Set<Override>();
  const targets = panel.objects("targets");
  if (targets.length > layoutLimits.panelItems)
    omissions.add("query", place, `a panel holds at most ${layoutLimits.panelItems} queries`);
  const queries = targets.slice(0, layoutLimits.panelItems).flatMap((target): BoardQuery | [] => {
    const expr = withPlainVariables(target.string("expr")).trim();
    const source = foreignSource(target, conversion);
    const problem =
      source !== undefined
        ? `data source ${source}`
        : target.flag("hide")
          ? "hidden in Grafana"
          : queryProblem(expr);
    const refId = target.string("refId");
    if (problem !== undefined) {
      omissions.add("query", `${place} ${refId && `(${refId})`}`.trim(), problem);
      return [];
    }
    for (const name of ["interval", "exemplar"])
      if (target.flag(name)) omissions.addOption(place, `targets.${name}`);
    if ((target.number("intervalFactor") ?? 1) > 1) omissions.addOption(place, "targets.intervalFactor");

    let legend = withPlainVariables(target.string("legendFormat")).replace(/^__auto$/, "");
    let unit: BoardQuery["unit"] = "";
    // A query's column is named `Value` only in a table, or if the query has no legend.
    const isColumn =
      legend === "" || target.string("format") === "table" || panel.string("type").startsWith("table");
    const names = [
      legend,
      ...(isColumn ? [`Value #${refId}`, targets.length === 1 ? "Value" : ""] : []),
    ].filter(Boolean);
    for (const override of overrides) {
      const { matcher, property, value } = override;
      const ownUnit = property === "unit" ? unitFromGrafana(value) : undefined;
      const ownLegend = property === "displayName" ? legendOf(value) : undefined;
      const isMatch = (refId !== "" && matcher === refId) || matches(matcher, [legend, ...names]);
      if (!isMatch || (ownUnit ?? ownLegend) === undefined) continue;
      applied.add(override);
      legend = ownLegend ?? legend;
      unit = ownUnit ?? unit;
    }
    return { expr, legend: legend.slice(0, layoutLimits.titleCharacters), filter: "", unit };
  });
  for (const override of overrides)
    if (!applied.has(override)) omissions.addOption(place, `overrides: ${override.property}`);
  return queries;
}

/** Converts a display name. Returns undefined if it refers to a property of the series other than a label. */
function legendOf(displayName: string): string | undefined {
  const legend = withPlainVariables(displayName).replace(/\$\{__field\.labels\.(\w+)\}/g, "{{$1}}");
  return /\$\{?__/.test(legend) ? undefined : legend;
}

/** Of regular expressions, only alternatives of literal text are supported, so that the broker never runs one from a file. */
function matches(matcher: string, names: readonly string[]): boolean {
  if (!/^\/.+\/$|\.\*/.test(matcher)) return matcher !== "" && names.includes(matcher);
  const literals = matcher.replace(/^\/|\/$|\.\*|[()\\]/g, "").split("|");
  return literals.some((literal) => names.some((name) => `^${name}$`.includes(literal)));
}

/** Collects the overrides of all versions: renamed columns, field overrides, a graph's series and an old table's styles. */
function overridesOf(panel: Fields): Override[] {
  const renamed = panel
    .objects("transformations")
    .flatMap((each) => each.entries("options.renameByName"))
    .flatMap(([matcher, value]) =>
      typeof value === "string" && value !== "" ? { matcher, property: "displayName", value } : [],
    );
  const fields = panel.objects("fieldConfig.overrides").flatMap((override) =>
    override.objects("properties").map((each) => ({
      matcher: override.string("matcher.options"),
      property: each.string("id"),
      value: each.string("value"),
    })),
  );
  const rightUnit = panel.objects("yaxes")[1]?.string("format") ?? panel.strings("y_formats")[1] ?? "";
  const series = panel.objects("seriesOverrides").flatMap((override) => {
    const matcher = override.string("alias");
    const unit = override.number("yaxis") === 2 ? [{ matcher, property: "unit", value: rightUnit }] : [];
    return [...unit, ...unreadOverrides(override, matcher)];
  });
  const styles = panel.objects("styles").flatMap((style) => {
    const matcher = style.string("pattern");
    const settings = [
      { matcher, property: "unit", value: style.string("unit") },
      { matcher, property: "displayName", value: style.string("alias") },
    ];
    return [...settings.filter(({ value }) => value !== ""), ...unreadOverrides(style, matcher)];
  });
  // The last override wins, but the first style does.
  return [...renamed, ...fields, ...series, ...styles.reverse()];
}

function unreadOverrides(fields: Fields, matcher: string): Override[] {
  return fields
    .unread()
    .flatMap(([property]) => (property === "$$hashKey" ? [] : { matcher, property, value: "" }));
}
