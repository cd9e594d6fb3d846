import type { BoardDisplay, BoardPanel, BoardThreshold } from "@mon/proto";
import type { Format } from "../../i18n/format.ts";
import type { Unit } from "../../i18n/unit.ts";

/** A timestamp is in milliseconds since the Unix epoch. */
export type PanelUnit = Unit | "timestamp";

interface Mapping {
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  readonly text: string;
  readonly tone: string;
}

/** All settings that apply to the values of one query. */
export type Display = Omit<BoardDisplay, "$typeName" | "mappings"> & {
  readonly mappings: readonly Mapping[];
};

/** Combines the settings of a query with those of its panel. */
export function displayOf(
  { min, max, thresholds, valueTexts, display, queries }: BoardPanel,
  queryIndex: number,
): Display {
  const given = (settings: object = {}): object =>
    Object.fromEntries(
      Object.entries(settings).filter(([, value]) =>
        Array.isArray(value) ? value.length > 0 : value !== undefined,
      ),
    );
  const texts = valueTexts.map(({ value, text }) => ({ from: value, to: value, text, tone: "" }));
  const mappings = [...(display?.mappings ?? []), ...texts];
  return { min, max, thresholds, ...given(display), mappings, ...given(queries[queryIndex]?.display) };
}

function mappingOf(value: number | undefined, { mappings, missing }: Display): Mapping | undefined {
  return value === undefined
    ? missing
    : mappings.find(({ from = value, to = value }) => from <= value && value <= to);
}

/** Returns the tone of a value's mapping, or else that of the highest threshold that it reaches. */
export function toneOf(value: number | undefined, display: Display): string {
  const start = (threshold: BoardThreshold): number => threshold.value ?? -Number.MAX_VALUE;
  const reached = display.thresholds.filter((each) => value !== undefined && value >= start(each));
  return (
    mappingOf(value, display)?.tone || reached.sort((a, b) => start(a) - start(b)).at(-1)?.tone || "neutral"
  );
}

export function textOf(value: number | undefined, unit: PanelUnit, display: Display, format: Format): string {
  const text = display.text || mappingOf(value, display)?.text;
  if (text) return text;
  if (unit !== "timestamp") return format.value(value, unit, display);
  return value === undefined || Number.isNaN(new Date(value).getTime())
    ? format.value(value)
    : format.dateTime(value);
}
