import { type BoardPanel, layoutLimits } from "../layout.ts";
import { panelSchema, parseOrProblem } from "../layout-schema.ts";
import { type Conversion, foreignSource, withPlainVariables } from "./conversion.ts";
import { Fields, numberOf } from "./fields.ts";
import { queriesOf } from "./queries.ts";
import { thresholdsOf } from "./thresholds.ts";
import { unitFromGrafana } from "./units.ts";

const types = new Map<string, BoardPanel["type"]>([
  ["timeseries", "timeseries"],
  ["graph", "timeseries"],
  ["stat", "stat"],
  ["singlestat", "stat"],
  ["grafana-singlestat-panel", "stat"],
  ["gauge", "gauge"],
  ["bargauge", "gauge"],
  ["table", "table"],
  ["table-old", "table"],
]);

/** Types whose values a board can show in another form. */
const substitutes = new Map<string, BoardPanel["type"]>([
  ["piechart", "stat"],
  ["grafana-piechart-panel", "stat"],
  ["barchart", "timeseries"],
  ["state-timeline", "timeseries"],
  ["status-history", "timeseries"],
]);

const reducers = new Map<string, BoardPanel["reducer"]>([
  ["", "last"],
  ["last", "last"],
  ["lastNotNull", "last"],
  ["current", "last"],
  ["first", "first"],
  ["firstNotNull", "first"],
  ["mean", "mean"],
  ["avg", "mean"],
  ["min", "min"],
  ["max", "max"],
  ["sum", "sum"],
  ["total", "sum"],
]);

const booleanTexts = new Map([
  ["bool", ["False", "True"]],
  ["bool_yes_no", ["No", "Yes"]],
  ["bool_on_off", ["Off", "On"]],
]);

/** The height of a line of Grafana's grid, with its margin. */
const linePx = 38;

type ReportOmitted = (option: string) => void;

/** Returns the title of a panel or row. */
export function titleOf(fields: Fields): string {
  return withPlainVariables(fields.string("title")).trim().slice(0, layoutLimits.titleCharacters);
}

/**
 * Converts a panel, or reports why it is left out.
 *
 * @param rowHeightPx - the height of its row, before schema version 16
 */
export function convertPanel(
  panel: Fields,
  rowHeightPx: number | undefined,
  conversion: Conversion,
): BoardPanel | undefined {
  const place = titleOf(panel) || `#${panel.number("id") ?? "?"}`;
  const converted = panelOrProblem(panel, place, rowHeightPx ?? 250, conversion);
  if (typeof converted === "string") {
    conversion.omissions.add("panel", place, converted);
    return undefined;
  }
  conversion.omissions.addUnread(place, panel);
  return converted;
}

function panelOrProblem(
  panel: Fields,
  place: string,
  rowHeightPx: number,
  conversion: Conversion,
): BoardPanel | string {
  const omit: ReportOmitted = (option) => conversion.omissions.add("option", place, option);
  const original = panel.string("type");
  const type =
    panel.flag("gauge.show") && original.includes("singlestat")
      ? "gauge"
      : (types.get(original) ?? substitutes.get(original));
  if (type === undefined)
    return panel.flag("libraryPanel")
      ? "library panel that the file does not include"
      : `type ${original || "missing"}`;
  const source = foreignSource(panel, conversion);
  if (source !== undefined) return `data source ${source}`;
  const queries = queriesOf(panel, place, conversion);
  if (queries.length === 0) return "no usable query";
  if (substitutes.has(original)) omit(`type ${original} (shown as ${type})`);
  const transformations = panel.objects("transformations");
  for (const each of transformations) omit(`transformations: ${each.string("id")}`);

  // Grafana 6 has the options of fields in another place.
  const defaults =
    panel.peek("options.fieldOptions.defaults") && !panel.peek("fieldConfig")
      ? "options.fieldOptions.defaults"
      : "fieldConfig.defaults";
  const { unitId, ...bounds } = axisOf(panel, defaults, omit);
  const unit = unitFromGrafana(unitId);
  if (unit === undefined) omit(`unit: ${unitId}`);
  const scale = { type, unit: unit ?? "none", ...bounds };
  const clamp = (value: number, min: number): number => Math.min(24, Math.max(min, Math.round(value)));
  const [span = 4, heightPx = rowHeightPx] = [panel.number("span"), panel.number("height")];
  return parseOrProblem(panelSchema, "panel", {
    ...scale,
    title: titleOf(panel),
    description: descriptionOf(panel, omit),
    width: clamp(panel.number("gridPos.w") ?? span * 2, 2),
    height: clamp(panel.number("gridPos.h") ?? heightPx / linePx, type === "stat" ? 2 : 4),
    queries,
    thresholds: thresholdsOf(panel, defaults, scale),
    ...(type !== "timeseries" && {
      reducer: reducerOf(panel, omit),
      valueTexts: valueTextsOf(panel, defaults, unitId, omit),
    }),
    labels: type === "table" ? labelsOf(transformations) : [],
  });
}

/** Returns the labels that a table's transformations keep as columns, or none if they do not list them. */
function labelsOf(transformations: readonly Fields[]): string[] {
  const option = (name: string) =>
    new Map(transformations.flatMap((each) => each.entries(`options.${name}`)));
  const [renamed, excluded] = [[...option("renameByName")], option("excludeByName")];
  const included = transformations
    .flatMap((each) => each.strings("options.include.names"))
    .map((name) => renamed.find(([, title]) => title === name)?.[0] ?? name);
  const ordered = [...option("indexByName")]
    .sort(([, a], [, b]) => (numberOf(a) ?? 0) - (numberOf(b) ?? 0))
    .map(([name]) => name);
  const labels = (included.length > 0 ? included : ordered).filter(
    (name) => !excluded.get(name) && !/^(?:Time|Value)\b/.test(name),
  );
  // A join numbers the columns that several queries have.
  return [...new Set(labels.map((name) => name.replace(/ \d+$/, "")))].slice(0, layoutLimits.panelItems);
}

function axisOf(
  panel: Fields,
  defaults: string,
  omit: ReportOmitted,
): { unitId: string } & Pick<BoardPanel, "min" | "max"> {
  const [axis = new Fields({})] = panel.objects("yaxes");
  if ((axis.number("logBase") ?? 1) > 1) omit("yaxes.logBase");
  if (axis.flag("label")) omit("yaxes.label");
  const gauge = new Fields(panel.value("gauge"));
  const bound = (name: "min" | "max"): number | undefined =>
    axis.number(name) ??
    panel.number(`${defaults}.${name}`) ??
    (gauge.flag("show") ? gauge.number(`${name}Value`) : undefined);
  const unitIds = [
    panel.string(`${defaults}.unit`),
    axis.string("format"),
    panel.string("format"),
    panel.strings("y_formats")[0],
  ];
  return { unitId: unitIds.find(Boolean) ?? "", min: bound("min"), max: bound("max") };
}

/** Links become lines of the description, which is only ever shown as text. */
function descriptionOf(panel: Fields, omit: ReportOmitted): string {
  const links = panel.objects("links").map((link) => `${link.string("title")} ${link.string("url")}`);
  if (links.length > 0) omit("links (kept as text in the description)");
  const text = [panel.string("description"), ...links].join("\n").trim();
  if (text.length > layoutLimits.descriptionCharacters) omit("description (shortened)");
  return text.slice(0, layoutLimits.descriptionCharacters);
}

function reducerOf(panel: Fields, omit: ReportOmitted): BoardPanel["reducer"] {
  const [name = ""] = ["options.reduceOptions.calcs", "options.fieldOptions.calcs", "valueName"].flatMap(
    (path) => panel.strings(path),
  );
  // An instant query has a single value, whatever the calculation.
  if (panel.objects("targets").every((target) => target.flag("instant")) && reducers.has(name)) return "last";
  if (!reducers.has(name)) omit(`calculation: ${name} (shown as the last value)`);
  return reducers.get(name) ?? "last";
}

function valueTextsOf(
  panel: Fields,
  defaults: string,
  unitId: string,
  omit: ReportOmitted,
): BoardPanel["valueTexts"] {
  const mappings = [`${defaults}.mappings`, "valueMaps", "rangeMaps"].flatMap((path) => panel.objects(path));
  const pairs = mappings.flatMap((mapping): [unknown, string][] =>
    mapping.string("type") === "value"
      ? mapping.entries("options").map(([value, result]) => [value, new Fields(result).string("text")])
      : [[mapping.value("value"), mapping.string("text")]],
  );
  const texts = pairs
    .flatMap(([key, text]) => {
      const value = numberOf(key);
      return value === undefined || text === "" ? [] : { value, text };
    })
    .slice(0, layoutLimits.panelItems);
  if (texts.length < pairs.length) omit("mappings (of ranges, missing values or colours)");
  return texts.length > 0 ? texts : (booleanTexts.get(unitId) ?? []).map((text, value) => ({ value, text }));
}
