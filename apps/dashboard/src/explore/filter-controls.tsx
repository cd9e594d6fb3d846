import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useRangeQuery } from "../api/use-promql.ts";
import { useMessages } from "../i18n/language.ts";
import { usePageTools } from "../shell/page-context.ts";
import { useRoute } from "../shell/router.ts";
import { SelectField, TextField } from "../ui/fields.tsx";
import { Loaded } from "../ui/states.tsx";
import { Segmented } from "../ui/tabs.tsx";
import { filtersText, filterText, type LabelFilter } from "./label-filter.ts";
import { messages } from "./messages.ts";
import type { CatalogueMetric } from "./metric-catalogue.ts";
import { type MetricChoice, selectorOf } from "./metric-query.ts";

const VALUES_MAX = 10_000;
const SHOWN_MAX = 20;

/** Limits the query of a metric to some values of its labels. */
export function FilterControls({ metric, choice }: { metric: CatalogueMetric; choice: MetricChoice }): VNode {
  const t = useMessages(messages);
  const { setParams } = useRoute();
  const [label, setLabel] = useState("");
  const { filters = [] } = choice;
  const set = (next: readonly LabelFilter[]): void => setParams({ where: filtersText(next) }, { push: true });
  const others = filters.filter((filter) => filter.label !== label);
  return (
    <>
      <div class="ui-row" role="group" aria-label={t.where}>
        <span class="explore-caption">{t.where}</span>
        {filters.map((filter) => (
          <button
            key={filterText(filter)}
            type="button"
            class="explore-chip is-active"
            aria-label={t.removeFilter(filterText(filter))}
            onClick={() => set(filters.filter((each) => each !== filter))}
          >
            {filterText(filter)} ×
          </button>
        ))}
        <SelectField
          label={t.filterLabel}
          isLabelHidden
          value={label}
          options={["", ...metric.labels].map((value) => ({ value, label: value || t.chooseLabel }))}
          onValue={setLabel}
        />
      </div>
      {label !== "" && (
        <ValuePicker
          key={label}
          label={label}
          selector={selectorOf(metric.name, { ...choice, filters: others })}
          chosen={filters.filter((filter) => filter.label === label)}
          onChosen={(chosen) => set([...others, ...chosen])}
        />
      )}
    </>
  );
}

interface ValuePickerProps {
  readonly label: string;
  /** Selects the series whose values are offered. */
  readonly selector: string;
  readonly chosen: readonly LabelFilter[];
  readonly onChosen: (chosen: readonly LabelFilter[]) => void;
}

function ValuePicker({ label, selector, chosen, onChosen }: ValuePickerProps): VNode {
  const t = useMessages(messages);
  const { connection } = usePageTools();
  const [search, setSearch] = useState("");
  const [startsNegated, setStartsNegated] = useState(false);
  const isNegated = chosen[0]?.isNegated ?? startsNegated;
  const values = useRangeQuery(
    selector,
    async ({ startMs, endMs }, signal): Promise<string[]> => {
      const params = {
        "match[]": selector,
        start: `${startMs / 1_000}`,
        end: `${endMs / 1_000}`,
        limit: `${VALUES_MAX}`,
      };
      const path = `/api/v1/label/${encodeURIComponent(label)}/values?${new URLSearchParams(params)}`;
      const { data, error } = await (await connection.fetch(path, { signal })).json();
      if (error !== undefined) throw new Error(error);
      return data;
    },
    { intervalMs: null },
  );
  const isChosen = (value: string): boolean => chosen.some((filter) => filter.value === value);
  const toggle = (value: string): void =>
    onChosen(
      isChosen(value)
        ? chosen.filter((filter) => filter.value !== value)
        : [...chosen, { label, isNegated, value }],
    );
  const negate = (next: boolean): void => {
    setStartsNegated(next);
    if (chosen.length > 0) onChosen(chosen.map((filter) => ({ ...filter, isNegated: next })));
  };
  const matching = values.data?.filter((value) => value.toLowerCase().includes(search.toLowerCase())) ?? [];
  return (
    <div class="ui-row explore-values" role="group" aria-label={t.valuesOf(label)}>
      <Segmented
        label={t.operator}
        value={isNegated ? "isNot" : "is"}
        options={(["is", "isNot"] as const).map((value) => ({ value, label: t.operators[value] }))}
        onValue={(operator) => negate(operator === "isNot")}
      />
      {(values.data?.length ?? 0) > SHOWN_MAX && (
        <TextField
          type="search"
          label={t.searchValues}
          isLabelHidden
          placeholder={t.searchValues}
          value={search}
          onValue={setSearch}
          onKeyDown={({ key }) =>
            key === "Enter" && search !== "" && toggle(matching.length === 1 ? matching[0]! : search)
          }
        />
      )}
      <Loaded query={values}>
        {() => (
          <>
            {matching.slice(0, SHOWN_MAX).map((value) => (
              <button
                key={value}
                type="button"
                class="explore-chip"
                aria-pressed={isChosen(value)}
                onClick={() => toggle(value)}
              >
                {value}
              </button>
            ))}
            {matching.length > SHOWN_MAX && <span class="muted">+{matching.length - SHOWN_MAX}</span>}
            {matching.length === 0 && <span class="muted">{t.noValues}</span>}
          </>
        )}
      </Loaded>
    </div>
  );
}
