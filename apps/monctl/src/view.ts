import type { Style } from "./output.ts";
import type { Settings } from "./settings.ts";

/** The result of a command, in every output format. A large one has getters, so that only the chosen format is computed. */
export interface View {
  /** The document that `--json` prints. */
  document: unknown;
  /** The rows that `--output jsonl` prints, one on each line. */
  rows: readonly unknown[];
  /** The ids that `-q` prints, one on each line. */
  ids: readonly string[];
  /** Renders the default, human-readable output. */
  table(options: { headers: boolean; style: Style }): string;
  /** Renders `--output csv`, if the command supports it. */
  csv?(headers: boolean): string;
  /** Messages for standard error, for example that the result is partial or empty. */
  notes: readonly string[];
}

/** Renders a view in the chosen format. The output ends with a newline unless it is empty. */
export function renderView(view: View, settings: Settings, style: Style): string {
  if (settings.quiet) return view.ids.map((id) => `${id}\n`).join("");
  if (settings.format === "json") return `${prettyJson(view.document)}\n`;
  if (settings.format === "jsonl") return view.rows.map((row) => `${JSON.stringify(row)}\n`).join("");
  if (settings.format === "csv" && view.csv !== undefined) return view.csv(settings.headers);
  return view.table({ headers: settings.headers, style });
}

/** Pretty-prints JSON, but keeps pairs such as `[timestamp, value]` on one line. Strings have no raw newline, so none match. */
function prettyJson(document: unknown): string {
  return JSON.stringify(document, undefined, 2).replace(
    /\[\n +([^[\]{}\n]+),\n +([^[\]{}\n]+)\n +\]/g,
    "[$1, $2]",
  );
}
