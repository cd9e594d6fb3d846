import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { evaluate } from "../api/promql.ts";
import { useRangeQuery } from "../api/use-promql.ts";
import { Chart } from "../charts/chart.tsx";
import { emptyReasonOf, lineOf, timesOf } from "../charts/chart-data.ts";
import { gridOver, refreshMs } from "../charts/step.ts";
import { useMessages } from "../i18n/language.ts";
import type { Unit } from "../i18n/unit.ts";
import { usePageTools } from "../shell/page-context.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { ButtonLink } from "../ui/button.tsx";
import { Loaded, PartialResult } from "../ui/states.tsx";
import { CHARTS, type ChartName, chartQueries, combinedQuery } from "./chart-queries.ts";
import { messages } from "./messages.ts";

const POINTS_MAX = 300;
const REFRESH_MS_MIN = 10_000;
const UNITS: Readonly<Record<ChartName, Unit>> = {
  cpu: "ratio",
  memory: "ratio",
  disk: "ratio",
  load: "none",
  network: "bytes/s",
  diskIo: "bytes/s",
};

/** The resources of one host, or of several for comparison. All charts of a host take one request. */
export function HostCharts({ hostIds }: { hostIds: readonly string[] }): VNode {
  const t = useMessages(messages);
  const { connection, clock } = usePageTools();
  const { stepMs } = gridOver(useTimeRange().interval(), POINTS_MAX, clock.now());
  const query = useRangeQuery(
    hostIds.join(),
    async (interval, signal) => {
      const grid = { ...gridOver(interval, POINTS_MAX, clock.now()), keepsPeaks: true };
      const results = await Promise.all(
        hostIds.map((id) =>
          evaluate(connection.transport, combinedQuery(id, hostIds.length === 1), grid, signal),
        ),
      );
      return { hostIds, interval, grid, results };
    },
    { keepsPrevious: true, intervalMs: Math.max(REFRESH_MS_MIN, refreshMs(stepMs)) },
  );
  const charts = useMemo(() => {
    if (query.data === undefined) return [];
    const { hostIds: ids, interval, grid, results } = query.data;
    const directions = new Map(Object.entries(t.directions));
    const queries = results.map(({ sampling }, index) => chartQueries(ids[index]!, sampling?.selectors));
    return CHARTS.map((name) => {
      const lines = results.flatMap(({ series }, index) =>
        series
          .filter(({ labels }) => labels.chart === name)
          .map((each) => {
            const { line } = each.labels;
            return lineOf(line === undefined ? ids[index]! : (directions.get(line) ?? line), grid, each);
          }),
      );
      const expr = queries
        .map((own) => own[name])
        .filter(Boolean)
        .join(" or ");
      const emptyReason = emptyReasonOf({ ...results[0]!, series: [], interval });
      return { name, expr, emptyReason, data: { timesMs: timesOf(grid), lines, interval } };
    });
  }, [query.data, t]);
  // A sender that is not a machine has none of these metrics. One empty chart still says that the range has no data.
  const drawn = charts.filter(({ expr, data }) => expr !== "" || data.lines.length > 0);
  return (
    <Loaded query={query}>
      {({ results }) => (
        <>
          <PartialResult warnings={[...new Set(results.flatMap(({ warnings }) => warnings))]} />
          <div class="hosts-charts">
            {(drawn.length > 0 ? drawn : charts.slice(0, 1)).map(({ name, expr, emptyReason, data }) => (
              <Chart
                key={name}
                title={t.resources[name]}
                data={data}
                emptyReason={emptyReason}
                isLoading={query.isLoading}
                unit={UNITS[name]}
                fromZero
                {...(UNITS[name] === "ratio" && { axisMax: 1 })}
                heightPx={150}
                actions={
                  expr !== "" && (
                    <ButtonLink
                      variant="quiet"
                      isSmall
                      icon="explore"
                      to="/explore"
                      params={{
                        expr,
                        unit: UNITS[name],
                        title: `${t.resources[name]} · ${hostIds.join(", ")}`,
                      }}
                      title={t.exploreChart(t.resources[name])}
                      aria-label={t.exploreChart(t.resources[name])}
                    />
                  )
                }
              />
            ))}
          </div>
        </>
      )}
    </Loaded>
  );
}
