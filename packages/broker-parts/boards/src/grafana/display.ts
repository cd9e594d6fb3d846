import {
  type BoardDisplay,
  type BoardMapping,
  type BoardPanel,
  type BoardUnit,
  layoutLimits,
} from "../layout.ts";
import type { FieldOptions } from "./field-options.ts";
import { Fields, numberOf } from "./fields.ts";
import type { PanelReport } from "./omissions.ts";
import { isColoured, thresholdsOf, toneOf } from "./thresholds.ts";
import { type UnitFormat, unitFromGrafana } from "./units.ts";

/** The panel that is being converted. */
export interface PanelSource {
  readonly panel: Fields;
  /** The type that it gets on the board. */
  readonly type: BoardPanel["type"];
  readonly report: PanelReport;
}

/** Everything that decides how a value is shown. */
export interface ValueDisplay extends BoardDisplay {
  readonly unit: BoardUnit;
}

const booleanTexts = new Map([
  ["bool", ["False", "True"]],
  ["bool_yes_no", ["No", "Yes"]],
  ["bool_on_off", ["Off", "On"]],
]);
/** It matches all values and changes none. */
const noMapping: BoardMapping = { text: "", tone: "" };

/** Converts the options of a panel, or those of one of its queries. */
export function displayOf(options: FieldOptions, { panel, type, report }: PanelSource): ValueDisplay {
  const fields = new Fields(Object.fromEntries(options));
  const unitId = shortened(fields.string("unit"));
  const known = unitFromGrafana(unitId);
  // Grafana also appends a unit that it does not know. A plural such as `threads` is unlikely to be one of its ids.
  if (known === undefined)
    (/^[a-z]{4,}s$/.test(unitId) && !/(?:ticks|flops)$/.test(unitId) ? report.style : report.meaning)(
      `unit: ${unitId}`,
    );
  const format: UnitFormat = known ?? { unit: "none", scale: "none", suffix: shortened(` ${unitId}`) };
  const [min, max, decimals] = ["min", "max", "decimals"].map((id) => fields.number(id));
  const hasColours = isColoured(panel, type, options);
  return {
    ...format,
    prefix: shortened(fields.string("prefix") + (format.prefix ?? "")) || undefined,
    suffix: shortened((format.suffix ?? "") + fields.string("postfix")) || undefined,
    decimals: decimals === undefined ? undefined : Math.min(20, Math.max(0, Math.round(decimals))),
    min,
    max,
    thresholds: hasColours ? thresholdsOf(options, { type, unit: format.unit, min, max }, report) : [],
    ...(type !== "timeseries" && mappingsOf(fields, hasColours, report)),
  };
}

/** Returns the settings that a query needs in order to differ from its panel. */
export function displayBeyond(own: ValueDisplay, panel: ValueDisplay): BoardDisplay {
  // An absent setting would be inherited, so the defaults are written out.
  const explicit = ({ unit: _, scale = "auto", prefix = "", suffix = "", ...display }: ValueDisplay) => ({
    ...display,
    scale,
    prefix,
    suffix,
    thresholds: display.thresholds?.length ? display.thresholds : [{ tone: "neutral" }],
    mappings: display.mappings?.length ? display.mappings : [noMapping],
  });
  const inherited = new Map(Object.entries(explicit(panel)));
  return Object.fromEntries(
    Object.entries(explicit(own)).filter(
      ([key, value]) => JSON.stringify(value) !== JSON.stringify(inherited.get(key)),
    ),
  );
}

/** Cuts a string to the length of a title. */
export function shortened(text: string): string {
  return text.slice(0, layoutLimits.titleCharacters).toWellFormed();
}

function mappingsOf(options: Fields, hasColours: boolean, report: PanelReport): BoardDisplay {
  const mappings: BoardMapping[] = [];
  let missing: BoardMapping | undefined;
  const add = (lowest: unknown, highest: unknown, result: Fields): void => {
    const colour = hasColours ? result.string("color") : "";
    const shown: BoardMapping = {
      text: shortened(result.string("text")),
      tone: colour === "" ? "" : toneOf(colour),
    };
    const [from, to] = [numberOf(lowest), numberOf(highest)];
    if ((from ?? to) !== undefined) mappings.push({ from, to, ...shown });
    else if (typeof lowest === "string" && /^(?:null|nan)/i.test(lowest)) missing ??= shown;
    else if (lowest) report.meaning("mappings of texts");
  };
  for (const mapping of options.objects("mappings")) {
    const type = mapping.value("type");
    const result = new Fields(mapping.value("options.result"));
    if (type === "value")
      for (const [value, each] of mapping.entries("options")) add(value, value, new Fields(each));
    else if (type === "range") add(mapping.value("options.from"), mapping.value("options.to"), result);
    else if (type === "special") add(mapping.value("options.match"), undefined, result);
    else if (typeof type === "string") report.meaning(`mappings: ${type}`);
    // Before Grafana 8, the type is a number or absent.
    else if (type === 2 || mapping.value("value") === undefined)
      add(mapping.value("from"), mapping.value("to"), mapping);
    else add(mapping.value("value"), mapping.value("value"), mapping);
  }
  const [no, yes = ""] = booleanTexts.get(options.string("unit")) ?? [];
  if (no !== undefined) mappings.push({ from: 0, to: 0, text: no, tone: "" }, { text: yes, tone: "" });
  if (mappings.length > layoutLimits.panelItems)
    report.meaning(`mappings after the first ${layoutLimits.panelItems}`);
  const text = shortened(options.string("noValue") || `${options.number("noValue") ?? ""}`);
  return {
    mappings: mappings.slice(0, layoutLimits.panelItems),
    missing: missing ?? (text === "" ? undefined : { text, tone: "" }),
  };
}
