import { Fields, numberOf } from "./fields.ts";

/** The options of a series or a column by their ids, in the form that current versions of Grafana use. */
export type FieldOptions = ReadonlyMap<string, unknown>;

/** The options that decide which number is shown, and in which colour. */
export const valueOptions: readonly string[] = [
  "unit",
  "decimals",
  "min",
  "max",
  "noValue",
  "mappings",
  "thresholds",
];
/** The options that decide whether the colours of thresholds are shown. */
export const colourOptions: readonly string[] = [
  "color",
  "custom.cellOptions",
  "custom.displayMode",
  "custom.thresholdsStyle",
];

/** The options of graphs and singlestats. They remain in the JSON after a change of the type, without an effect. */
const legacyOptions = [
  "format",
  "decimals",
  "thresholds",
  "gauge",
  "valueMaps",
  "rangeMaps",
  "yaxes",
  "y_formats",
  "prefix",
  "postfix",
];

/** Returns the options that apply to all series of a panel, wherever its type and version store them. */
export function defaultsOf(panel: Fields): FieldOptions {
  // Grafana 6 has the options of fields in another place.
  const path =
    panel.peek("options.fieldOptions") && !panel.peek("fieldConfig")
      ? "options.fieldOptions.defaults"
      : "fieldConfig.defaults";
  const current = [...valueOptions, ...colourOptions, "displayName"].flatMap((id) => {
    const value = panel.value(`${path}.${id}`) ?? panel.peek(`options.fieldOptions.${id}`) ?? "";
    return value === "" ? [] : [[id, value] as const];
  });
  for (const name of legacyOptions) panel.value(name);
  const type = panel.string("type");
  if (type === "graph")
    return new Map([
      ...Object.entries({ ...axisOptions(panel, 0), decimals: panel.value("decimals") }),
      ...current.filter(([id]) => id === "unit" || id === "displayName"),
    ]);
  return new Map(/singlestat|piechart-panel/.test(type) ? Object.entries(singlestatOptions(panel)) : current);
}

/** Returns the options of a graph's left or right axis. */
export function axisOptions(panel: Fields, index: 0 | 1): Record<string, unknown> {
  const axis = panel.objects("yaxes")[index] ?? new Fields({});
  return {
    unit: axis.string("format") || panel.strings("y_formats")[index] || panel.string("format") || "short",
    min: axis.number("min"),
    max: axis.number("max"),
    ...graphThresholds(panel, index),
  };
}

/** Converts the limits and the colours of a singlestat or of an old table's column. */
export function legacyThresholds(limits: unknown, colours: readonly string[]): object {
  const values = [limits]
    .flat()
    .flatMap((each) => (typeof each === "string" ? each.split(",") : each))
    .flatMap((each) => numberOf(each) ?? []);
  const palette = colours.length > 0 ? colours : ["green", "orange", "red"];
  return {
    steps:
      values.length === 0 ? [] : [null, ...values].map((value, index) => ({ value, color: palette[index] })),
  };
}

/** Returns those mappings of a singlestat or of an old table's column that are in use. */
export function legacyMappings(fields: Fields): unknown {
  return fields.value(fields.number("mappingType") === 2 ? "rangeMaps" : "valueMaps");
}

/** Converts the horizontal lines on a graph's left or right axis. */
function graphThresholds(panel: Fields, index: 0 | 1): object {
  const lines = panel
    .objects("thresholds")
    .filter((each) => Number(each.string("yaxis") === "right") === index)
    .map((each) => ({
      value: each.number("value"),
      color: each.string("lineColor") || each.string("colorMode"),
    }));
  for (const name of index === 0 ? ["grid.threshold1", "grid.threshold2"] : [])
    lines.push({ value: panel.number(name), color: panel.string(`${name}Color`) });
  const steps = lines.filter(({ value }) => value !== undefined);
  return steps.length === 0
    ? { thresholds: undefined }
    : { thresholds: { steps: [{}, ...steps] }, "custom.thresholdsStyle": { mode: "line" } };
}

function singlestatOptions(panel: Fields): Record<string, unknown> {
  const isColoured = ["gauge.show", "colorValue", "colorBackground"].some((path) => panel.flag(path));
  return {
    unit: panel.value("format"),
    decimals: panel.value("decimals"),
    prefix: panel.value("prefix"),
    postfix: panel.value("postfix"),
    mappings: legacyMappings(panel),
    ...(isColoured && { thresholds: legacyThresholds(panel.value("thresholds"), panel.strings("colors")) }),
    ...(panel.flag("gauge.show") && {
      min: panel.value("gauge.minValue"),
      max: panel.value("gauge.maxValue"),
    }),
  };
}
