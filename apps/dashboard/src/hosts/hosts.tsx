import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { formatInstant } from "../common/freshness.ts";
import { Missing } from "../common/missing.tsx";
import { plural } from "../overview/health.ts";
import { usePageTools } from "../shell/page-context.ts";
import { Icon } from "../ui/icon.tsx";
import { choiceAfterClick } from "./choice.ts";
import type { Fleet } from "./fleet.ts";
import { gridAction } from "./grid-key.ts";
import { HostFilters } from "./host-filters.tsx";
import { HostLine } from "./host-line.tsx";
import { HostPager } from "./host-pager.tsx";
import { type HostFilter, isFiltered } from "./host-query.ts";
import type { HostPage } from "./host-table.ts";
import { HostsHead } from "./hosts-head.tsx";
import { HOSTS_MAX, INITIAL_STATE, type PageState } from "./page-state.ts";

interface HostsProps {
  readonly page: HostPage;
  /** All hosts in numbers; null before they are known. */
  readonly fleet: Fleet | null;
  readonly state: PageState;
  readonly change: (change: Partial<PageState>) => void;
  /** Hosts whose charts are shown. */
  readonly chosen: readonly string[];
  /** Whether the broker does not answer, so that the freshness of its hosts is unknown. */
  readonly outdated: boolean;
}

/** The table of hosts: how they are and why, last values, search, order, choice. */
export function Hosts({ page, fleet, state, change, chosen, outdated }: HostsProps): VNode {
  const { clock } = usePageTools();
  const grid = useRef<HTMLDivElement>(null);
  const search = useRef<HTMLInputElement>(null);
  const [activeId, setActiveId] = useState<string | null>(null);
  const { rows } = page;
  const active = rows.findIndex((row) => row.id === activeId);
  const nowMs = clock.now();

  // Each page is read from its beginning.
  useEffect(() => grid.current?.scrollTo({ top: 0 }), [state.after]);

  // Another choice of hosts begins with its first page.
  const filterBy = (part: Partial<HostFilter>): void => change({ ...part, after: "" });
  const toggle = (id: string): void => change({ hosts: choiceAfterClick(state.hosts, id) });

  const moveTo = (index: number): void => {
    const row = rows[index];
    if (row === undefined) return;
    setActiveId(row.id);
    document.getElementById(`host-${row.id}`)?.scrollIntoView({ block: "nearest" });
  };

  const keyInGrid = (event: KeyboardEvent): void => {
    if (event.target !== grid.current) return;
    const action = gridAction(event.key, { active, rows: rows.length, rowsInView: ROWS_IN_VIEW });
    if (action === null) return;
    if (action.kind === "move") moveTo(action.to);
    else if (action.kind === "toggle") toggle(rows[action.row]!.id);
    else if (action.kind === "open") change({ opened: rows[action.row]!.id });
    else if (action.kind === "close") change({ opened: "" });
    else if (action.kind === "clear") change({ hosts: [] });
    else search.current?.focus();
    event.preventDefault();
  };

  const keyInSearch = (event: KeyboardEvent): void => {
    if (event.key === "Escape") {
      if (state.search === "") search.current?.blur();
      else filterBy({ search: "" });
    } else if (event.key === "ArrowDown" || event.key === "Enter") {
      event.preventDefault();
      grid.current?.focus();
      moveTo(0);
    }
  };

  return (
    <section id="hosts" aria-labelledby="hosts-title">
      <div class="section-head">
        <h2 id="hosts-title">Hosts</h2>
        <span class="count">{countText(page.total, fleet?.total ?? page.total)}</span>
        <HostFilters fleet={fleet} filter={state} onFilter={filterBy} />
        <label class="search">
          <Icon name="search" />
          <span class="hidden">Search hosts by id, address or label</span>
          <input
            ref={search}
            type="search"
            placeholder="Search hosts, or env=prod"
            value={state.search}
            spellcheck={false}
            autocomplete="off"
            onInput={(event) => filterBy({ search: event.currentTarget.value })}
            onKeyDown={keyInSearch}
          />
          <kbd>/</kbd>
        </label>
      </div>
      <Missing of="Last values" missing={page.missing} />
      <div class="card hosts">
        <div
          ref={grid}
          role="grid"
          tabIndex={0}
          class="grid"
          aria-labelledby="hosts-title"
          aria-multiselectable="true"
          aria-rowcount={rows.length + 1}
          aria-activedescendant={active >= 0 ? `host-${activeId}` : undefined}
          onKeyDown={keyInGrid}
          onFocus={(event) => {
            if (event.target === grid.current && active < 0 && rows.length > 0) setActiveId(rows[0]!.id);
          }}
        >
          <div role="rowgroup" class="head-group">
            <HostsHead sort={state.sort} onSort={(sort) => filterBy({ sort })} />
          </div>
          <div role="rowgroup" class="rows">
            {rows.map((row, index) => (
              <HostLine
                key={row.id}
                row={row}
                index={index}
                active={row.id === activeId}
                opened={row.id === state.opened}
                place={chosen.indexOf(row.id)}
                nowMs={nowMs}
                outdated={outdated}
                onClick={() => {
                  setActiveId(row.id);
                  toggle(row.id);
                }}
                onOpen={() => change({ opened: row.id === state.opened ? "" : row.id })}
              />
            ))}
          </div>
        </div>
        {rows.length === 0 && (
          <p class="nothing">
            {isFiltered(state) ? "No host matches. " : "No host has reported since the broker was started."}
            {isFiltered(state) && (
              <button type="button" class="link" onClick={() => filterBy(EVERYTHING)}>
                Show all
              </button>
            )}
          </p>
        )}
      </div>
      <div class="foot">
        <p class="note">
          {state.hosts.length > 0
            ? `${plural(state.hosts.length, "host")} chosen for the charts, at most ${HOSTS_MAX}. `
            : "Choose hosts to compare them in the charts. "}
          <span class="wide">
            <kbd>/</kbd> search <kbd>↑</kbd> <kbd>↓</kbd> move <kbd>Enter</kbd> choose <kbd>→</kbd> open{" "}
            <kbd>Esc</kbd> clear
          </span>
          <span class="hidden">Times are by the broker's clock, now {formatInstant(nowMs)}.</span>
        </p>
        <HostPager after={state.after} next={page.next} onPage={(after) => change({ after })} />
      </div>
    </section>
  );
}

/** Rows that are in view before the table scrolls; the style sheet has the same. */
const ROWS_IN_VIEW = 12;

const { search, states, source, maintained } = INITIAL_STATE;
const EVERYTHING = { search, states, source, maintained };

function countText(found: number, all: number): string {
  const exact = (count: number): string => count.toLocaleString("en");
  return found < all ? `${exact(found)} of ${exact(all)}` : exact(found);
}
