import type { BoardPanel, BoardTiming } from "../layout.ts";
import { calculationPattern, relativeTimePattern, stepPattern } from "../layout-schema.ts";
import { withPlainVariables } from "./conversion.ts";
import type { PanelSource } from "./display.ts";
import type { Fields } from "./fields.ts";
import { reducesSeries, transformationsOf } from "./transformations.ts";

const reducers = new Map<string, BoardPanel["reducer"]>([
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

/** Converts the time range and the step of a panel. */
export function timingOf({ panel, report }: PanelSource, targets: readonly Fields[]): BoardTiming {
  const checked = (name: string, written: string, pattern: RegExp): string | undefined => {
    // Old versions write a lower limit as `>1m`, and a number stands for seconds.
    const text = withPlainVariables(written).trim().replace(/^>/, "").replace(/^\d+$/, "$&s");
    if (pattern.test(text)) return text;
    if (text !== "") report.meaning(`${name}: ${text}`);
    return undefined;
  };
  const shared = panel.string("interval");
  const steps = new Set(targets.map((target) => target.string("interval") || shared));
  if (steps.size > 1)
    (targets.some(followsStep) ? report.meaning : report.style)(
      "targets.interval (the first applies to all queries)",
    );
  const points = Math.round(panel.number("maxDataPoints") ?? 0);
  return {
    range: checked("timeFrom", panel.string("timeFrom"), relativeTimePattern),
    shift: checked("timeShift", panel.string("timeShift"), relativeTimePattern),
    stepMin: checked("interval", [...steps].find(Boolean) ?? "", stepPattern),
    // For other queries, the limit only saves work.
    pointsMax: points > 0 && targets.some(followsStep) ? points : undefined,
  };
}

/** Converts the calculation that turns each series into one value. */
export function calculationOf(
  source: PanelSource,
  targets: readonly Fields[],
  { stepMin }: BoardTiming,
): Pick<BoardPanel, "reducer" | "calculation"> {
  const { panel, type, report } = source;
  const [name = "last", ...others] = calculationNames(source);
  if (type === "timeseries") return { reducer: "last" };
  for (const other of others) report.meaning(`calculation: ${other}`);
  const reducer = reducers.get(name);
  const instants = targets.filter((target) => target.flag("instant") && !target.flag("range")).length;
  const showsRows = panel.flag("options.reduceOptions.values");
  if (showsRows && instants < targets.length) report.meaning("all values (shown as the last value)");
  if (showsRows) return { reducer: "last" };
  if (reducer === "last")
    return type === "table" || instants > 0 ? { reducer } : { reducer, calculation: "lastNotNull" };

  // The result of a query in the format of a table has all series in one column.
  if (
    !panel.string("type").includes("singlestat") &&
    targets.some((target) => target.string("format") === "table")
  )
    report.meaning(`calculation: ${name} of all series (shown for each series)`);
  // An instant query has a single value, which is also its mean, its sum and so on.
  if (instants === targets.length && reducer !== undefined) return { reducer: "last" };
  if (reducer === undefined && !calculationPattern.test(name)) {
    report.meaning(`calculation: ${name} (shown as the last value)`);
    return { reducer: "last" };
  }
  if (instants > 0) report.meaning("targets.instant (evaluated over the time range)");
  if (panel.string("nullPointMode") === "null as zero") report.meaning("nullPointMode: null as zero");
  const hasStep = stepMin !== undefined && new Set(targets.map((each) => each.string("interval"))).size === 1;
  if (!hasStep && (name === "count" || (reducer === "sum" && !targets.every(followsStep))))
    report.meaning(`calculation: ${name} (depends on the number of steps)`);
  return reducer === undefined ? { reducer: "last", calculation: name } : { reducer };
}

/** Returns the names of the calculations of a panel, wherever its type and version store them. */
export function calculationNames({ panel, type }: PanelSource): string[] {
  const current = ["options.reduceOptions.calcs", "options.fieldOptions.calcs"].flatMap((path) =>
    panel.strings(path),
  );
  const legacy = panel.string("valueName");
  const columns = panel.objects("columns").map((column) => column.string("value"));
  if (type === "table")
    return panel.string("transform") === "timeseries_aggregations"
      ? columns
      : transformationsOf(panel)
          .filter(reducesSeries)
          .flatMap((each) => each.strings("options.reducers"));
  if (panel.string("type").includes("singlestat")) return legacy === "name" ? [] : [legacy || "avg"];
  return current.length > 0 || legacy === "" ? current.slice(0, 1) : [legacy];
}

function followsStep(target: Fields): boolean {
  return /\$\{?__interval/.test(withPlainVariables(target.string("expr")));
}
