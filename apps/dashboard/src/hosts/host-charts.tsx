import { mountPointLabels } from "@mon/promql/host-resources";
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { evaluate, type ResultSeries } from "../api/promql.ts";
import { useRangeQuery } from "../api/use-promql.ts";
import { Chart } from "../charts/chart.tsx";
import { type ChartData, timesOf, valuesOn } from "../charts/chart-data.ts";
import { gridOver, windowOf } from "../charts/step.ts";
import { useMessages } from "../i18n/language.ts";
import type { Unit } from "../i18n/unit.ts";
import { usePageTools } from "../shell/page-context.ts";
import { ButtonLink } from "../ui/button.tsx";
import { Loaded, PartialResult } from "../ui/states.tsx";
import { CHARTS, type ChartName, chartQueries, combinedQuery } from "./chart-queries.ts";
import { messages } from "./messages.ts";

const POINTS_MAX = 300;
const UNITS: Readonly<Record<ChartName, Unit>> = {
  cpu: "ratio",
  memory: "ratio",
  disk: "ratio",
  load: "none",
  network: "bytes/s",
};

/** The resources of one host, or of several for comparison. All charts of a host take one request. */
export function HostCharts({ hostIds }: { hostIds: readonly string[] }): VNode {
  const t = useMessages(messages);
  const { connection, clock } = usePageTools();
  const query = useRangeQuery(
    hostIds.join(),
    async (interval, signal) => {
      const grid = gridOver(interval, POINTS_MAX, clock.now());
      const window = windowOf(interval, grid.stepMs);
      const results = await Promise.all(
        hostIds.map((id) =>
          evaluate(connection.transport, combinedQuery(id, window, hostIds.length === 1), grid, signal),
        ),
      );
      return { hostIds, interval, grid, results, queries: chartQueries(hostIds, window) };
    },
    { keepsPrevious: true },
  );
  const charts = useMemo(() => {
    if (query.data === undefined) return [];
    const { hostIds: ids, interval, grid, results } = query.data;
    const nameOf = (hostId: string, { labels }: ResultSeries): string => {
      if (labels.direction !== undefined) return labels.direction === "receive" ? t.received : t.sent;
      return mountPointLabels.map((label) => labels[label]).find(Boolean) ?? hostId;
    };
    return CHARTS.map((name): readonly [ChartName, ChartData] => {
      const lines = results.flatMap(({ series }, index) =>
        series
          .filter(({ labels }) => labels.chart === name)
          .map((each) => ({ name: nameOf(ids[index]!, each), values: valuesOn(grid, each) })),
      );
      return [name, { timesMs: timesOf(grid), lines, interval }];
    });
  }, [query.data, t]);
  // A sender that is not a machine has none of these. One empty chart still says that the range has no data.
  const drawn = charts.filter(([, { lines }]) => lines.length > 0);
  return (
    <Loaded query={query}>
      {({ results, queries }) => (
        <>
          <PartialResult warnings={[...new Set(results.flatMap(({ warnings }) => warnings))]} />
          <div class="hosts-charts">
            {(drawn.length > 0 ? drawn : charts.slice(0, 1)).map(([name, data]) => (
              <Chart
                key={name}
                title={t.resources[name]}
                data={data}
                isLoading={query.isLoading}
                unit={UNITS[name]}
                fromZero
                {...(UNITS[name] === "ratio" && { axisMax: 1 })}
                heightPx={150}
                actions={
                  <ButtonLink
                    variant="quiet"
                    isSmall
                    icon="explore"
                    to="/explore"
                    params={{ expr: queries[name] }}
                    title={t.exploreChart(t.resources[name])}
                    aria-label={t.exploreChart(t.resources[name])}
                  />
                }
              />
            ))}
          </div>
        </>
      )}
    </Loaded>
  );
}
