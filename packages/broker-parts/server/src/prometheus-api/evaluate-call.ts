import type { MessageInitShape } from "@bufbuild/protobuf";
import { nextQueryTurn } from "@mon/base/node";
import { parse, type SeriesValues } from "@mon/promql";
import { maskIntervals, typeOf } from "@mon/promql/internal";
import type { EvaluatedSeriesSchema, EvaluateRequest, EvaluateResponseSchema } from "@mon/proto";
import {
  ApiError,
  type ChartSummary,
  evaluateTask,
  type PromqlInput,
  ReplicaReads,
  runnerOf,
  storedSeriesOf,
  type Task,
  withPercentiles,
} from "@mon/query-node";
import type { Caller } from "@mon/rpc";
import { completeness } from "../services/completeness.ts";
import type { QueryDeps } from "../services/query-deps.ts";
import { assertRange } from "./endpoints.ts";
import { callError, progressMs, settlesWithin } from "./long-call.ts";

type Response = MessageInitShape<typeof EvaluateResponseSchema>;

/** A message is sent once it has this many values. The labels of each series count as `valuesPerLabels` values. */
const valuesPerMessage = 2_000;
const valuesPerLabels = 10;

/** Answers `PromqlService.Evaluate`, within the limits that queries over HTTP have. */
export async function* evaluate(
  deps: QueryDeps,
  request: EvaluateRequest,
  signal: AbortSignal,
  caller?: Caller,
): AsyncGenerator<Response> {
  const { timeoutMs } = deps;
  const runner = runnerOf(deps);
  try {
    const task = taskOf(request, deps.clock.now());
    using query = runner.begin({ api: "Evaluate", text: request.query, caller, signal, timeoutMs });
    const replicas = new ReplicaReads(request.stepMs === 0n ? 0 : deps.replicaLagMsMax?.());
    const running = query.run(async (attempt) => {
      const stored = storedSeriesOf(deps.source.view(), undefined, replicas);
      const evaluated = await evaluateTask(runner, attempt, task, stored);
      const { sampling }: ChartSummary = evaluated.value;
      const text = sampling?.query ?? task.input.query;
      const isComplete = evaluated.missing.length === 0;
      return {
        ...evaluated,
        gaps: isComplete ? await deps.gapWarnings?.(text, task.input.at, attempt.signal) : [],
      };
    });
    while (!(await settlesWithin(running, progressMs))) yield {};
    const { value, series: result = [], missing, gaps = [] } = await running;
    const { sampling, statistics }: ChartSummary = value;
    const series = await withPercentiles(result, query.signal);
    for (const message of messagesOf(series, statistics)) {
      query.noteSending();
      yield message;
      await nextQueryTurn(query.signal);
      query.signal.throwIfAborted();
    }
    yield {
      summary: {
        series: series.length,
        samplesRead: BigInt(query.meter!.samplesRead),
        ageMs: replicas.lagMs,
        ...completeness(deps, missing),
      },
      warnings: [...value.warnings, ...replicas.warnings, ...gaps],
      infos: [...value.infos],
      ...(sampling && { sampling }),
    };
  } catch (error) {
    throw callError(error, timeoutMs);
  }
}

function taskOf(request: EvaluateRequest, nowMs: number): Task<"series" | "chart"> {
  const { query: template, keepsPeaks } = request;
  const input = inputOf(request, nowMs);
  const { query, at } = input;
  const isInstant = typeof at === "number";
  if (query === template && (isInstant || !keepsPeaks)) return { name: "series", input };
  const rangeMs = isInstant ? at - (Number(request.startMs) || at) : at.endMs - at.startMs;
  return { name: "chart", input: { ...input, template, rangeMs, keepsPeaks } };
}

function inputOf(request: EvaluateRequest, nowMs: number): PromqlInput {
  const query = maskIntervals(request.query);
  const endMs = request.endMs === 0n ? nowMs : Number(request.endMs);
  const range = { startMs: Number(request.startMs), endMs, stepMs: Number(request.stepMs) };
  if (!Object.values(range).every(Number.isSafeInteger) || range.stepMs < 0)
    throw new ApiError("bad_data", "expected times within 2^53 ms of 1970, and a step_ms of at least 0");
  if (range.stepMs > 0) {
    assertRange(range);
    return { query, at: range };
  }
  const type = typeOf(parse(query, { stepMs: 0, rangeMs: 0 }));
  if (type === "string" || type === "matrix")
    throw new ApiError(
      "bad_data",
      `expected a query that gives a scalar or an instant vector, got a ${type}`,
    );
  return { query, at: endMs };
}

function* messagesOf(
  all: readonly SeriesValues[],
  statistics: ChartSummary["statistics"],
): Generator<Response> {
  let series: MessageInitShape<typeof EvaluatedSeriesSchema>[] = [];
  let size = 0;
  for (const [index, { labels, timestampsMs, values }] of all.entries()) {
    series.push({
      labels: Array.from(labels, ([name, value]) => ({ name, value })),
      timestampsMs: [...timestampsMs],
      values: [...values],
      ...(statistics?.[index] && { statistics: statistics[index] }),
    });
    size += valuesPerLabels + values.length;
    if (size < valuesPerMessage) continue;
    yield { series };
    [series, size] = [[], 0];
  }
  if (series.length > 0) yield { series };
}
