import type { SeriesIdentity } from "@mon/prometheus";
import { isHostId, type LabelPair, MalformedInput } from "@mon/prometheus/formats";
import { MonctlError } from "../../errors.ts";
import { parseSelector } from "../../selector.ts";
import { printable } from "../../text.ts";
import { type CsvHeader, normalTitle } from "./header.ts";
import type { Role } from "./role.ts";

/** The command-line options that affect the roles of columns. */
export interface ColumnOptions {
  metric?: string;
  labelColumn?: string[];
  ignoreColumn?: string[];
}

const valueTitle = /^(_?value|__value__)$/;
const rolesByTitle: readonly (readonly [RegExp, Role])[] = [
  [valueTitle, "value"],
  [/^(metric|metric[ _]?name|__name__|series)$/, "series"],
  [/^(labels|tags)$/, "labels"],
  [/^(host|hostname|host_name|host_id|instance|job)$/, "label"],
];
const monColumns: ReadonlyMap<string, Role> = new Map([
  ["host", "host"],
  ["kind", "kind"],
  ["nan", "nan"],
  ["time", "ignored"],
]);

/**
 * Infers the roles of the columns from their titles. A file with a `value` column is in long format: each row is a sample, and the
 * other columns are labels. Any other file is in wide format: each numeric column is a series.
 *
 * @throws {MalformedInput}
 */
export function rolesOf(
  header: CsvHeader,
  { metric, labelColumn = [], ignoreColumn = [] }: ColumnOptions,
): Role[] {
  const { titles, timeColumns } = header;
  const hasMetric = metric !== undefined;
  const normal = titles.map(normalTitle);
  const forced = labelColumn.map(normalTitle);
  const ignored = ignoreColumn.map(normalTitle);
  const time = timeColumns.find((column) => ignored.includes(normal[column]!));
  if (time !== undefined)
    throw new MalformedInput(
      `--ignore-column names "${titles[time]}", which has the timestamps: choose another column for them with --time-column`,
    );
  const twice = titles.find(
    (title, column) => title !== "" && titles.indexOf(title) < column && !ignored.includes(normal[column]!),
  );
  if (twice !== undefined)
    throw new MalformedInput(`two columns have the title ${JSON.stringify(twice)}: give each its own`);
  const isOfMon = ["host", "series", "time_ms"].every((title) => normal.includes(title));
  const roles = normal.map((title, column): Role => {
    if (timeColumns.includes(column)) return "time";
    if (ignored.includes(title)) return "ignored";
    if (forced.includes(title)) return "label";
    // Data frames write their row numbers first, without a title.
    if (title === "" && column === 0) return "ignored";
    const known =
      exportedRole(header, normal, column, hasMetric) ??
      (isOfMon ? monColumns.get(title) : undefined) ??
      rolesByTitle.find(([pattern]) => pattern.test(title))?.[1];
    return known ?? (/^(time|timestamp|date|datetime)$/.test(title) ? "ignored" : "undecided");
  });
  const isLong = roles.some((role, column) => role === "value" && valueTitle.test(normal[column]!));
  if (!isLong) return roles;
  const name =
    roles.includes("series") || hasMetric || ignored.includes("name") ? -1 : normal.indexOf("name");
  const series = roles.indexOf("series");
  return roles.map((role, column) => {
    if (column === name) return "series";
    return (role === "undecided" && normal[column] !== "") || (role === "series" && column > series)
      ? "label"
      : role;
  });
}

/** Returns the role that a column has in the export of a known program, if any. @param normal - the normalised titles */
function exportedRole(
  { knownExport, groupKey }: CsvHeader,
  normal: readonly string[],
  column: number,
  hasMetric: boolean,
): Role | undefined {
  const role = knownExport?.roles.get(normal[column]!);
  // `--metric` replaces the name, so its parts must become labels to keep the series apart.
  if (role !== undefined) return hasMetric && (role === "prefix" || role === "series") ? "label" : role;
  if (groupKey === undefined || normal[column] === "_value") return undefined;
  if (groupKey[column] === "true") return "label";
  // After `pivot()`, the columns outside the group key are fields.
  const isPivoted = !normal.includes("_value") && groupKey[normal.indexOf("_measurement")] === "true";
  return isPivoted ? "value" : undefined;
}

/** Checks that each column that an option names is in some header. @throws {MalformedInput} */
export function assertColumnsExist(headers: readonly CsvHeader[], options: ColumnOptions): void {
  const known = new Set(headers.flatMap(({ titles }) => titles.map(normalTitle)));
  const named = { "--label-column": options.labelColumn, "--ignore-column": options.ignoreColumn };
  for (const [option, titles] of Object.entries(named)) {
    const unknown = titles?.find((title) => !known.has(normalTitle(title)));
    if (unknown !== undefined)
      throw new MalformedInput(`the header has no column "${unknown}" for ${option}`);
  }
}

const roleDescriptions: Readonly<Record<string, readonly Role[]>> = {
  "time in": ["time", "nanoseconds"],
  "metric in": ["prefix", "series"],
  "values in": ["value"],
  "labels in": ["label"],
  ignoring: ["ignored"],
};

/** Describes the role of each column for the user, because titles become metric and label names verbatim. */
export function describeColumns(titles: readonly string[], roles: readonly Role[]): string {
  const shownMax = 5;
  const parts = Object.entries(roleDescriptions).flatMap(([words, described]) => {
    const own = titles.filter(
      (title, column) => described.includes(roles[column]!) && (title !== "" || roles[column] === "time"),
    );
    const shown = own.slice(0, shownMax).map((title) => JSON.stringify(title.slice(0, 60)));
    return own.length === 0
      ? []
      : `${words} ${shown.join(", ")}${own.length > shownMax ? ` and ${own.length - shownMax} more` : ""}`;
  });
  return printable(parts.join("; "));
}

/** Derives the name and labels of a series from the column titles and the cells of a row. */
export class SeriesNamer {
  readonly #titles: readonly string[];
  readonly #roles: readonly Role[];
  readonly #metric: string | undefined;
  /** The columns that distinguish the series of one row from those of another. */
  readonly #identifying: readonly number[];

  /** @param metric - the name for series to which the file gives none */
  constructor(titles: readonly string[], roles: readonly Role[], metric: string | undefined) {
    this.#titles = titles;
    this.#roles = roles;
    this.#metric = metric;
    this.#identifying = [...roles.keys()].filter((column) =>
      ["prefix", "series", "labels", "label", "host", "kind"].includes(roles[column]!),
    );
  }

  /** Returns a key that is equal for rows with the same series. */
  keyOf(cells: readonly string[]): string {
    return JSON.stringify(this.#identifying.map((column) => cells[column] ?? ""));
  }

  /** Returns the series to which the value in `valueColumn` belongs. @throws {MalformedInput} */
  identify(cells: readonly string[], valueColumn: number): SeriesIdentity {
    const cellOf = (role: Role): string => cells[this.#roles.indexOf(role)] ?? "";
    const title = this.#titles[valueColumn]!.trim();
    const isPlain =
      /^_*value_*$/i.test(title) ||
      (this.#roles.includes("series") && this.#roles.filter((role) => role === "value").length === 1);
    const prefix = cellOf("prefix");
    const nameParts = [prefix, cellOf("series"), isPlain ? "" : title].filter((part) => part !== "");
    const named: LabelPair[] =
      prefix === ""
        ? [
            ...this.#named(cellOf("series"), false),
            ...(isPlain ? [] : this.#named(title, this.#roles.includes("series"))),
          ]
        : [["__name__", nameParts.join("_")]];
    const labels: LabelPair[] = [
      ...named,
      ...labelsOf(cellOf("labels")),
      ...this.#identifying.flatMap((column): LabelPair[] =>
        this.#roles[column] === "label" ? [[labelName(this.#titles[column]!), cells[column] ?? ""]] : [],
      ),
    ].filter(([, value]) => value !== "");
    if (!labels.some(([name]) => name === "__name__")) {
      if (this.#metric === undefined)
        throw new MalformedInput(
          `the value in the column ${JSON.stringify(title)} has no metric name: add a column "metric", or name it with --metric`,
        );
      labels.push(["__name__", this.#metric]);
    }
    const kind = (["gauge", "counter"] as const).find((known) => known === cellOf("kind"));
    return { ...withHost(labels, cellOf("host")), kind };
  }

  /**
   * Parses a series name as Grafana and monctl write it: `name{label="value"}`. Any other string is the metric name or, if the name
   * is already known, a legend, which becomes the label `series`.
   */
  #named(text: string, hasName: boolean): LabelPair[] {
    if (/\{.*\}$/s.test(text)) return selectorLabels(text);
    const isLegend = hasName || (this.#metric !== undefined && text !== this.#metric);
    return [[isLegend ? "series" : "__name__", text.trim()]];
  }
}

/**
 * Applies the `host` column of an export. It holds the host id for series of mon's own agents, which have no `instance` label, and
 * may hold the `instance` label for others.
 */
function withHost(labels: readonly LabelPair[], host: string): SeriesIdentity {
  const hasInstance = labels.some(([name]) => name === "instance");
  if (isHostId(host)) return { labels, hostId: host, instanceIsHost: !hasInstance };
  return { labels: hasInstance || host === "" ? labels : [...labels, ["instance", host]] };
}

/** Converts a title to a label name. Titles that identify a host, such as `Instance`, are matched case-insensitively. */
function labelName(title: string): string {
  return /^(host|host_name|host_id|instance|job)$/.test(normalTitle(title))
    ? normalTitle(title)
    : title.trim();
}

/** Reads `{a="1",b="2"}`, `{"a":"1"}`, or `a=1,b=2` with commas or semicolons. */
function labelsOf(cell: string): LabelPair[] {
  const text = cell.trim();
  if (text === "") return [];
  if (/^\{\s*"[^"]*"\s*:/.test(text)) return jsonLabels(text);
  if (text.startsWith("{") || text.includes('="'))
    return selectorLabels(text.startsWith("{") ? text : `{${text}}`);
  return text.split(/[,;]/).map((pair) => {
    const [, name, value] = /^\s*([^=]+?)\s*=\s*(.*?)\s*$/s.exec(pair) ?? [];
    if (name === undefined) throw invalidLabels(text);
    return [name, value!];
  });
}

function selectorLabels(text: string): LabelPair[] {
  try {
    const { name, matchers } = parseSelector(text);
    if (matchers.every(({ operator }) => operator === "="))
      return [["__name__", name], ...matchers.map(({ label, value }): LabelPair => [label, value])];
  } catch (error) {
    if (!(error instanceof MonctlError)) throw error;
  }
  throw invalidLabels(text);
}

function jsonLabels(text: string): LabelPair[] {
  try {
    return Object.entries(JSON.parse(text)).map(([name, value]) => [name, String(value ?? "")]);
  } catch {
    throw invalidLabels(text);
  }
}

function invalidLabels(text: string): MalformedInput {
  return new MalformedInput(
    `expected labels such as {job="node",mode="idle"}, got ${JSON.stringify(text.slice(0, 200))}`,
  );
}
