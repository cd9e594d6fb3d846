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
  /^(?:__\w+|\$\$hashKey|id|uid|key|gnetId|(?:plugin|schema)?[vV]ersion|revision|iteration|editable|error|isNew|datasource|scopedVars|repeatIteration|mappingTypes?|renderer|definition|index|state|targets|allFormat|multiFormat)(?:\.|$)/;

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
]);

/** Options that change how values look, but not which values are shown or where they are drawn. */
const appearance =
  /colou?r|font|fill|width|size|sizing|height|align|tooltip|crosshair|legend|point(?!Mode|s$)|showPoints|line|dash|gradient|axis|decimals|transparent|style|cell|paceLength|minSpan|maxPerRow|repeatDirection|^options\.(?!reduceOptions|sortBy|footer\.show)/i;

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
    this.add(appearance.test(name) ? "style" : "option", place, name);
  }

  addUnread(place: string, fields: Fields): void {
    for (const [path, value] of fields.unread()) {
      const name = path.replace("fieldConfig.defaults.", "").replace(/^(aliasColors)\..*/, "$1");
      const isEquivalent = typeof value !== "object" && equivalents.has(`${name}=${value}`);
      if (!bookkeeping.test(name) && !isEquivalent) this.addOption(place, name);
    }
  }

  /** Returns the entries, the most serious kind first. */
  list(): Omission[] {
    return kinds.flatMap((kind) => [...this.#entries.values()].filter((entry) => entry.kind === kind));
  }
}
