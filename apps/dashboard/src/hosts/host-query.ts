import type { MessageInitShape } from "@bufbuild/protobuf";
import { type FindHostsRequestSchema, HostOrder } from "@mon/proto";
import { HOST_SOURCES } from "./host-source.ts";
import { HOST_STATES } from "./host-state.ts";
import type { PageState, SortColumn } from "./page-state.ts";

/** The part of the page's state that selects the hosts of the table. */
export type HostFilter = Pick<PageState, "search" | "states" | "source" | "maintained" | "sort" | "after">;

/** Hosts a page. */
const PAGE_HOSTS = 50;

const ORDERS: Readonly<Record<SortColumn, HostOrder>> = {
  host: HostOrder.UNSPECIFIED,
  state: HostOrder.STATE,
  since: HostOrder.SINCE,
};

/** What the broker is asked for a page of the table. In the search, words such as `env=prod` are labels; the rest is text. */
export function queryOf(filter: HostFilter): MessageInitShape<typeof FindHostsRequestSchema> {
  const words = filter.search.split(/\s+/).filter((word) => word !== "");
  const labels = words.filter((word) => word.includes("="));
  const source = HOST_SOURCES.get(filter.source)?.source;
  return {
    states: [...HOST_STATES].flatMap(([state, { word }]) => (filter.states.includes(word) ? state : [])),
    sources: source === undefined ? [] : [source],
    labels: Object.fromEntries(labels.map((word) => splitAt(word, word.indexOf("=")))),
    text: words.filter((word) => !word.includes("=")).join(" "),
    ...(filter.maintained && { isInMaintenance: true }),
    order: ORDERS[filter.sort.column],
    isDescending: filter.sort.descending,
    pageSize: PAGE_HOSTS,
    pageToken: filter.after,
  };
}

/** Whether some hosts are left out. */
export function isFiltered({ search, states, source, maintained }: HostFilter): boolean {
  return search.trim() !== "" || states.length > 0 || source !== "" || maintained;
}

/** The order after a click on a column's head: the other direction, or a new column in its natural one. */
export function sortAfterClick(sort: PageState["sort"], column: SortColumn): PageState["sort"] {
  if (sort.column === column) return { column, descending: !sort.descending };
  // Sorted by time, the latest change comes first; by state, the worst.
  return { column, descending: column === "since" };
}

function splitAt(text: string, at: number): [string, string] {
  return [text.slice(0, at), text.slice(at + 1)];
}
