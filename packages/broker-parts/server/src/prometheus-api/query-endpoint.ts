import type { QueryRange } from "@mon/promql";
import { evaluateTask, lookUpRange, ReplicaReads, storedSeriesOf } from "@mon/query-node";
import { type Answer, type Call, truncated } from "./endpoint.ts";
import { statsOf, withStats } from "./query-stats.ts";

/** Answers `query` for a timestamp, and `query_range` for a range. */
export async function answerQuery(call: Call, at: number | QueryRange): Promise<Answer> {
  const { deps, parameters, attempt, signal } = call;
  const { results, runner } = deps;
  const [query, limit, lookBackMs] = [parameters.text("query"), parameters.limit(), parameters.lookBackMs()];
  const replicas = new ReplicaReads(typeof at === "number" ? 0 : deps.replicaLagMsMax?.());
  const view = deps.source.view();
  const hasStats = parameters.text("stats") !== "";
  // The cache holds results for the default look-back only, and would hide the cost that `stats` asks for.
  const known =
    typeof at !== "number" && results.isEnabled && lookBackMs === undefined && !hasStats
      ? lookUpRange(results, await view.askChanges(signal), query, at, view.lossIds)
      : undefined;
  const cacheBytesMax = known?.isComplete === false ? results.resultBytesMax : 0;
  const input = { query, at, limit, lookBackMs, cachedSteps: known?.steps ?? 0, cacheBytesMax };
  const task = { name: "json", input, cached: known?.series } as const;
  const {
    value,
    series,
    body = [],
    missing,
  } = await evaluateTask(runner, attempt, task, storedSeriesOf(view, undefined, replicas));
  known?.finish(missing.length === 0 && replicas.lagMs === 0 ? series : undefined);
  for (const reason of missing) call.missing.add(reason);
  const { infos, seriesCount } = value;
  const gaps = missing.length === 0 ? await deps.gapWarnings?.(query, at, signal) : undefined;
  const warnings = [...value.warnings, ...replicas.warnings, ...(gaps ?? [])];
  const data = hasStats ? withStats(body, statsOf(attempt.query)) : body;
  return { data, warnings: seriesCount > limit ? [...warnings, truncated] : warnings, infos };
}
