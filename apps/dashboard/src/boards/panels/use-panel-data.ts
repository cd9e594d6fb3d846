import { ConnectError } from "@connectrpc/connect";
import type { BoardPanel } from "@mon/proto";
import { useRef } from "preact/hooks";
import { evaluate, type PromqlResult } from "../../api/promql.ts";
import { useRangeQuery } from "../../api/use-promql.ts";
import type { Query } from "../../api/use-query.ts";
import { type Grid, gridOver, refreshMs } from "../../charts/step.ts";
import { DAY_MS } from "../../explore/result-rows.ts";
import { usePageTools } from "../../shell/page-context.ts";
import { useRoute } from "../../shell/router.ts";
import type { Interval } from "../../time/time-range.ts";
import { useTimeRange } from "../../time/use-time-range.ts";
import {
  type Bindings,
  interpolateQuery,
  interpolateText,
  referencesIn,
} from "../variables/interpolation.ts";
import {
  type Evaluator,
  evaluateFigures,
  evaluateLines,
  gridOf,
  type PanelResult,
  POINTS_MAX,
} from "./panel-query.ts";
import { panelInterval, stepMsOf } from "./panel-time.ts";

export interface PanelData {
  /** One result for each query. A query that failed has no series, and its error as a warning. */
  readonly results: readonly PanelResult[];
  /** The results of the day before, moved onto the range; empty unless the page compares them. */
  readonly earlier: readonly PromqlResult[];
  readonly grid: Grid;
  readonly interval: Interval;
}

const REFRESH_MS_MIN = 10_000;

/** Evaluates the queries of a panel while it is visible. Out of view, it keeps its data until its queries or the range change. */
export function usePanelData(panel: BoardPanel, bindings: Bindings, isVisible: boolean): Query<PanelData> {
  const { connection, clock } = usePageTools();
  const time = useTimeRange();
  const isChart = panel.type === "timeseries";
  const isCompared = useRoute().params.get("compare") === "1d" && isChart;
  const { calculation = panel.reducer, timing } = panel;
  const [range, shift, stepMin] = [timing?.range, timing?.shift, timing?.stepMin].map(
    (text) => text && interpolateText(text, bindings, ""),
  );
  const exprs = panel.queries.map(({ expr }) => expr);
  const used = [...new Set(exprs.flatMap(referencesIn))]
    .map((name) => bindings.get(name))
    .map((each) => each?.verbatim ?? each?.values);
  const key = JSON.stringify([
    exprs,
    used,
    isChart,
    calculation,
    range,
    shift,
    stepMin,
    timing?.pointsMax,
    isCompared,
    time.key,
    timing && time.zone,
  ]);

  const load = async (page: Interval, signal: AbortSignal): Promise<PanelData> => {
    const interval = panelInterval(page, { range, shift }, time.zone);
    const plan = {
      interval,
      nowMs: Math.floor(clock.now()),
      stepMsMin: stepMsOf(stepMin),
      pointsMax: timing?.pointsMax,
    };
    const evaluator: Evaluator = (text, when) => evaluate(connection.transport, text, when, signal);
    const run = async (expr: string, offsetMs: number): Promise<PanelResult> => {
      const text = interpolateQuery(expr, bindings);
      if (!isChart) return evaluateFigures(text, calculation, plan, evaluator);
      const result = await evaluateLines(text, plan, evaluator, offsetMs);
      return {
        ...result,
        series: result.series.map((each) => ({
          ...each,
          timesMs: each.timesMs.map((timeMs) => timeMs + offsetMs),
        })),
      };
    };
    const runAll = (offsetMs: number) => tolerantly(exprs.map((expr) => run(expr, offsetMs)));
    const [results, earlier] = await Promise.all([runAll(0), isCompared ? runAll(DAY_MS) : []]);
    return { results, earlier, grid: gridOf(plan), interval };
  };
  const { stepMs } = gridOver(time.interval(), POINTS_MAX, clock.now());
  // The delay skips the panels that the user scrolls past.
  const query = useRangeQuery(isVisible ? key : null, load, {
    intervalMs: Math.max(REFRESH_MS_MIN, refreshMs(stepMs)),
    debounceMs: 80,
  });
  const shown = useRef({ key, query });
  if (isVisible || shown.current.key !== key) shown.current = { key, query };
  return shown.current.query;
}

/** Turns failed queries into warnings, unless all have failed. */
async function tolerantly(pending: readonly Promise<PanelResult>[]): Promise<PanelResult[]> {
  const settled = await Promise.allSettled(pending);
  if (settled.every(({ status }) => status === "rejected")) return Promise.all(pending);
  return settled.map((each, index) =>
    each.status === "fulfilled"
      ? each.value
      : { query: "", series: [], warnings: [`#${index + 1}: ${ConnectError.from(each.reason).rawMessage}`] },
  );
}
