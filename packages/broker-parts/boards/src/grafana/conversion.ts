import type { BoardVariable } from "../layout.ts";
import type { Fields } from "./fields.ts";
import type { Omissions } from "./omissions.ts";

/** What the steps of one conversion share. */
export interface Conversion {
  readonly omissions: Omissions;
  /** The types of data sources and the values of constants, by the name of their input or variable. */
  readonly inputs: ReadonlyMap<string, string>;
  readonly variables: ReadonlyMap<string, BoardVariable>;
  /** Returns why a query cannot be run, or undefined if it can. */
  readonly queryProblem: (expr: string) => string | undefined;
}

/** Rewrites `[[name]]` and `${name:format}` as `${name}`. A board chooses the format from the position in the query. */
export function withPlainVariables(text: string): string {
  return text.replace(
    /\[\[(\w+)(?::\w+)?\]\]|\$\{(\w+):\w+\}/g,
    (_, old, formatted) => `\${${old ?? formatted}}`,
  );
}

/** Resolves a reference such as `${DS_PROMETHEUS}`. */
export function inputOf(reference: unknown, { inputs }: Pick<Conversion, "inputs">): string | undefined {
  return typeof reference === "string" && reference.startsWith("$")
    ? inputs.get(reference.replace(/[${}]/g, ""))
    : undefined;
}

/** Returns the type of the data source of a panel, query or variable, if it is known not to use PromQL. */
export function foreignSource(fields: Fields, conversion: Pick<Conversion, "inputs">): string | undefined {
  const type =
    fields.string("datasource.type") ||
    inputOf(fields.peek("datasource.uid") ?? fields.peek("datasource"), conversion);
  // The type `datasource` marks a panel whose queries have their own data sources.
  return !type || /prometheus|^victoriametrics-(?!logs)|^datasource$|^\$/.test(type) ? undefined : type;
}
