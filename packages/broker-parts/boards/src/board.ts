import { Buffer } from "node:buffer";
import { z } from "zod";
import type { BoardLayout } from "./layout.ts";
import { layoutSchema, parseLayout } from "./layout-schema.ts";

/** A chart on a board. */
export interface BoardChart {
  /** The title, which may be empty. */
  readonly title: string;
  /** A PromQL expression. */
  readonly query: string;
}

/** The part of a board that users edit. */
export interface BoardContent {
  /** Unique among all boards. */
  readonly name: string;
  /** In the order in which they are shown. */
  readonly charts: readonly BoardChart[];
  /** Replaces the charts of a board that needs more than a list of them. */
  readonly layout?: BoardLayout | undefined;
}

/** A stored board. */
export interface Board extends BoardContent {
  /** Changes with every update. No two versions of any boards share one, even if a board is deleted and created again. */
  readonly revision: number;
  /** The time of the last change, in milliseconds since the Unix epoch. */
  readonly updatedAtMs: number;
  /** The verified identity that made the last change. */
  readonly changedBy?: string | undefined;
  /** Its earlier versions, newest first. They have no history of their own. */
  readonly history?: readonly Board[] | undefined;
}

/** The limits of boards. They are not options, because members with different limits would diverge. */
export const boardLimits = {
  boards: 100,
  charts: 24,
  nameCharacters: 80,
  titleCharacters: 200,
  queryCharacters: 4_000,
  /** The maximum size of all charts of one board, encoded as JSON. */
  chartsBytes: 32_768,
} as const;

/** The shape of a board's content. {@link contentProblem} checks the limits. */
export const contentSchema: z.ZodType<BoardContent> = z.object({
  name: z.string(),
  charts: z.array(z.object({ title: z.string(), query: z.string() })),
  layout: layoutSchema.optional(),
});

/** Returns why a board cannot be stored, or undefined if it can. */
export function contentProblem({ name, charts, layout }: BoardContent): string | undefined {
  const { nameCharacters, titleCharacters, queryCharacters, chartsBytes } = boardLimits;
  if (name.length === 0 || name.length > nameCharacters)
    return `expected name to have 1 to ${nameCharacters} characters, got ${name.length}`;
  if (name !== name.trim() || /[\p{Cc}\p{Cs}]/u.test(name))
    return `expected name without control characters and surrounding spaces, got ${JSON.stringify(name)}`;
  const parsed = layout && parseLayout(layout);
  if (typeof parsed === "string") return parsed;
  if (charts.length > boardLimits.charts)
    return `a board holds at most ${boardLimits.charts} charts, and this one would have ${charts.length}: use another board`;
  for (const [index, { title, query }] of charts.entries()) {
    if (title.length > titleCharacters)
      return `expected charts[${index}].title to have at most ${titleCharacters} characters, got ${title.length}`;
    if (query.trim() === "") return `charts[${index}].query is empty`;
    if (query.length > queryCharacters)
      return `expected charts[${index}].query to have at most ${queryCharacters} characters, got ${query.length}`;
  }
  const bytes = Buffer.byteLength(JSON.stringify(charts));
  return bytes > chartsBytes
    ? `the charts of a board take at most ${chartsBytes} bytes, and these take ${bytes}: use another board`
    : undefined;
}
