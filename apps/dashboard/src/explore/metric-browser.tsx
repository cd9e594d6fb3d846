import { closestNames } from "@mon/base/internal";
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { useRoute } from "../shell/router.ts";
import { Badge } from "../ui/badge.tsx";
import { Button, ButtonLink } from "../ui/button.tsx";
import { TextField } from "../ui/fields.tsx";
import { Link } from "../ui/link.tsx";
import { EmptyState, Notice, PartialResult } from "../ui/states.tsx";
import { messages } from "./messages.ts";
import type { CatalogueMetric } from "./metric-catalogue.ts";
import { searchMetrics } from "./metric-search.ts";
import type { MetricCatalogue } from "./use-metric-catalogue.ts";

const PAGE_SIZE = 36;
const CARD_LABELS_MAX = 8;

/** The metrics as searchable cards. @param onChoice - called when the user follows a link to a metric */
export function MetricBrowser({
  catalogue,
  onChoice,
}: {
  catalogue: MetricCatalogue;
  onChoice: () => void;
}): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { navigate } = useRoute();
  const [search, setSearch] = useState("");
  const [shown, setShown] = useState(PAGE_SIZE);
  const { metrics } = catalogue;
  const { found, isSimilar } = useMemo(() => {
    const matches = searchMetrics(search === "" ? metrics.filter(({ isPart }) => !isPart) : metrics, search);
    if (matches.length > 0) return { found: matches, isSimilar: false };
    const byName = new Map(metrics.map((metric) => [metric.name, metric]));
    return {
      found: closestNames(search.trim(), [...byName.keys()]).map((name) => byName.get(name)!),
      isSimilar: true,
    };
  }, [metrics, search]);

  if (metrics.length === 0) {
    const action = <ButtonLink to="/settings/add-host">{t.addHost}</ButtonLink>;
    return (
      <EmptyState icon="explore" title={t.noMetrics} action={action}>
        {t.noMetricsHint}
      </EmptyState>
    );
  }
  const openFirst = ({ key, isComposing }: KeyboardEvent): void => {
    if (key !== "Enter" || isComposing || found[0] === undefined) return;
    navigate("/explore", { metric: found[0].name });
    onChoice();
  };
  return (
    <section class="ui-stack" aria-label={t.metrics}>
      <div class="explore-search">
        <h2>{t.metrics}</h2>
        <span class="muted" role="status">
          {isSimilar
            ? found.length > 0
              ? t.similar
              : t.noMatch
            : t.metricCount(found.length, format.count(found.length))}
        </span>
        <TextField
          type="search"
          label={t.search}
          isLabelHidden
          placeholder={t.search}
          value={search}
          onValue={(text) => {
            setSearch(text);
            setShown(PAGE_SIZE);
          }}
          onKeyDown={openFirst}
        />
      </div>
      <PartialResult warnings={catalogue.missing} />
      {catalogue.isTruncated && <Notice>{t.truncated(format.count(metrics.length))}</Notice>}
      <ul class="explore-cards">
        {found.slice(0, shown).map((metric) => (
          <MetricCard key={metric.name} metric={metric} onChoice={onChoice} />
        ))}
      </ul>
      {found.length > shown && (
        <div class="ui-row">
          <Button onClick={() => setShown(shown + PAGE_SIZE)}>{t.showMore}</Button>
        </div>
      )}
    </section>
  );
}

function MetricCard({ metric, onChoice }: { metric: CatalogueMetric; onChoice: () => void }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { name, family, type, help, series, labels } = metric;
  return (
    <li class="ui-card explore-card">
      <Link class="explore-card-name" to="/explore" params={{ metric: name }} onClick={onChoice}>
        {family}
      </Link>
      <p class="ui-row muted">
        <Badge>{t.types[type]}</Badge>
        {t.seriesCount(format.count(series))}
      </p>
      {help !== "" && <p class="explore-card-help">{help}</p>}
      <p class="explore-card-labels">
        <span class="muted">{t.by}</span>
        {labels.slice(0, CARD_LABELS_MAX).map((label) => (
          <Link
            key={label}
            class="explore-chip"
            to="/explore"
            params={{ metric: name, by: label }}
            aria-label={t.metricBy(family, label)}
            onClick={onChoice}
          >
            {label}
          </Link>
        ))}
        {labels.length > CARD_LABELS_MAX && <span class="muted">+{labels.length - CARD_LABELS_MAX}</span>}
      </p>
    </li>
  );
}
