import type { BoardPanel, BoardThreshold } from "../layout.ts";
import { type Fields, numberOf } from "./fields.ts";

/** Returns the tone that is closest to a colour, which is a name, `#rrggbb` or `rgb(…)`. */
function toneOf(colour: string): BoardThreshold["tone"] {
  if (/red|critical/.test(colour)) return "bad";
  if (/orange|yellow|warning/.test(colour)) return "warning";
  if (/green|^ok$/.test(colour)) return "good";
  const channels = colour.startsWith("#")
    ? colour.match(/\w\w/g)?.map((hex) => Number.parseInt(hex, 16))
    : colour.match(/[\d.]+/g)?.map(Number);
  const [red = 0, green = 0, blue = 0] = channels ?? [];
  if (Math.max(red, green) - blue < 40) return "neutral";
  if (green > red) return "good";
  return (green - blue) / (red - blue) < 0.25 ? "bad" : "warning";
}

/**
 * Returns the thresholds that Grafana shows. It also stores default thresholds in panels that do not use them.
 *
 * @param defaults - the path of the panel's field options
 */
export function thresholdsOf(
  panel: Fields,
  defaults: string,
  {
    type,
    unit,
    min = 0,
    max = unit === "ratio" ? 1 : 100,
  }: Pick<BoardPanel, "type" | "unit" | "min" | "max">,
): BoardThreshold[] {
  const legacy = panel.string("thresholds");
  if (legacy !== "") {
    const colours = panel.strings("colors");
    if (type !== "gauge" && !panel.flag("colorValue") && !panel.flag("colorBackground")) return [];
    const values = [undefined, ...legacy.split(",").flatMap((each) => numberOf(each) ?? [])];
    return values.map((value, index) => ({ value, tone: toneOf(colours[index] ?? "") }));
  }
  if (panel.string("type") === "graph") {
    return [
      ...panel.objects("thresholds").map((each) => ({
        value: each.number("value"),
        tone: toneOf(each.string("lineColor") || each.string("colorMode")),
      })),
      ...[1, 2].map((index) => ({
        value: panel.number(`grid.threshold${index}`),
        tone: toneOf(panel.string(`grid.threshold${index}Color`)),
      })),
    ].filter(({ value }) => value !== undefined);
  }
  const path = `${defaults}.thresholds`;
  const steps = panel.objects(Array.isArray(panel.value(path)) ? path : `${path}.steps`);
  if (!showsThresholds(panel, defaults, type)) return [];
  const isRelative = panel.string(`${path}.mode`) === "percentage";
  return steps.map((step, index) => {
    const value = index === 0 ? undefined : step.number("value");
    return {
      value: isRelative && value !== undefined ? min + ((max - min) * value) / 100 : value,
      tone: toneOf(step.string("color")),
    };
  });
}

function showsThresholds(panel: Fields, defaults: string, type: BoardPanel["type"]): boolean {
  if (type === "timeseries")
    return /line|area|dashed/.test(panel.string(`${defaults}.custom.thresholdsStyle.mode`));
  if (type === "table")
    return /color|gauge/.test(
      panel.string(`${defaults}.custom.cellOptions.type`) + panel.string(`${defaults}.custom.displayMode`),
    );
  return (
    (panel.peek(`${defaults}.color.mode`) ?? "thresholds") === "thresholds" &&
    panel.string("options.colorMode") !== "none"
  );
}
