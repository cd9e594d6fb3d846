/** Evaluates a query together with other workers. `split-plan.ts` decides on the parts. */
import {
  Labels,
  type QueryNotes,
  type QueryOptions,
  type QueryRange,
  type QueryResult,
  queryInstant,
  queryRange,
} from "@mon/promql";
import { joinRanges, type MatrixResult } from "../results/known-range.ts";
import { planSplit, type SplitPlan } from "./split-plan.ts";
import type { PartInput, PartResult, PromqlInput, TaskContext } from "./task.ts";

type Query = PromqlInput & Pick<PartInput, "lookBackMs">;

/** Like `queryInstant`, but on all workers of the task. */
export function splitInstantQuery(
  input: Query & { readonly at: number },
  context: TaskContext,
): Promise<QueryResult> {
  const plan = planSplit(input, context.workers.length);
  return queryInstant(context.source, input.query, input.at, optionsOf(input, context, plan));
}

/** Like `queryRange`, but on all workers of the task. */
export async function splitRangeQuery(
  input: Query & { readonly at: QueryRange },
  context: TaskContext,
): Promise<MatrixResult> {
  const plan = planSplit(input, context.workers.length);
  if (plan?.by !== "time")
    return await queryRange(context.source, input.query, input.at, optionsOf(input, context, plan));
  const parts = await evaluateParts(
    plan.ranges.map((at) => ({ ...input, at })),
    context,
  );
  return {
    type: "matrix",
    series: joinRanges(
      [],
      parts.flatMap(({ series }) => series),
    ),
    ...notesOf(parts),
  };
}

/** Returns the options of the engine. With a plan by series, they make it leave the planned calls to the workers. */
function optionsOf(input: Query, context: TaskContext, plan: SplitPlan | undefined): QueryOptions {
  const { query, lookBackMs } = input;
  const options = { ...context.options, ...(lookBackMs !== undefined && { lookBackMs }) };
  if (plan?.by !== "series") return options;
  const { calls, parts: count } = plan;
  return {
    ...options,
    async delegate({ start, end }) {
      if (!calls.some((call) => call.start === start && call.end === end)) return undefined;
      // The call keeps its line and column, which its annotations mention.
      const call = {
        ...input,
        query: query.slice(0, start).replace(/[^\n]/g, " ") + query.slice(start, end),
      };
      const shards = Array.from({ length: count }, (_, index) => ({ ...call, shard: { index, count } }));
      const parts = await evaluateParts(shards, context);
      // The order decides ties and the rounding of sums, so it must not depend on the number of workers.
      const series = parts.flatMap((part) => part.series).sort((a, b) => Labels.compare(a.labels, b.labels));
      return { series, ...notesOf(parts) };
    },
  };
}

function evaluateParts(parts: readonly PartInput[], { workers }: TaskContext): Promise<PartResult[]> {
  return Promise.all(parts.map((part, index) => workers[index]!(part)));
}

function notesOf(parts: readonly PartResult[]): QueryNotes {
  return {
    warnings: [...new Set(parts.flatMap(({ warnings }) => warnings))],
    infos: [...new Set(parts.flatMap(({ infos }) => infos))],
    samplesUsed: parts.reduce((sum, { samplesUsed }) => sum + samplesUsed, 0),
  };
}
