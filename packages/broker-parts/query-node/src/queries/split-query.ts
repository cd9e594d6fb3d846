/** Evaluates a query together with other workers. `split-plan.ts` decides on the parts. */
import { type QueryOptions, type QueryRange, type QueryResult, queryInstant, queryRange } from "@mon/promql";
import { type DividedSource, joinPartResults, type PartResult } from "@mon/promql/internal";
import { joinRanges, type MatrixResult } from "../results/known-range.ts";
import { isLongRange, planSplit, type SplitPlan } from "./split-plan.ts";
import type { PartInput, SeriesInput, TaskContext, WorkerInput } from "./task.ts";

/** Like `queryInstant`, but on all workers of the task. */
export function splitInstantQuery(
  input: SeriesInput & { readonly at: number },
  context: TaskContext,
): Promise<QueryResult> {
  const plan = planSplit(input, context.workers.length);
  return queryInstant(sourceOf(context, plan), input.query, input.at, optionsOf(input, context));
}

/** Like `queryRange`, but on all workers of the task. */
export async function splitRangeQuery(
  input: SeriesInput & { readonly at: QueryRange },
  context: TaskContext,
): Promise<MatrixResult> {
  const plan = planSplit(input, context.workers.length);
  if (plan?.by !== "time")
    return await queryRange(sourceOf(context, plan), input.query, input.at, optionsOf(input, context));
  const inputs = plan.ranges.map((at) => ({ ...input, at }));
  const result = await evaluateEach(inputs, context);
  return { ...result, type: "matrix", series: joinRanges([], result.series) };
}

/** Evaluates a part with one shard of its instances on each worker. */
export function evaluateShards(input: PartInput, context: TaskContext): Promise<PartResult> {
  const count = context.workers.length;
  const inputs = context.workers.map((_, index) => ({ ...input, shard: { index, count } }));
  return evaluateEach(inputs, context);
}

async function evaluateEach(inputs: readonly WorkerInput[], { workers }: TaskContext): Promise<PartResult> {
  return joinPartResults(await Promise.all(inputs.map((input, index) => workers[index]!(input))));
}

function sourceOf(context: TaskContext, plan: SplitPlan | undefined): DividedSource {
  if (plan?.by !== "instance") return context.source;
  return {
    ...context.source,
    // Each part keeps all workers busy.
    partsAhead: 0,
    async divide(part, reads) {
      const isLong = reads.some(({ afterMs, untilMs }) => isLongRange(untilMs - afterMs));
      return isLong ? await evaluateShards({ part }, context) : undefined;
    },
  };
}

function optionsOf({ lookBackMs, parsed }: SeriesInput, { options }: TaskContext): QueryOptions {
  return { ...options, parsed, ...(lookBackMs !== undefined && { lookBackMs }) };
}
