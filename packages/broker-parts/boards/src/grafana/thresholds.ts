import type { BoardPanel, BoardThreshold } from "../layout.ts";
import type { FieldOptions } from "./field-options.ts";
import { Fields } from "./fields.ts";
import type { PanelReport } from "./omissions.ts";

/** Returns the tone that is closest to a colour, which is a name, `#rgb`, `#rrggbb` or `rgb(…)`. */
export function toneOf(colour: string): BoardThreshold["tone"] {
  if (/red|critical/.test(colour)) return "bad";
  if (/orange|yellow|warning/.test(colour)) return "warning";
  if (/green|^ok$/.test(colour)) return "good";
  const channels = colour.startsWith("#")
    ? colour.match(colour.length < 6 ? /\w/g : /\w\w/g)?.map((hex) => Number.parseInt(hex.padEnd(2, hex), 16))
    : colour.match(/[\d.]+/g)?.map(Number);
  const [red = 0, green = 0, blue = 0, alpha] = channels ?? [];
  if (alpha === 0 || Math.max(red, green) - blue < 40) return "neutral";
  if (green > red) return "good";
  return (green - blue) / (red - blue) < 0.25 ? "bad" : "warning";
}

/** The colour schemes that warn, with the tones of equal parts of the scale. */
const gradients = new Map<string, BoardThreshold["tone"][]>([
  ["continuous-GrYlRd", ["good", "warning", "bad"]],
  ["continuous-RdYlGr", ["bad", "warning", "good"]],
  ["continuous-BlYlRd", ["neutral", "warning", "bad"]],
  ["continuous-YlRd", ["warning", "bad"]],
]);

function isFixed(options: FieldOptions): boolean {
  return ["fixed", "shades"].includes(new Fields(options.get("color")).string("mode"));
}

/** Whether Grafana colours values. It also stores default thresholds in panels that do not use them. */
export function isColoured(panel: Fields, type: BoardPanel["type"], options: FieldOptions): boolean {
  const option = (id: string): Fields => new Fields(options.get(id));
  if (type === "timeseries")
    return (
      /line|area|dashed/.test(option("custom.thresholdsStyle").string("mode")) ||
      (option("color").string("mode") === "thresholds" &&
        panel.peek("fieldConfig.defaults.custom.gradientMode") === "scheme")
    );
  if (type === "table")
    return /color|gauge|basic/.test(
      option("custom.cellOptions").string("type") || JSON.stringify(options.get("custom.displayMode") ?? ""),
    );
  // The colours of slices only tell them apart.
  if (panel.string("type") === "piechart" && isFixed(options)) return false;
  return type === "gauge" || panel.string("options.colorMode") !== "none";
}

/** Converts the thresholds or the colour scheme of values that Grafana colours. */
export function thresholdsOf(
  options: FieldOptions,
  {
    type,
    unit,
    min = 0,
    max = unit === "ratio" ? 1 : unit === "percent" ? 100 : undefined,
  }: Pick<BoardPanel, "type" | "unit" | "min" | "max">,
  report: PanelReport,
): BoardThreshold[] {
  const scheme = (type !== "timeseries" && new Fields(options.get("color")).string("mode")) || "thresholds";
  if (isFixed(options) && type !== "timeseries") {
    const tone = toneOf(new Fields(options.get("color")).string("fixedColor"));
    return tone === "neutral" ? [] : [{ value: undefined, tone }];
  }
  const gradient = gradients.get(scheme);
  if (scheme !== "thresholds" && gradient === undefined) return [];
  const given = options.get("thresholds");
  const config = new Fields(Array.isArray(given) ? { steps: given } : given);
  const steps = (
    gradient?.map((tone, index) => ({ value: (100 * index) / gradient.length, tone })) ??
    config
      .objects("steps")
      .map((step) => ({ value: step.number("value"), tone: toneOf(step.string("color")) }))
  ).map((step, index) => (index === 0 ? { ...step, value: undefined } : step));
  if (steps.length < 2 || (gradient === undefined && config.string("mode") !== "percentage")) return steps;
  if (max === undefined) {
    report.meaning("colours relative to the highest value");
    return [];
  }
  return steps.map(({ value, tone }) => ({
    value: value === undefined ? value : min + ((max - min) * value) / 100,
    tone,
  }));
}
