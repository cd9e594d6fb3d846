import type { MessageInitShape } from "@bufbuild/protobuf";
import { nextQueryTurn } from "@mon/base/internal";
import { parse, type SeriesValues, typeOf } from "@mon/promql";
import type { EvaluatedSeriesSchema, EvaluateRequest, EvaluateResponseSchema } from "@mon/proto";
import type { Caller } from "@mon/rpc";
import { evaluateTask } from "../queries/evaluate-task.ts";
import { runnerOf } from "../queries/query-runner.ts";
import type { PromqlInput } from "../queries/task.ts";
import { completeness } from "../services/completeness.ts";
import type { QueryDeps } from "../services/query-deps.ts";
import { ApiError } from "./api-error.ts";
import { assertRange } from "./endpoints.ts";
import { storedSeriesOf } from "./host-series-source.ts";
import { callError, progressMs, settlesWithin } from "./long-call.ts";
import { withPercentiles } from "./percentile-series.ts";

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
    const task = { name: "series", input: inputOf(request, deps.clock.now()) } as const;
    using query = runner.begin({ api: "Evaluate", text: request.query, caller, signal, timeoutMs });
    const running = query.run((attempt) =>
      evaluateTask(runner, attempt, task, storedSeriesOf(deps.source.view())),
    );
    while (!(await settlesWithin(running, progressMs))) yield {};
    const { value, series: result = [], missing } = await running;
    const series = await withPercentiles(result, query.signal);
    for (const message of messagesOf(series)) {
      query.noteSending();
      yield message;
      await nextQueryTurn(query.signal);
      query.signal.throwIfAborted();
    }
    yield {
      summary: {
        series: series.length,
        samplesRead: BigInt(query.meter!.samplesRead),
        ...completeness(deps, missing),
      },
      warnings: [...value.warnings],
      infos: [...value.infos],
    };
  } catch (error) {
    throw callError(error, timeoutMs);
  }
}

function inputOf(request: EvaluateRequest, nowMs: number): PromqlInput {
  const { query } = request;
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

function* messagesOf(all: readonly SeriesValues[]): Generator<Response> {
  let series: MessageInitShape<typeof EvaluatedSeriesSchema>[] = [];
  let size = 0;
  for (const { labels, timestampsMs, values } of all) {
    series.push({
      labels: Array.from(labels, ([name, value]) => ({ name, value })),
      timestampsMs: [...timestampsMs],
      values: [...values],
    });
    size += valuesPerLabels + values.length;
    if (size < valuesPerMessage) continue;
    yield { series };
    [series, size] = [[], 0];
  }
  if (series.length > 0) yield { series };
}
