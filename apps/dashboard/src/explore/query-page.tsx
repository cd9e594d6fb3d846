import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { useMessages } from "../i18n/language.ts";
import { useRoute } from "../shell/router.ts";
import { Card } from "../ui/card.tsx";
import { Loaded } from "../ui/states.tsx";
import { filtersFrom, filterText } from "./label-filter.ts";
import { messages } from "./messages.ts";
import { MetricBrowser } from "./metric-browser.tsx";
import { MetricControls } from "./metric-controls.tsx";
import { combinationOf, divisionOf, type MetricChoice, metricQuery } from "./metric-query.ts";
import { QueryField } from "./query-field.tsx";
import { metricsInQuery } from "./query-outline.ts";
import { QueryResult } from "./query-result.tsx";
import { UnknownMetric } from "./unknown-metric.tsx";
import { useMetricCatalogue } from "./use-metric-catalogue.ts";

/** The parameters that describe a query, and do not apply to an edited one. */
const CLEARED = { metric: null, by: null, combine: null, hosts: null, where: null, title: null, unit: null };

/** The URL has either PromQL in `expr`, or a `metric` with the choices from which its query is written. */
export function QueryPage(): VNode {
  const t = useMessages(messages);
  const { params, setParams } = useRoute();
  const catalogue = useMetricCatalogue();
  const [runs, setRuns] = useState(0);
  const top = useRef<HTMLDivElement>(null);

  const expr = params.get("expr");
  const name = expr === null ? params.get("metric") : null;
  const metrics = catalogue.data?.metrics ?? [];
  const metric = metrics.find((each) => each.name === name) ?? metrics.find(({ family }) => family === name);
  const listOf = (key: string): string[] => params.get(key)?.split(",").filter(Boolean) ?? [];
  const filters = filtersFrom(params.get("where"));
  const choice: MetricChoice = {
    by: listOf("by"),
    combination: params.get("combine"),
    hosts: listOf("hosts"),
    filters,
  };
  const query = metric === undefined ? (expr ?? "") : metricQuery(metric, choice, "$__rate_interval");
  const title =
    metric === undefined
      ? params.get("title") || query
      : [
          t.chartTitle(metric.family, t.combinations[combinationOf(metric, choice)], choice.by),
          ...(divisionOf(metric, choice) ? [t.inUse] : []),
          ...filters.map(filterText),
        ].join(" · ");

  const run = (text: string): void => {
    if (text.trim() === query) setRuns(runs + 1);
    else setParams({ expr: text.trim(), ...CLEARED }, { push: true });
  };
  const showResult = (): void => {
    top.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  };
  const isComplete = catalogue.data?.isTruncated === false;
  const misspelt = metricsInQuery(query).find(
    (used) => isComplete && metrics.every((each) => each.name !== used),
  );
  const correctedQuery = (right: string) => ({
    ...Object.fromEntries(params),
    expr: query.replace(/[\w:]+/g, (word) => (word === misspelt ? right : word)),
  });
  return (
    <>
      <div ref={top} tabIndex={-1} class="explore-top">
        <Card>
          <QueryField query={query} onRun={run} />
          {metric !== undefined && <MetricControls metric={metric} choice={choice} />}
        </Card>
      </div>
      {name !== null && metric === undefined && catalogue.data !== undefined && (
        <UnknownMetric
          name={name}
          metrics={metrics}
          corrected={(right) => ({ ...Object.fromEntries(params), metric: right })}
        />
      )}
      {query !== "" && (
        <QueryResult
          key={runs}
          query={query}
          title={title}
          emptyHint={
            misspelt !== undefined && (
              <UnknownMetric name={misspelt} metrics={metrics} corrected={correctedQuery} />
            )
          }
        />
      )}
      <Loaded query={catalogue}>{(data) => <MetricBrowser catalogue={data} onChoice={showResult} />}</Loaded>
    </>
  );
}
