import { Buffer } from "node:buffer";
import { z } from "zod";
import {
  type BoardLayout,
  type BoardPanel,
  type BoardVariable,
  boardUnits,
  layoutLimits,
  panelsOf,
} from "./layout.ts";

const text = (characters: number) => z.string().max(characters).default("");
const list = <Item extends z.ZodType>(item: Item, length: number = layoutLimits.panelItems) =>
  z.array(item).max(length).default([]);
/** Protobuf has the empty string or zero for a field that was not set. */
const orDefault = <Schema extends z.ZodType>(schema: Schema, fallback: z.output<Schema>) =>
  z.preprocess((value) => value || fallback, schema);

const title = text(layoutLimits.titleCharacters);
const expression = text(layoutLimits.queryCharacters);
const unit = z.enum(boardUnits).default("");
const flag = z.boolean().default(false);

const tones = ["neutral", "good", "warning", "bad"] as const;
const bound = z.number().optional();
const threshold = z.object({ value: bound, tone: orDefault(z.enum(tones), "neutral") });
const mapping = z.object({ from: bound, to: bound, text: title, tone: z.enum(["", ...tones]).default("") });

/** The calculations that a panel can have in place of its reducer. */
export const calculationPattern: RegExp =
  /^(?:lastNotNull|delta|diff|diffperc|range|count|changeCount|distinctCount|variance|stdDev|median|p[1-9]\d?)$/;
/** A duration, the start of a calendar period, both, or a string with a variable. */
export const relativeTimePattern: RegExp = /^(?:now-)?\d{1,6}[smhdwMy](?:\/[hdwMy])?$|^now\/[hdwMy]$|\$/;
export const stepPattern: RegExp = /^(?:\d{1,6}[smhdw])+$|\$/;

const optionalText = z.string().max(layoutLimits.titleCharacters);
const optionalList = <Item extends z.ZodType>(item: Item) =>
  z.array(item).max(layoutLimits.panelItems).exactOptional();
const relativeTime = optionalText
  .regex(relativeTimePattern, "expected a time such as 5m or now/d")
  .optional();

/** Removes those of some members that are empty lists or objects. A panel that does not use them then has the JSON of release 0.3. */
function omitEmpty<T extends object>(...keys: (keyof T)[]): (value: T) => T {
  return (value) => {
    for (const key of keys)
      if (Object.values(value[key] ?? {}).every((each) => each === undefined)) delete value[key];
    return value;
  };
}

const display = z
  .object({
    decimals: z.int().min(0).max(20).optional(),
    scale: z.enum(["auto", "none", "decimal"]).optional(),
    prefix: optionalText.optional(),
    suffix: optionalText.optional(),
    text: optionalText.optional(),
    missing: mapping.optional(),
    mappings: optionalList(mapping),
    thresholds: optionalList(threshold),
    min: bound,
    max: bound,
    hidden: z.boolean().optional(),
  })
  .overwrite(omitEmpty("mappings", "thresholds"))
  .optional();

export const panelSchema: z.ZodType<BoardPanel> = z
  .object({
    type: orDefault(z.enum(["timeseries", "stat", "gauge", "table"]), "timeseries"),
    title,
    description: text(layoutLimits.descriptionCharacters),
    width: orDefault(z.int().min(1).max(24), 12),
    height: orDefault(z.int().min(2).max(24), 7),
    queries: z
      .array(
        z
          .object({
            expr: expression.refine((expr) => expr.trim() !== "", "expected a query"),
            legend: title,
            filter: title,
            unit,
            display,
          })
          .overwrite(omitEmpty("display")),
      )
      .min(1)
      .max(layoutLimits.panelItems),
    unit,
    min: bound,
    max: bound,
    thresholds: list(threshold),
    reducer: orDefault(z.enum(["last", "first", "mean", "min", "max", "sum"]), "last"),
    valueTexts: list(z.object({ value: z.number(), text: title })),
    labels: list(title),
    calculation: z
      .string()
      .regex(calculationPattern, "expected a calculation such as delta or p95")
      .optional(),
    timing: z
      .object({
        range: relativeTime,
        shift: relativeTime,
        stepMin: optionalText.regex(stepPattern, "expected a duration such as 1m").optional(),
        pointsMax: z.int().min(1).optional(),
      })
      .optional(),
    display,
    differences: optionalList(title),
  })
  .overwrite(omitEmpty("timing", "display", "differences"));

export const variableSchema: z.ZodType<BoardVariable> = z
  .object({
    name: z
      .string()
      .regex(/^(?!__|\d+$)\w{1,80}$/, "expected letters, digits and underscores, without a leading __"),
    title,
    source: orDefault(z.enum(["label", "query", "list"]), "label"),
    label: title,
    query: expression,
    values: list(expression, layoutLimits.variableValues),
    pattern: expression,
    multiple: flag,
    offersAll: flag,
    allPattern: expression,
    defaults: list(expression, layoutLimits.variableValues),
    hidden: flag,
  })
  .refine(
    (variable) => variable.source === "list" || variable[variable.source] !== "",
    "expected the label or the query that its source needs",
  );

/** Fills in defaults and puts the keys in a fixed order, so that equal layouts have equal JSON. */
export const layoutSchema: z.ZodType<BoardLayout> = z.object({
  rows: list(
    z.object({ title, collapsed: flag, panels: list(panelSchema, layoutLimits.panels) }),
    layoutLimits.rows,
  ),
  variables: list(variableSchema, layoutLimits.variables),
});

/** Returns the parsed value, or a string that names the first invalid field. */
export function parseOrProblem<T extends object>(
  schema: z.ZodType<T>,
  name: string,
  value: unknown,
): T | string {
  const { data, error } = schema.safeParse(value, { reportInput: true });
  if (error === undefined) return data;
  const { path, message, input } = error.issues[0]!;
  const got = typeof input === "object" ? "" : `, got ${JSON.stringify(String(input).slice(0, 80))}`;
  return `${z.core.toDotPath([name, ...path])}: ${message}${got}`;
}

/** Returns the size of a layout as JSON. */
export function layoutBytes(layout: BoardLayout | undefined): number {
  return layout === undefined ? 0 : Buffer.byteLength(JSON.stringify(layout));
}

/** Returns a layout in its stored form, or why it cannot be stored. */
export function parseLayout(value: unknown): BoardLayout | string {
  const layout = parseOrProblem(layoutSchema, "layout", value);
  if (typeof layout === "string") return layout;
  const repeated = layout.variables
    .map(({ name }) => name)
    .find((name, index, names) => names.indexOf(name) < index);
  if (repeated !== undefined) return `two variables are named ${repeated}: rename one`;
  const { length } = panelsOf(layout);
  if (length > layoutLimits.panels)
    return `a board holds at most ${layoutLimits.panels} panels, and this one would have ${length}: split it`;
  const bytes = layoutBytes(layout);
  return bytes > layoutLimits.bytes
    ? `a board takes at most ${layoutLimits.bytes} bytes, and this one would take ${bytes}: split it`
    : layout;
}
