import type { VNode } from "preact";
import { Icon } from "../ui/icon.tsx";
import { sortAfterClick } from "./host-query.ts";
import type { Sort, SortColumn } from "./page-state.ts";

interface Column {
  readonly id: string;
  readonly title: string;
  readonly hint: string;
  /** What a click sorts by; columns that only the page knows are not sorted. */
  readonly sort?: SortColumn;
}

const COLUMNS: readonly Column[] = [
  { id: "host", title: "Host", hint: "Host id", sort: "host" },
  { id: "state", title: "State", hint: "State, the worst first", sort: "state" },
  { id: "since", title: "For", hint: "Since its state changed", sort: "since" },
  { id: "checks", title: "Last checks", hint: "The last 60, the newest on the right; the higher the worse" },
  { id: "why", title: "Why", hint: "The reason of the last change" },
  { id: "seen", title: "Last seen", hint: "Newest data" },
  { id: "cpu", title: "CPU", hint: "Processor time in use" },
  { id: "memory", title: "Memory", hint: "Memory in use" },
  { id: "disk", title: "Disk", hint: "Fullest filesystem" },
  { id: "load", title: "Load", hint: "Load average over one minute" },
];

interface HostsHeadProps {
  readonly sort: Sort;
  readonly onSort: (sort: Sort) => void;
}

/** Titles of the columns of hosts; a click sorts. */
export function HostsHead({ sort, onSort }: HostsHeadProps): VNode {
  return (
    <div role="row" class="row head" aria-rowindex={1}>
      <span role="columnheader" class="cell chip">
        <span class="hidden">Shown in charts</span>
      </span>
      {COLUMNS.map(({ id, title, hint, sort: column }) => {
        if (column === undefined)
          return (
            <span key={id} role="columnheader" class={`cell ${id}`} title={hint}>
              {title}
            </span>
          );
        const sorted = sort.column === column;
        const direction = sort.descending ? "descending" : "ascending";
        return (
          <span key={id} role="columnheader" class={`cell ${id}`} aria-sort={sorted ? direction : "none"}>
            <button
              type="button"
              title={`${hint}. Sort`}
              onClick={() => onSort(sortAfterClick(sort, column))}
            >
              {title}
              {sorted && <Icon name={direction} />}
            </button>
          </span>
        );
      })}
      <span role="columnheader" class="cell more">
        <span class="hidden">Details</span>
      </span>
    </div>
  );
}
