import type { BoardVariable } from "../layout.ts";
import { parseOrProblem, variableSchema } from "../layout-schema.ts";
import { type Conversion, foreignSource, inputOf, withPlainVariables } from "./conversion.ts";
import type { Fields } from "./fields.ts";

type Context = Pick<Conversion, "inputs" | "omissions">;

/** Converts a variable, or reports why it is left out. */
export function convertVariable(variable: Fields, context: Context): BoardVariable | undefined {
  const name = variable.string("name");
  const type = variable.string("type") || "query";
  const place = `$${name}`;
  const source = sourceOf(variable, type, context);
  const converted =
    typeof source === "string"
      ? source
      : parseOrProblem(variableSchema, "variable", {
          ...source,
          name,
          title: variable.string("label"),
          pattern: withPlainVariables(variable.string("regex")).replace(/^\/(.*)\/[a-z]*$/s, "$1"),
          multiple: variable.flag("multi"),
          offersAll: variable.flag("includeAll"),
          allPattern: variable.string("allValue"),
          defaults: variable
            .strings("current.value")
            .filter((value) => value !== "" && !value.startsWith("$")),
          hidden: variable.number("hide") === 2 || type === "constant",
        });
  if (typeof converted === "string") {
    context.omissions.add(type === "datasource" ? "style" : "variable", place, converted);
    return undefined;
  }
  if (type === "textbox") context.omissions.add("option", place, "type textbox (shown as a list)");
  if (/\/[gms]*i[gms]*$/.test(variable.string("regex")))
    context.omissions.add("option", place, "regex flag i");
  // Even numbers are descending orders.
  if ((variable.number("sort") || 1) % 2 === 0) context.omissions.add("style", place, "sort");
  if (!variable.flag("auto")) for (const path of ["auto_count", "auto_min"]) variable.value(path);
  // These control Grafana's cache of the options.
  for (const path of ["current", "options", "refresh"]) variable.value(path);
  context.omissions.addUnread(place, variable);
  return converted;
}

function sourceOf(variable: Fields, type: string, context: Context): Partial<BoardVariable> | string {
  const query = withPlainVariables(variable.string("query") || variable.string("query.query")).trim();
  switch (type) {
    case "constant":
    case "textbox":
      return { source: "list", values: [inputOf(query, context) ?? query] };
    case "custom":
    case "interval": {
      // An item is a value or `text : value`.
      const values = query
        .split(/(?<!\\),/)
        .map((item) => item.split(" : ").at(-1)!.replaceAll("\\,", ",").trim());
      return { source: "list", values: variable.flag("auto") ? ["$__rate_interval", ...values] : values };
    }
    case "query": {
      const source = foreignSource(variable, context);
      return source === undefined ? querySource(query) : `data source ${source}`;
    }
    default:
      return type === "datasource" ? "type datasource (not needed)" : `type ${type}`;
  }
}

function querySource(query: string): Partial<BoardVariable> | string {
  const [, name, inner = ""] = /^(\w+)\s*\((.*)\)$/s.exec(query) ?? [];
  const comma = inner.lastIndexOf(",");
  switch (name) {
    case "label_values":
      return {
        source: "label",
        label: inner.slice(comma + 1).trim(),
        query: inner.slice(0, Math.max(0, comma)).trim(),
      };
    case "metrics":
      return {
        source: "label",
        label: "__name__",
        query: `{__name__=~${JSON.stringify(`.*(${inner}).*`)},__name__!=""}`,
      };
    case "query_result":
      return { source: "query", query: inner };
    default:
      return name === undefined ? { source: "query", query } : `function ${name}`;
  }
}
