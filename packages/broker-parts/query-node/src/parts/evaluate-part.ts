import type { SelectRequest, SeriesSamples, SeriesSource } from "@mon/promql";
import type { QueryNotes } from "@mon/promql/internal";
import { queryPart } from "@mon/promql/internal";
import { evaluateShards } from "../queries/split-query.ts";
import { type PartInput, resultBytes, type TaskContext, type TaskResult } from "../queries/task.ts";

/** Evaluates a part of a divided query, on all workers of the task. */
export async function evaluatePart(input: PartInput, context: TaskContext): Promise<TaskResult<QueryNotes>> {
  const { source, options, workers } = context;
  const { series, warnings, infos, samplesUsed } =
    workers.length > 1
      ? await evaluateShards(input, context)
      : await queryPart(restricted(source, input), input.part, options);
  options.memory.hold(resultBytes(series));
  return { value: { warnings, infos, samplesUsed }, series };
}

function restricted(
  source: SeriesSource,
  { instances, keptFromMs = Number.NEGATIVE_INFINITY }: PartInput,
): SeriesSource {
  if (instances === undefined) return source;
  const wanted = new Set(instances);
  async function* read(
    method: "select" | "lend",
    request: SelectRequest,
  ): AsyncGenerator<readonly SeriesSamples[]> {
    const kept = { ...request, afterMs: Math.max(request.afterMs, keptFromMs - 1) };
    for await (const batch of source[method]?.(kept) ?? source.select(kept))
      yield batch.filter(({ labels }) => wanted.has(labels.get("instance")));
  }
  return { select: (request) => read("select", request), lend: (request) => read("lend", request) };
}
