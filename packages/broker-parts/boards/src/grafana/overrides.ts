import {
  axisOptions,
  colourOptions,
  type FieldOptions,
  legacyMappings,
  legacyThresholds,
  valueOptions,
} from "./field-options.ts";
import type { Fields } from "./fields.ts";
import { matchesNameOrPattern, matchesPattern } from "./names.ts";
import { type PanelReport, unreadOptions } from "./omissions.ts";

/** Options for some of the series or columns of a panel. */
export interface Override {
  /** Returns undefined if the conversion cannot evaluate the condition. */
  readonly matches: (names: readonly string[], refId: string) => boolean | undefined;
  readonly options: FieldOptions;
  /** Whether it may refer to series whose names are only known from the data. */
  readonly isByName: boolean;
}

const supported = [...valueOptions, ...colourOptions, "displayName", "custom.hidden"];

/** Collects the overrides of all versions: field overrides, a graph's series and an old table's styles. The last one wins. */
export function overridesOf(panel: Fields): Override[] {
  const type = panel.string("type");
  const fields = panel.objects("fieldConfig.overrides").map(fieldOverride);
  const series = panel.objects("seriesOverrides").map((each) => seriesOverride(each, panel));
  const styles = panel.objects("styles").map(columnStyle).reverse();
  return [...fields, ...(type === "graph" ? series : []), ...(type.startsWith("table") ? styles : [])];
}

/** Reports the options of an override that are lost. @param isResolved - whether it is known which queries it applies to */
export function reportOverride({ options }: Override, isResolved: boolean, report: PanelReport): void {
  for (const [id, value] of options) {
    if (isResolved ? supported.includes(id) : value === undefined && id !== "unit") continue;
    const coloursCells =
      /^custom\.(?:cellOptions|displayMode)$/.test(id) && /color|gauge/.test(JSON.stringify(value));
    (coloursCells ? report.meaning : report.option)(`overrides: ${id}`);
  }
}

function fieldOverride(override: Fields): Override {
  const [id, text] = [override.string("matcher.id"), override.string("matcher.options")];
  const matches: Override["matches"] = (names, refId) => {
    switch (id) {
      case "byName":
        return names.includes(text);
      case "byRegexp":
        return matchesPattern(text, names);
      case "byFrameRefID":
        return matchesNameOrPattern(text, [refId]);
      case "byType":
        return text === "number";
      case "byNames":
        return override.string("matcher.options.mode") === "exclude"
          ? undefined
          : override.strings("matcher.options.names").some((name) => names.includes(name));
      default:
        return undefined;
    }
  };
  return {
    matches,
    options: new Map(override.objects("properties").map((each) => [each.string("id"), each.value("value")])),
    isByName: id !== "byFrameRefID" && id !== "byType" && !/^(?:Time|Value #\w+)$/.test(text),
  };
}

function seriesOverride(override: Fields, panel: Fields): Override {
  const alias = override.string("alias");
  const axis = override.number("yaxis") === 2 ? Object.entries(axisOptions(panel, 1)) : [];
  return {
    matches: (names) => matchesNameOrPattern(alias, names),
    options: new Map([...axis, ...unreadOptions(override).map((id) => [id, true] as const)]),
    isByName: true,
  };
}

/** Only the first style that matches a column applies, so each one sets all options. */
function columnStyle(style: Fields): Override {
  const type = style.string("type");
  const options = {
    unit: type === "date" ? "dateTimeAsIso" : type === "string" ? "none" : style.value("unit"),
    decimals: type === "string" ? undefined : style.value("decimals"),
    displayName: style.value("alias"),
    mappings: type === "string" ? legacyMappings(style) : undefined,
    thresholds: legacyThresholds(style.value("thresholds"), style.strings("colors")),
    "custom.displayMode": style.flag("colorMode") ? "color-text" : undefined,
    "custom.hidden": type === "hidden",
  };
  return {
    matches: (names) => matchesPattern(style.string("pattern"), names),
    options: new Map(Object.entries(options)),
    isByName: false,
  };
}
