import { RANGES, type RangeId } from "../charts/step.ts";
import { isHostId } from "./host-id.ts";
import { HOST_SOURCES } from "./host-source.ts";
import { HOST_STATES } from "./host-state.ts";

/** Columns by which the broker sorts hosts. */
export type SortColumn = "host" | "state" | "since";

const SORT_COLUMNS: readonly string[] = ["host", "state", "since"] satisfies SortColumn[];

/** An order of hosts. */
export interface Sort {
  readonly column: SortColumn;
  readonly descending: boolean;
}

/** What of the page can be linked to. */
export interface PageState {
  /** Chosen hosts, in the order in which they were chosen; at most {@link HOSTS_MAX}. Empty for the page's choice. */
  readonly hosts: readonly string[];
  /** The metric that is explored; empty for the page's choice. */
  readonly metric: string;
  /** Which of the metric's series: text that their labels contain. */
  readonly series: string;
  readonly range: RangeId;
  /** Text that ids or addresses of hosts contain, and labels such as `env=prod`. */
  readonly search: string;
  /** Words of the states that hosts are in, from worst to best; all, when empty. */
  readonly states: readonly string[];
  /** The source that knows them; any, when empty. */
  readonly source: string;
  /** Whether only hosts in maintenance are listed. */
  readonly maintained: boolean;
  readonly sort: Sort;
  /** Where the page of the table begins: the broker's token from the page before; empty for the first. */
  readonly after: string;
  /** The host that is opened; empty for none. */
  readonly opened: string;
  /** Whether the configuration is open. */
  readonly showsConfig: boolean;
}

/** The most hosts that are compared: as many as there are colours. */
export const HOSTS_MAX = 8;

/** The page without a hash. */
export const INITIAL_STATE: PageState = {
  hosts: [],
  metric: "",
  series: "",
  range: "5m",
  search: "",
  states: [],
  source: "",
  maintained: false,
  sort: { column: "host", descending: false },
  after: "",
  opened: "",
  showsConfig: false,
};

/** Reads a state from a URL's hash. What is missing or makes no sense is as in {@link INITIAL_STATE}. */
export function stateFromHash(hash: string): PageState {
  const fields = new URLSearchParams(hash.replace(/^#/, ""));
  const hosts = (fields.get("hosts") ?? "").split(",").filter(isHostId);
  const states = (fields.get("state") ?? "").split(",");
  const source = fields.get("source") ?? "";
  const [column = "", direction] = (fields.get("sort") ?? "").split(":");
  return {
    hosts: [...new Set(hosts)].slice(0, HOSTS_MAX),
    metric: fields.get("metric") ?? "",
    series: fields.get("series") ?? "",
    range: RANGES.find((range) => range.id === fields.get("range"))?.id ?? INITIAL_STATE.range,
    search: fields.get("q") ?? "",
    states: [...HOST_STATES.values()].flatMap(({ word }) => (states.includes(word) ? word : [])),
    source: HOST_SOURCES.has(source) ? source : "",
    maintained: fields.get("maintenance") === "yes",
    sort: isSortColumn(column) ? { column, descending: direction === "desc" } : INITIAL_STATE.sort,
    after: fields.get("after") ?? "",
    opened: fields.get("open") ?? "",
    showsConfig: fields.get("config") === "yes",
  };
}

function isSortColumn(column: string): column is SortColumn {
  return SORT_COLUMNS.includes(column);
}

/** Writes a state as a URL's hash; empty when all is as in {@link INITIAL_STATE}. */
export function hashFromState(state: PageState): string {
  const fields = new URLSearchParams();
  if (state.hosts.length > 0) fields.set("hosts", state.hosts.join(","));
  if (state.metric !== "") fields.set("metric", state.metric);
  if (state.series !== "") fields.set("series", state.series);
  if (state.range !== INITIAL_STATE.range) fields.set("range", state.range);
  if (state.search !== "") fields.set("q", state.search);
  if (state.states.length > 0) fields.set("state", state.states.join(","));
  if (state.source !== "") fields.set("source", state.source);
  if (state.maintained) fields.set("maintenance", "yes");
  const { column, descending } = state.sort;
  if (column !== INITIAL_STATE.sort.column || descending)
    fields.set("sort", descending ? `${column}:desc` : column);
  if (state.after !== "") fields.set("after", state.after);
  if (state.opened !== "") fields.set("open", state.opened);
  if (state.showsConfig) fields.set("config", "yes");
  // Commas need no escape in a fragment, and a readable link is a better link.
  const text = fields.toString().replaceAll("%2C", ",").replaceAll("%3A", ":");
  return text === "" ? "" : `#${text}`;
}
