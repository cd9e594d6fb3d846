import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useRoute } from "../shell/router.ts";
import { Badge } from "../ui/badge.tsx";
import { Button } from "../ui/button.tsx";
import { Segmented } from "../ui/tabs.tsx";
import { FilterControls } from "./filter-controls.tsx";
import { messages } from "./messages.ts";
import type { CatalogueMetric } from "./metric-catalogue.ts";
import { COMBINATIONS, combinationOf, type MetricChoice } from "./metric-query.ts";

/** Changes the query of a metric without PromQL. */
export function MetricControls({ metric, choice }: { metric: CatalogueMetric; choice: MetricChoice }): VNode {
  const t = useMessages(messages);
  const { setParams } = useRoute();
  const { by, hosts } = choice;
  const toggle = (label: string): void => {
    const next = by.includes(label) ? by.filter((each) => each !== label) : [...by, label];
    setParams({ by: next.join(",") }, { push: true });
  };
  return (
    <div class="explore-controls">
      <p class="ui-row">
        <Badge>{t.types[metric.type]}</Badge>
        <span class="muted">{metric.help || t.typeHints[metric.type]}</span>
      </p>
      <div class="ui-row">
        <span class="explore-caption">{t.combine}</span>
        <Segmented
          label={t.combine}
          value={combinationOf(metric, choice)}
          options={COMBINATIONS[metric.type].map((value) => ({ value, label: t.combinations[value] }))}
          onValue={(combine) => setParams({ combine, ...(combine === "each" && { by: null }) })}
        />
      </div>
      <div class="ui-row" role="group" aria-label={t.breakDown}>
        <span class="explore-caption">{t.breakDown}</span>
        {[...new Set([...metric.labels, ...by])].map((label) => (
          <button
            key={label}
            type="button"
            class="explore-chip"
            aria-pressed={by.includes(label)}
            onClick={() => toggle(label)}
          >
            {label}
          </button>
        ))}
      </div>
      <FilterControls key={metric.name} metric={metric} choice={choice} />
      {hosts.length > 0 && (
        <div class="ui-row">
          <span class="explore-caption">{t.hosts}</span>
          {hosts.join(", ")}
          <Button isSmall onClick={() => setParams({ hosts: null }, { push: true })}>
            {t.allHosts}
          </Button>
        </div>
      )}
    </div>
  );
}
