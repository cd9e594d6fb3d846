/** The work that runs in a worker or on the main thread alike. A task reads only from its source, so it can be repeated. */

import { nextQueryTurn } from "@mon/base/node";
import type { SeriesSamples, SeriesSource, SeriesValues } from "@mon/promql";
import type { Divide } from "@mon/promql/internal";
import { histogramsIn } from "@mon/promql/internal";
import { samplesIn } from "@mon/store/internal";
import { compareSeries } from "../changes/compare-series.ts";
import { evaluateChart } from "../charts/evaluate-chart.ts";
import { evaluatePart } from "../parts/evaluate-part.ts";
import { CpuTimer } from "./cpu-timer.ts";
import { evaluateToJson, evaluateToSeries } from "./evaluate-promql.ts";
import type { QueryMeter } from "./query-meter.ts";
import { planSplit } from "./split-plan.ts";
import type { TaskContext, TaskResult } from "./task.ts";

interface Tasks {
  readonly json: typeof evaluateToJson;
  readonly series: typeof evaluateToSeries;
  readonly part: typeof evaluatePart;
  readonly chart: typeof evaluateChart;
  readonly changes: typeof compareSeries;
}

export type TaskName = keyof Tasks;
export type TaskValue<Name extends TaskName> = Awaited<ReturnType<Tasks[Name]>>["value"];

export interface Task<Name extends TaskName = TaskName> {
  readonly name: Name;
  /** Must survive structured cloning. */
  readonly input: Parameters<Tasks[Name]>[0];
  readonly cached?: readonly SeriesValues[] | undefined;
}

/** The limits of a task. */
export interface TaskControl {
  readonly signal: AbortSignal;
  readonly meter: QueryMeter;
  readonly samplesMax: number;
  /** Evaluates expressions on the brokers that have their series. */
  readonly divide?: Divide | undefined;
}

/** The result of a task, on the main thread. */
export interface Evaluated<Name extends TaskName> {
  readonly value: TaskValue<Name>;
  readonly series?: readonly SeriesValues[] | undefined;
  readonly body?: Iterable<Uint8Array> | AsyncIterable<Uint8Array> | undefined;
  /** Describes the data that could not be read. */
  readonly missing: readonly string[];
}

/** This many parts of a query are requested before they are needed. Their results stay in memory until the query ends anyway. */
const partsAhead = 7;

const tasks: {
  readonly [Name in TaskName]: (
    input: Task<Name>["input"],
    context: TaskContext,
  ) => Promise<TaskResult<TaskValue<Name>>>;
} = {
  json: evaluateToJson,
  series: evaluateToSeries,
  part: evaluatePart,
  chart: evaluateChart,
  changes: compareSeries,
};

/** Returns the number of workers that a task could keep busy. */
export function workersFor({ input }: Task): number {
  if ("part" in input) return planSplit(input.part)?.parts ?? 1;
  if (!("query" in input)) return 1;
  const { query, at } = input;
  const cachedSteps = "cachedSteps" in input ? input.cachedSteps : 0;
  const rest = typeof at === "number" ? at : { ...at, startMs: at.startMs + cachedSteps * at.stepMs };
  return planSplit({ query, at: rest })?.parts ?? 1;
}

/** Whether a task is an instant query, or a part of one, that has no range selector and no subquery. */
export function readsOnlyLastValues({ input }: Task): boolean {
  if (!("part" in input))
    return "query" in input && typeof input.at === "number" && !input.query.includes("[");
  const { query, expression, grid } = input.part;
  return grid.count === 1 && !query.slice(expression.start, expression.end).includes("[");
}

/** Runs a task on this thread. */
export async function runTask<Name extends TaskName>(
  { name, input, cached = [] }: Task<Name>,
  source: SeriesSource,
  { signal, meter, samplesMax, divide }: TaskControl,
  workers: TaskContext["workers"] = [],
): Promise<TaskResult<TaskValue<Name>>> {
  async function* counted(
    batches: AsyncIterable<readonly SeriesSamples[]>,
  ): AsyncGenerator<readonly SeriesSamples[]> {
    for await (const batch of batches) {
      meter.countSamples(
        batch.reduce((sum, series) => sum + samplesIn(series) + histogramsIn(series.histograms), 0),
      );
      yield batch;
    }
  }
  using timer = new CpuTimer(meter);
  try {
    return await tasks[name](input, {
      source: {
        select: (request) => counted(source.select(request)),
        lend: (request) => counted(source.lend?.(request) ?? source.select(request)),
        divide: divide && ((...part) => timer.without(() => divide(...part))),
        partsAhead,
      },
      options: { signal, samplesMax, memory: meter, breathe: () => nextQueryTurn(signal) },
      cached,
      workers,
    });
  } catch (error) {
    throw meter.refusal ?? error;
  }
}
