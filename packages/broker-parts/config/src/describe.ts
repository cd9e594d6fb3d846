import type { Schema, SchemaKey } from "./schema.ts";

/** The documentation of a key. */
export interface KeyDescription {
  readonly path: string;
  /** `integer`, `duration`, `list of range rules` */
  readonly type: string;
  /** The default as it is written in a file or, for a key without one, what leaving it out means. */
  readonly default: string;
  /** `0 to 65535`; empty when the type says it all. */
  readonly range: string;
  /** `MON_LISTEN_GRPC_PORT` */
  readonly variable: string;
  /** For example `--grpc-port <port>`. It is undefined if the key has no flag other than `--set`. */
  readonly flag: string | undefined;
  /** `true`: static, a change needs a restart. `false`: dynamic. */
  readonly restart: boolean;
  readonly secret: boolean;
  readonly description: string;
}

/** Every key of a schema, in its order. */
export function describeSchema<C>(schema: Schema<C>): KeyDescription[] {
  return schema.keys.map((schemaKey) => {
    const { type, options } = schemaKey.key;
    return {
      path: schemaKey.path,
      type: type.name,
      default: describedDefault(schemaKey),
      range: type.range,
      variable: schemaKey.variable,
      flag: options.flag,
      restart: options.restart,
      secret: options.secret === true,
      description: options.description,
    };
  });
}

/**
 * A Markdown table of every key of a schema. Variables are not in it, since their names follow from the keys'. Keys
 * that may change in a running program are marked "Live".
 *
 * @param columns - additional columns by title, which are placed before the description
 */
export function renderMarkdown<C>(
  schema: Schema<C>,
  columns: Readonly<Record<string, (key: KeyDescription) => string>> = {},
): string {
  const header = ["Key", "Default", "Allowed", ...Object.keys(columns), "What it does"];
  const rows = describeSchema(schema).map((key) => [
    key.flag === undefined ? `\`${key.path}\`` : `\`${key.path}\`, \`${key.flag}\``,
    key.default,
    allowedValues(key),
    ...Object.values(columns).map((cellOf) => cellOf(key)),
    [key.description, !key.restart && "**Live.**", key.secret && "Secret."].filter(Boolean).join(" "),
  ]);
  return [header, header.map(() => "---"), ...rows].map(tableRow).join("");
}

function allowedValues({ type, range }: KeyDescription): string {
  if (type === "text") return range.replace(/,? of 1 to \d+ characters$/, "");
  return type.startsWith("list") || range === "" ? type : range.replace(" to ", "–");
}

function tableRow(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll("|", "\\|").replaceAll("\n", " ")).join(" | ")} |\n`;
}

function describedDefault({ key }: SchemaKey): string {
  const { absence, type, options } = key;
  if (absence.kind !== "default") return absence.meaning;
  if (options.secret === true) return "a built-in one";
  const value = type.toFile(absence.value);
  return `\`${typeof value === "string" ? value : JSON.stringify(value)}\``;
}
