import type { Fields } from "./fields.ts";

const kinds = ["panel", "query", "variable", "option", "style"] as const;

/** A part of a dashboard that the board does not have. See `BoardOmission` in `board.proto`. */
export interface Omission {
  readonly kind: (typeof kinds)[number];
  readonly detail: string;
  readonly places: string[];
}

/** Fields that hold identifiers or the state of Grafana's editor, and have no effect on what a dashboard shows. */
const bookkeeping =
  /^(?:__\w+|\$\$hashKey|id|uid|key|gnetId|(?:plugin|schema)?[vV]ersion|revision|iteration|editable|error|isNew|datasource|scopedVars|repeatIteration|mappingTypes?|renderer|definition|index|state|targets|allFormat|multiFormat|cacheTimeout|queryCachingTTL|libraryPanel|repeatPanelId|repeatedByRow)(?:\.|$)/;

/** Settings that describe what a board does anyway. */
const equivalents = new Set([
  "custom.drawStyle=line",
  "custom.lineInterpolation=linear",
  "custom.lineStyle.fill=solid",
  "custom.scaleDistribution.type=linear",
  "custom.stacking.group=A",
  "options.legend.showLegend=true",
  "options.legend.displayMode=list",
  "options.legend.placement=bottom",
  "options.showHeader=true",
  "unitScale=true",
  "lines=true",
  "legend.show=true",
  "nullPointMode=null",
  "xaxis.show=true",
  "xaxis.mode=time",
  "fiscalYearStartMonth=0",
  "timezone=browser",
  "time.to=now",
]);

/** Options that change no value and no warning colour. The conversion itself reports the exceptions, such as stacking in percent. */
const appearance = [
  /colou?r|font|fill|width|size|sizing|height|align|tooltip|crosshair|legend|point|line|dash|gradient|axis|transparent|style|cell|link/i,
  /^(?:overrides: )?(?:custom|options|grid|sort|timepicker|combine)\b/,
  /^(?:overrides: )?(?:bars|stack|zindex|transform|displayName|description|filterable|fieldMinMax|unitScale|actions|hiddenSeries)$/,
  /^(?:[hwxy]|s?paceLength|span|minSpan|maxPerRow|repeatDirection|hideTimeOverride|scroll|showHeader|pieType|timeRegions)$/,
  /^(?:tags|refresh|liveNow|preload|weekStart|timezone|hideControls|annotations|allowCustomValue|tag\w*Query|targets\.\w+)$/,
];

/** Reports what one panel lacks. */
export interface PanelReport {
  /** The changes of meaning so far, which the panel will show to its viewers. */
  readonly differences: Set<string>;
  meaning(detail: string): void;
  style(detail: string): void;
  /** Reports an option as one or the other. An unknown option counts as a change of meaning. */
  option(name: string): void;
}

function isStyle(name: string): boolean {
  return appearance.some((pattern) => pattern.test(name));
}

/** Returns the names of the options that have an effect in Grafana, and that the conversion has not read. */
export function unreadOptions(fields: Fields): string[] {
  return fields.unread().flatMap(([path, value]) => {
    const name = path.replace("fieldConfig.defaults.", "").replace(/^(aliasColors|alert)\..*/, "$1");
    const isEquivalent = typeof value !== "object" && equivalents.has(`${name}=${value}`);
    return bookkeeping.test(name) || isEquivalent ? [] : name;
  });
}

/** Collects what a conversion leaves out, with one entry for all places that lack the same thing. */
export class Omissions {
  readonly #entries = new Map<string, Omission>();

  add(kind: Omission["kind"], place: string, detail: string): void {
    const key = `${kind} ${detail}`;
    const entry = this.#entries.get(key) ?? { kind, detail, places: [] };
    this.#entries.set(key, entry);
    if (kind === "panel" || entry.places.at(-1) !== place) entry.places.push(place);
  }

  addOption(place: string, name: string): void {
    this.add(isStyle(name) ? "style" : "option", place, name);
  }

  addUnread(place: string, fields: Fields): void {
    for (const name of unreadOptions(fields)) this.addOption(place, name);
  }

  ofPanel(place: string): PanelReport {
    const differences = new Set<string>();
    const style = (detail: string): void => this.add("style", place, detail);
    const meaning = (detail: string): void => {
      differences.add(detail);
      this.add("option", place, detail);
    };
    return { differences, meaning, style, option: (name) => (isStyle(name) ? style : meaning)(name) };
  }

  /** Returns the entries, the most serious kind first. */
  list(): Omission[] {
    return kinds.flatMap((kind) => [...this.#entries.values()].filter((entry) => entry.kind === kind));
  }
}
