import { InvalidInputError } from "@mon/base/internal";
import { boardLimits } from "../board.ts";
import { type BoardLayout, type BoardVariable, layoutLimits, panelsOf } from "../layout.ts";
import { parseLayout } from "../layout-schema.ts";
import type { Conversion } from "./conversion.ts";
import { Fields } from "./fields.ts";
import { type Omission, Omissions } from "./omissions.ts";
import { convertPanel, titleOf } from "./panel.ts";
import { convertVariable } from "./variable.ts";

/** See `ConvertGrafanaDashboardResponse` in `board.proto`. */
export interface ConvertedDashboard {
  readonly name: string;
  readonly layout: BoardLayout;
  readonly omissions: Omission[];
  readonly panelsFound: number;
  readonly panelsConverted: number;
}

/** Returns why a string is not valid PromQL, or undefined if it is. */
type SyntaxCheck = (promql: string) => string | undefined;

interface GrafanaRow {
  readonly row: Fields;
  readonly panels: Fields[];
}

/** Converts a Grafana dashboard, or reads an exported board. @throws {RangeError} if it is neither, or too large for a board */
export function convertGrafanaDashboard(json: string, syntaxProblem: SyntaxCheck): ConvertedDashboard {
  const root = parseJson(json);
  if (Array.isArray(root.peek("layout.rows"))) return exportedBoard(root);
  const dashboard = dashboardOf(root);
  const name =
    titleOf(dashboard)
      .slice(0, boardLimits.nameCharacters)
      .replace(/[\p{Cc}\p{Cs}]/gu, " ")
      .trim() || "Grafana";
  const found = rowsOf(dashboard);
  const panelsFound = found.flatMap(({ panels }) => panels).length;
  if (panelsFound > layoutLimits.panels)
    throw new InvalidInputError(
      `a board holds at most ${layoutLimits.panels} panels, and the dashboard has ${panelsFound}: split it`,
    );

  const omissions = new Omissions();
  const inputs = inputsOf(dashboard);
  const converted = dashboard
    .objects("templating.list")
    .flatMap((each) => convertVariable(each, { omissions, inputs }) ?? []);
  const variables = new Map(converted.map((each) => [each.name, each]));
  const conversion: Conversion = {
    omissions,
    inputs,
    variables,
    queryProblem: (expr) => queryProblem(expr, variables, syntaxProblem),
  };
  const rows = found.map(({ row, panels }) => {
    const collapsed = row.flag("collapsed") || row.flag("collapse");
    const hasHeading = [row.string("type") === "row", row.flag("showTitle"), collapsed].includes(true);
    const title = titleOf(row);
    const inherited = { heightPx: row.number("height") ?? 250, repeat: row.string("repeat") };
    omissions.addUnread(title || name, row);
    return {
      title: hasHeading ? title : "",
      collapsed,
      panels: panels.flatMap((panel) => convertPanel(panel, inherited, conversion) ?? []),
    };
  });
  if (dashboard.objects("annotations.list").some((each) => !each.flag("builtIn")))
    omissions.addOption(name, "annotations");
  const from = dashboard.string("time.from");
  if (from !== "" && from !== "now-1h")
    omissions.add("option", name, `time.from: ${from} (the console's range applies)`);
  omissions.addUnread(name, dashboard);

  const layout = parseLayout({
    rows: rows.filter(({ panels }) => panels.length > 0),
    variables: [...variables.values()],
  });
  if (typeof layout === "string") throw new InvalidInputError(layout);
  return { name, layout, omissions: omissions.list(), panelsFound, panelsConverted: panelsOf(layout).length };
}

function exportedBoard(root: Fields): ConvertedDashboard {
  const layout = parseLayout(root.value("layout"));
  if (typeof layout === "string") throw new InvalidInputError(layout);
  const { length } = panelsOf(layout);
  return { name: root.string("name"), layout, omissions: [], panelsFound: length, panelsConverted: length };
}

function parseJson(json: string): Fields {
  try {
    // Trimming removes a byte order mark.
    return new Fields(JSON.parse(json.trimStart()));
  } catch (cause) {
    // The message may quote half of a surrogate pair, which gRPC cannot encode.
    const reason = String(Object(cause).message).toWellFormed();
    throw new InvalidInputError(`the dashboard is not valid JSON: ${reason}`, { cause });
  }
}

function dashboardOf(root: Fields): Fields {
  // Grafana's HTTP API and its resource format wrap the dashboard.
  const dashboard = [root, ...root.objects("dashboard"), ...root.objects("spec")].find(
    (each) => Array.isArray(each.peek("panels")) || Array.isArray(each.peek("rows")),
  );
  if (dashboard === undefined)
    throw new InvalidInputError(
      'the JSON has neither "panels" nor "rows": export the dashboard from Grafana with the Classic model',
    );
  return dashboard;
}

function inputsOf(dashboard: Fields): Map<string, string> {
  const sources = dashboard.objects("templating.list").filter((each) => each.string("type") === "datasource");
  return new Map(
    [...dashboard.objects("__inputs"), ...sources].map((each) => [
      each.string("name"),
      each.string("pluginId") || each.string("value") || each.string("query"),
    ]),
  );
}

/** Before schema version 16, rows contain their panels. Since then only collapsed rows do, and other panels follow their row. */
function rowsOf(dashboard: Fields): GrafanaRow[] {
  const library = new Map(
    dashboard.entries("__elements").map(([uid, element]) => [uid, new Fields(element).value("model")]),
  );
  const panelsIn = (parent: Fields): Fields[] =>
    parent
      .objects("panels")
      .map((own) => {
        const model = library.get(own.string("libraryPanel.uid"));
        const panel = model ? new Fields({ ...model, gridPos: own.peek("gridPos") }) : own;
        const position = new Fields(panel.value("gridPos"));
        return { panel, x: position.number("x") ?? 0, y: position.number("y") ?? 0 };
      })
      .sort((a, b) => a.y - b.y || a.x - b.x)
      .map(({ panel }) => panel);
  const rows: GrafanaRow[] = [{ row: new Fields({}), panels: [] }];
  for (const panel of panelsIn(dashboard)) {
    if (panel.string("type") === "row") rows.push({ row: panel, panels: panelsIn(panel) });
    else rows.at(-1)!.panels.push(panel);
  }
  return [...rows, ...dashboard.objects("rows").map((row) => ({ row, panels: panelsIn(row) }))];
}

const reference = /\$(?:\{(\w+)\}|([a-zA-Z_]\w*))/g;
const builtIn = /^__(?:interval|rate_interval|range)(?:_m?s)?$/;

function queryProblem(
  expr: string,
  variables: ReadonlyMap<string, BoardVariable>,
  syntaxProblem: SyntaxCheck,
): string | undefined {
  if (expr === "") return "no PromQL expression";
  if (expr.length > layoutLimits.queryCharacters)
    return `longer than ${layoutLimits.queryCharacters} characters`;
  for (const [, braced, name = braced!] of expr.matchAll(reference)) {
    // `label_replace` refers to the groups of its expression in the same way.
    const isGroup = /^\d/.test(name) || expr.includes(`<${name}>`);
    if (!variables.has(name) && !builtIn.test(name) && !isGroup) return `unknown variable $${name}`;
  }
  // The values of most variables are not known yet. Each may be a number or a name.
  const problemWith = (placeholder: string): string | undefined =>
    syntaxProblem(
      expr.replace(reference, (_, braced, name = braced) => {
        const value = variables.get(name)?.values.at(-1)?.slice(0, layoutLimits.titleCharacters);
        return builtIn.test(name) ? "60" : value === undefined || /[$\\]/.test(value) ? placeholder : value;
      }),
    );
  return problemWith("1") && problemWith("x");
}
