import { type BoardPanel, layoutLimits } from "../layout.ts";
import { panelSchema, parseOrProblem } from "../layout-schema.ts";
import { calculationOf, timingOf } from "./calculation.ts";
import { type Conversion, foreignSource, withPlainVariables } from "./conversion.ts";
import { displayOf, type PanelSource, shortened } from "./display.ts";
import { defaultsOf, type FieldOptions } from "./field-options.ts";
import type { Fields } from "./fields.ts";
import { unreadOptions } from "./omissions.ts";
import { queriesOf, usableTargets } from "./queries.ts";
import { labelsOf, replacesResults, reportTransformations, transformationsOf } from "./transformations.ts";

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

/** The height of a line of Grafana's grid, with its margin. */
const linePx = 38;

/** What a panel takes from its row. */
interface RowOptions {
  /** Rows have a height before schema version 16. */
  readonly heightPx: number;
  /** The variable for whose values the row is repeated. */
  readonly repeat: string;
}

/** Returns the title of a panel or row. */
export function titleOf(fields: Fields): string {
  return withPlainVariables(fields.string("title")).trim().slice(0, layoutLimits.titleCharacters);
}

/** Converts a panel, or reports why it is left out. */
export function convertPanel(panel: Fields, row: RowOptions, conversion: Conversion): BoardPanel | undefined {
  const place = titleOf(panel) || `#${panel.number("id") ?? "?"}`;
  const converted = panelOrProblem(panel, place, row, conversion);
  if (typeof converted !== "string") return converted;
  conversion.omissions.add("panel", place, converted);
  return undefined;
}

function panelOrProblem(
  panel: Fields,
  place: string,
  row: RowOptions,
  conversion: Conversion,
): BoardPanel | string {
  const original = panel.string("type");
  const type =
    panel.flag("gauge.show") && original.includes("singlestat")
      ? "gauge"
      : (types.get(original) ?? substitutes.get(original));
  if (type === undefined)
    return panel.flag("libraryPanel")
      ? "library panel that the file does not include"
      : `type ${original || "missing"}`;
  const foreign = foreignSource(panel, conversion);
  if (foreign !== undefined) return `data source ${foreign}`;
  const report = conversion.omissions.ofPanel(place);
  const source = { panel, type, report };
  const targets = usableTargets(source, place, conversion);
  if (targets.length === 0) return "no usable query";
  reportTransformations(source);
  reportDrawing(source);
  for (const name of [row.repeat, panel.string("repeat")]) {
    const variable = conversion.variables.get(name);
    if (variable?.multiple || variable?.offersAll)
      report.meaning(`repeat (one panel for all chosen values of $${name})`);
  }

  const stored = defaultsOf(panel);
  const defaults: FieldOptions = replacesResults(panel) ? new Map() : stored;
  const timing = timingOf(source, targets);
  const clamp = (value: number, min: number): number => Math.min(24, Math.max(min, Math.round(value)));
  const [span = 4, heightPx = row.heightPx] = [panel.number("span"), panel.number("height")];
  const converted = {
    type,
    title: titleOf(panel),
    description: descriptionOf(source),
    width: clamp(panel.number("gridPos.w") ?? span * 2, 2),
    height: clamp(panel.number("gridPos.h") ?? heightPx / linePx, type === "stat" ? 2 : 4),
    queries: queriesOf(source, targets, defaults),
    labels: type === "table" ? labelsOf(transformationsOf(panel)) : [],
    timing,
    ...calculationOf(source, targets, timing),
    ...valueSettingsOf(source, defaults),
  };
  for (const name of unreadOptions(panel)) report.option(name);
  const differences = [...report.differences].slice(0, layoutLimits.panelItems).map(shortened);
  return parseOrProblem(panelSchema, "panel", { ...converted, differences });
}

/** Mappings that only name single values become `valueTexts`, which all releases show. */
function valueSettingsOf(source: PanelSource, defaults: FieldOptions): Partial<BoardPanel> {
  const { unit, min, max, thresholds = [], mappings = [], ...display } = displayOf(defaults, source);
  const valueTexts = mappings.flatMap(({ from, to, text, tone }) =>
    from !== undefined && from === to && text !== "" && tone === "" ? { value: from, text } : [],
  );
  return {
    unit,
    min,
    max,
    thresholds,
    ...(valueTexts.length === mappings.length
      ? { valueTexts, display }
      : { display: { ...display, mappings } }),
  };
}

/** Reports the ways of drawing that boards do not have. */
function reportDrawing({ panel, type, report }: PanelSource): void {
  const original = panel.string("type");
  if (substitutes.has(original))
    (type === "stat" ? report.style : report.meaning)(`type ${original} (shown as ${type})`);
  const isShare =
    (panel.flag("percentage") && panel.peek("stack")) ||
    panel.peek("fieldConfig.defaults.custom.stacking.mode") === "percent";
  if (type !== "timeseries") return;
  if (isShare) report.meaning("stacking in percent (each line has its own value)");
  if (!["", "time"].includes(panel.string("xaxis.mode"))) report.meaning("xaxis.mode (shown over time)");
  if (panel.objects("fieldConfig.defaults.mappings").length > 0) report.style("mappings in a chart");
  const [axis] = panel.objects("yaxes");
  if ((axis?.number("logBase") ?? 1) > 1) report.style("yaxes.logBase");
  if (axis?.flag("label")) report.style("yaxes.label");
}

/** Links become lines of the description, which is only ever shown as text. */
function descriptionOf({ panel, report }: PanelSource): string {
  const links = panel.objects("links").map((link) => `${link.string("title")} ${link.string("url")}`);
  if (links.length > 0) report.style("links (kept as text in the description)");
  const text = [panel.string("description"), ...links].join("\n").trim();
  if (text.length > layoutLimits.descriptionCharacters) report.style("description (shortened)");
  return text.slice(0, layoutLimits.descriptionCharacters);
}
