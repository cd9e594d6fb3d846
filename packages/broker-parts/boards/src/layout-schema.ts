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

export const panelSchema: z.ZodType<BoardPanel> = z.object({
  type: orDefault(z.enum(["timeseries", "stat", "gauge", "table"]), "timeseries"),
  title,
  description: text(layoutLimits.descriptionCharacters),
  width: orDefault(z.int().min(1).max(24), 12),
  height: orDefault(z.int().min(2).max(24), 7),
  queries: z
    .array(
      z.object({
        expr: expression.refine((expr) => expr.trim() !== "", "expected a query"),
        legend: title,
        filter: title,
        unit,
      }),
    )
    .min(1)
    .max(layoutLimits.panelItems),
  unit,
  min: z.number().optional(),
  max: z.number().optional(),
  thresholds: list(
    z.object({
      value: z.number().optional(),
      tone: orDefault(z.enum(["neutral", "good", "warning", "bad"]), "neutral"),
    }),
  ),
  reducer: orDefault(z.enum(["last", "first", "mean", "min", "max", "sum"]), "last"),
  valueTexts: list(z.object({ value: z.number(), text: title })),
  labels: list(title),
});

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
