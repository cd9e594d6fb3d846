import { Code } from "@connectrpc/connect";
import type { ComponentChildren, VNode } from "preact";
import { useMemo } from "preact/hooks";
import { CreateRuleButton } from "../alerts/editor/create-rule-button.tsx";
import { evaluate, type ResultSeries } from "../api/promql.ts";
import { useAction } from "../api/use-action.ts";
import { useInstantPromql, useRangePromql } from "../api/use-promql.ts";
import { PinButton } from "../boards/pin-button.tsx";
import { Chart } from "../charts/chart.tsx";
import { emptyReasonOf, seriesNamer } from "../charts/chart-data.ts";
import { chartData } from "../charts/promql-chart.tsx";
import { useMessages } from "../i18n/language.ts";
import { UNITS } from "../i18n/unit.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePageTools } from "../shell/page-context.ts";
import { useRoute } from "../shell/router.ts";
import { Button } from "../ui/button.tsx";
import { Checkbox, TextField } from "../ui/fields.tsx";
import { ActionError, Loaded, Notice, PartialResult } from "../ui/states.tsx";
import { Segmented } from "../ui/tabs.tsx";
import { type CsvCell, csvOf, downloadCsv } from "./csv.ts";
import { messages } from "./messages.ts";
import { isOrdered, metricsInQuery, unitOfResult } from "./query-outline.ts";
import { DAY_MS, type Figure, filterSeries, labelNamesOf, resultRows, stepRows } from "./result-rows.ts";
import { ResultTable } from "./result-table.tsx";

const FIGURES: readonly Figure[] = ["value", "min", "mean", "max"];
const COMPARED_FIGURES: readonly Figure[] = [...FIGURES, "earlierMean"];

interface QueryResultProps {
  readonly query: string;
  readonly title: string;
  /** Shown above a result without series. */
  readonly emptyHint: ComponentChildren;
}

/** The result of a query as a chart or a table. The URL has the view, the comparison and the filter. */
export function QueryResult({ query, title, emptyHint }: QueryResultProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { connection } = usePageTools();
  const { params, setParams } = useRoute();
  const view = params.get("view") === "table" ? "table" : "chart";
  const isCompared = params.get("compare") === "1d";
  const filter = params.get("series") ?? "";
  const keepsPeaks = params.get("peaks") !== "no";
  const figures = isCompared ? COMPARED_FIGURES : FIGURES;

  const current = useRangePromql(query, { keepsPeaks });
  const unit = UNITS.find((each) => each === params.get("unit")) ?? unitOfResult(query, current.data?.series);
  const before = useRangePromql(isCompared ? query : null, { offsetMs: DAY_MS, keepsPeaks });
  const atEnd = useInstantPromql(view === "table" ? query : null);
  const range = useMemo(() => filterSeries(current.data?.series ?? [], filter), [current.data, filter]);
  const earlier = useMemo(() => filterSeries(before.data?.series ?? [], filter), [before.data, filter]);
  const rows = useMemo(
    () =>
      view === "table"
        ? resultRows({ range, earlier, instant: filterSeries(atEnd.data?.series ?? [], filter) })
        : [],
    [view, range, earlier, atEnd.data],
  );
  const data = useMemo(() => {
    if (current.data === undefined || view === "table") return undefined;
    const nameOf = seriesNamer([...current.data.series, ...earlier], title);
    return chartData({ ...current.data, series: range }, earlier, nameOf, t.yesterday);
  }, [view, range, earlier, title, t]);
  const warnings = [...new Set([current, before, atEnd].flatMap((result) => result.data?.warnings ?? []))];
  const error = current.error ?? before.error ?? atEnd.error;

  const tableCells = (): CsvCell[][] => {
    const names = labelNamesOf(rows);
    return [
      [...names, ...figures.map((figure) => t.figures[figure])],
      ...rows.map((row) => [
        ...names.map((name) => row.labels[name]),
        ...figures.map((figure) => row[figure]),
      ]),
    ];
  };
  // A peak lies anywhere within its step, so the file gets the values at the steps from a query of its own.
  const chartCells = async (): Promise<CsvCell[][]> => {
    const { grid } = current.data!;
    const read = async (offsetMs: number): Promise<ResultSeries[]> => {
      const steps = { ...grid, startMs: grid.startMs - offsetMs, endMs: grid.endMs - offsetMs };
      const { series } = await evaluate(connection.transport, query, steps, new AbortController().signal);
      return filterSeries(series, filter).map((each) => ({
        ...each,
        timesMs: each.timesMs.map((atMs) => atMs + offsetMs),
      }));
    };
    return stepRows(grid, await read(0), isCompared ? await read(DAY_MS) : []);
  };
  const saving = useAction(async () => {
    const cells = view === "table" ? tableCells() : await chartCells();
    downloadCsv(metricsInQuery(query)[0] ?? "query", csvOf(cells));
  });

  if (current.data === undefined && current.error?.code === Code.InvalidArgument) {
    return (
      <Notice tone="bad" title={t.invalidQuery}>
        {current.error.rawMessage.replace(/^invalid parameter "query": /, "")}
      </Notice>
    );
  }

  const pinned = { title, query, unit, filter };
  return (
    <>
      {current.data?.series.length === 0 && emptyHint}
      <section class="ui-card explore-result" aria-label={t.result}>
        <div class="explore-toolbar">
          <Segmented
            label={t.view}
            value={view}
            options={[
              { value: "chart", label: t.chart },
              { value: "table", label: t.table },
            ]}
            onValue={(value) => setParams({ view: value === "chart" ? null : value })}
          />
          <Checkbox
            label={t.compare}
            checked={isCompared}
            onChecked={(on) => setParams({ compare: on ? "1d" : null })}
          />
          <Checkbox
            label={t.keepPeaks}
            checked={keepsPeaks}
            onChecked={(on) => setParams({ peaks: on ? null : "no" })}
          />
          <TextField
            type="search"
            label={t.filter}
            isLabelHidden
            placeholder={t.filter}
            value={filter}
            onValue={(series) => setParams({ series })}
          />
          <div class="ui-row">
            <CreateRuleButton query={query} unit={unit} filter={filter} />
            <Button
              icon="download"
              disabled={range.length === 0}
              aria-busy={saving.isRunning}
              onClick={() => saving.run()}
            >
              {t.csv}
            </Button>
            <PinButton chart={pinned} disabled={current.data === undefined} />
          </div>
        </div>
        {saving.error !== undefined && <ActionError error={saving.error} />}
        {view === "chart" ? (
          <Chart
            title={title}
            data={data}
            unit={unit}
            emptyReason={emptyReasonOf(current.data)}
            isBare
            heightPx={300}
            legend="table"
            fromZero={unit.endsWith("/s") || unit === "per second"}
            error={error}
            onRetry={current.reload}
            warnings={warnings}
          />
        ) : (
          <Loaded query={{ ...current, error, data: atEnd.isLoading ? undefined : current.data }}>
            {() => (
              <>
                <PartialResult warnings={warnings} />
                <ResultTable
                  key={query}
                  isOrdered={isOrdered(query)}
                  rows={rows}
                  figures={figures}
                  unit={unit}
                />
              </>
            )}
          </Loaded>
        )}
        {current.data !== undefined && (
          <p class="explore-footnote muted">
            <span>
              {(view === "chart" && current.data.sampling?.hasPeaks ? t.peakResolution : t.resolution)(
                format.count(view === "table" ? rows.length : range.length),
                format.duration(current.data.grid.stepMs),
              )}
              {before.data?.series.length === 0 && ` · ${t.noYesterday}`}
            </span>
            {view === "chart" && range.length > 0 && <span>{t.dragHint}</span>}
          </p>
        )}
      </section>
    </>
  );
}
