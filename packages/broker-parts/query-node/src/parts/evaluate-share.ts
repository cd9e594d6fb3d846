import type { QuerySource } from "@mon/query";
import { ApiError } from "../api-error.ts";
import { evaluateTask } from "../queries/evaluate-task.ts";
import type { QueryRunner } from "../queries/query-runner.ts";
import type { RunningQuery } from "../queries/running-query.ts";
import { storedSeriesOf } from "../series/host-series-source.ts";
import { ReplicaReads } from "../series/replica-reads.ts";
import type { EvaluatedPart, PartCall } from "./part-call.ts";

/**
 * Evaluates this broker's share of a part, on the main thread or in workers.
 *
 * @param query - holds the memory of the result
 * @throws if any sample may be missing; the undivided query then reads the other copies, or reports the loss
 */
export async function evaluateShare(
  { runner, source }: { readonly runner: QueryRunner; readonly source: QuerySource },
  query: RunningQuery,
  { part, share, onLong, replicaLagMsMax }: PartCall,
): Promise<EvaluatedPart> {
  const opened = source.openShare?.(share);
  if (opened === undefined)
    throw new ApiError("unavailable", "this broker does not evaluate parts of queries");
  opened.assertCurrent?.();
  const input = { part, instances: share.instances, keptFromMs: share.copy?.keptFromMs };
  const replicas = new ReplicaReads(replicaLagMsMax);
  const stored = storedSeriesOf(opened.view, share.hostIds, replicas);
  const {
    value,
    series = [],
    missing,
  } = await query.run((attempt) =>
    evaluateTask(runner, { ...attempt, onLong }, { name: "part", input }, stored),
  );
  opened.assertCurrent?.();
  if (missing.length > 0) throw new ApiError("unavailable", missing[0]!);
  return {
    ...value,
    series,
    samplesRead: query.meter!.samplesRead,
    cpuMs: query.meter!.cpuMs,
    lagMs: replicas.lagMs,
  };
}
