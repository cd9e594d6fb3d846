import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useRoute } from "../shell/router.ts";
import { Button } from "../ui/button.tsx";
import { SelectField, TextField } from "../ui/fields.tsx";
import { Segmented } from "../ui/tabs.tsx";
import { ConditionStatus } from "./condition-status.tsx";
import { CONDITIONS, conditionOf, type Fleet, RESOURCES } from "./fleet.ts";
import { GroupSelect } from "./group-select.tsx";
import { DETAILS } from "./host-details.ts";
import { type HostFilter, SOURCES, type Source, showsSystem, sortFrom } from "./host-selection.ts";
import { messages } from "./messages.ts";

/** The search, the filters and the grouping of the list, all of which are kept in the URL. */
export function HostFilters({ fleet, filter }: { fleet: Fleet; filter: HostFilter }): VNode {
  const t = useMessages(messages);
  const { params, setParams } = useRoute();
  const { byState, sources } = useMemo(() => summaryOf(fleet), [fleet]);
  const { search, states, source, ids } = filter;
  const toggle = (state: string): void =>
    setParams({
      maintenance: null,
      state: (states.includes(state) ? states.filter((each) => each !== state) : [...states, state]).join(
        ",",
      ),
    });
  const sourceOptions = [...new Set(["" as const, ...sources, source])].map((value) => ({
    value,
    label: value === "" ? t.anySource : t.sources[value],
  }));
  const sortOptions = [
    { value: "state", label: t.sortedBy(t.state) },
    { value: "host", label: t.sortedBy(t.host) },
    ...RESOURCES.map((value) => ({ value, label: t.sortedBy(t.resources[value]) })),
    ...DETAILS.map((value) => ({ value, label: t.sortedBy(t.figures[value]) })),
  ];
  return (
    <div class="hosts-filters">
      <TextField
        type="search"
        label={t.search}
        isLabelHidden
        placeholder={t.searchHint}
        value={search}
        onValue={(q) => setParams({ q })}
      />
      <div class="ui-row" role="group" aria-label={t.filterByState}>
        {CONDITIONS.filter((state) => byState.has(state) || states.includes(state)).map((state) => (
          <Button key={state} aria-pressed={states.includes(state)} onClick={() => toggle(state)}>
            <ConditionStatus condition={state} count={byState.get(state)?.length ?? 0} />
          </Button>
        ))}
        {ids.length > 0 && (
          <Button icon="close" aria-pressed onClick={() => setParams({ ids: null })}>
            {t.linked(t.count(ids.length))}
          </Button>
        )}
      </div>
      {(sources.length > 1 || source !== "") && (
        <SelectField
          label={t.source}
          isLabelHidden
          value={source}
          options={sourceOptions}
          onValue={(value) => setParams({ source: value })}
        />
      )}
      <div class="from-tablet">
        <Segmented
          label={t.columns}
          value={showsSystem(params) ? "system" : "resources"}
          options={(["resources", "system"] as const).map((value) => ({ value, label: t.columnSets[value] }))}
          onValue={(columns) => setParams({ columns: columns === "system" ? columns : null, sort: null })}
        />
      </div>
      <div class="hosts-sort">
        <SelectField
          label={t.sortBy}
          isLabelHidden
          value={sortFrom(params.get("sort")).column}
          options={sortOptions}
          onValue={(sort) => setParams({ sort })}
        />
      </div>
      <GroupSelect
        fleet={fleet}
        label={params.get("group") ?? ""}
        onLabel={(group) => setParams({ group })}
      />
    </div>
  );
}

function summaryOf({ hosts }: Fleet) {
  const mask = hosts.reduce((all, { sourceMask }) => all | sourceMask, 0);
  return {
    byState: Map.groupBy(hosts, conditionOf),
    sources: (Object.keys(SOURCES) as Source[]).filter((source) => (mask & (1 << SOURCES[source])) !== 0),
  };
}
