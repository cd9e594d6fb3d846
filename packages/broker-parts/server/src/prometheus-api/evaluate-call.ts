import { setImmediate as nextTurn } from "node:timers/promises";
import type { MessageInitShape } from "@bufbuild/protobuf";
import {
  Labels,
  parse,
  type QueryNotes,
  type QueryOptions,
  queryInstant,
  queryRange,
  type SeriesSource,
  type SeriesValues,
  typeOf,
} from "@mon/promql";
import type { EvaluatedSeriesSchema, EvaluateRequest, EvaluateResponseSchema } from "@mon/proto";
import { samplesIn } from "@mon/store";
import { completeness } from "../services/completeness.ts";
import type { QueryDeps } from "../services/query-deps.ts";
import { ApiError } from "./api-error.ts";
import { assertRange } from "./endpoints.ts";
import { HostSeriesSource } from "./host-series-source.ts";
import { callError, progressMs, settlesWithin } from "./long-call.ts";

type Response = MessageInitShape<typeof EvaluateResponseSchema>;
type Result = QueryNotes & { readonly series: readonly SeriesValues[] };

/** A message is sent once it has this many values. The labels of each series count as `valuesPerLabels` values. */
const valuesPerMessage = 2_000;
const valuesPerLabels = 10;

/** Answers `PromqlService.Evaluate`, within the limits that queries over HTTP have. */
export async function* evaluate(
  deps: QueryDeps,
  request: EvaluateRequest,
  gone: AbortSignal,
): AsyncGenerator<Response> {
  const { timeoutMs, samplesMax } = deps;
  const signal = AbortSignal.any([gone, deps.draining, AbortSignal.timeout(timeoutMs)]);
  let leave: (() => void) | undefined;
  try {
    leave = await deps.limiter.wait(signal);
    const view = deps.source.view();
    const missing = new Set<string>();
    const source = new HostSeriesSource(view, nextTurn, missing);
    let samplesRead = 0;
    const counted: SeriesSource = {
      async *select(selection) {
        for await (const batch of source.select(selection)) {
          for (const one of batch) samplesRead += samplesIn(one);
          yield batch;
        }
      },
    };
    const running = resultOf(counted, request, deps.clock.now(), { signal, samplesMax, breathe: nextTurn });
    while (!(await settlesWithin(running, progressMs))) yield {};
    const { series, warnings, infos } = await running;
    for (const message of messagesOf(series)) {
      yield message;
      await nextTurn();
    }
    yield {
      summary: {
        series: series.length,
        samplesRead: BigInt(samplesRead),
        ...completeness(deps, [...missing, ...view.missing]),
      },
      warnings: [...warnings],
      infos: [...infos],
    };
  } catch (error) {
    throw callError(error, timeoutMs);
  } finally {
    leave?.();
  }
}

async function resultOf(
  source: SeriesSource,
  request: EvaluateRequest,
  nowMs: number,
  options: QueryOptions,
): Promise<Result> {
  const { query } = request;
  const endMs = request.endMs === 0n ? nowMs : Number(request.endMs);
  const range = { startMs: Number(request.startMs), endMs, stepMs: Number(request.stepMs) };
  if (!Object.values(range).every(Number.isSafeInteger) || range.stepMs < 0)
    throw new ApiError("bad_data", "expected times within 2^53 ms of 1970, and a step_ms of at least 0");
  if (range.stepMs > 0) {
    assertRange(range);
    return await queryRange(source, query, range, options);
  }
  const type = typeOf(parse(query, { stepMs: 0, rangeMs: 0 }));
  if (type === "string" || type === "matrix")
    throw new ApiError(
      "bad_data",
      `expected a query that gives a scalar or an instant vector, got a ${type}`,
    );
  const result = await queryInstant(source, query, endMs, options);
  const samples = result.type === "vector" ? result.samples : [];
  const timestampsMs = Float64Array.of(endMs);
  const series = (result.type === "scalar" ? [{ labels: Labels.empty, value: result.value }] : samples).map(
    ({ labels, value }) => ({ labels, timestampsMs, values: Float64Array.of(value) }),
  );
  return { ...result, series };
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
