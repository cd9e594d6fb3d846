import type { Expression, VectorSample } from "@mon/promql";
import { StoreError } from "@mon/store";
import { isUnmovedReason } from "@mon/store/internal";
import { ApiError } from "../api-error.ts";
import { loadEngine } from "../load-engine.ts";
import type { StoredSeries } from "../series/host-series-source.ts";
import type { QueryRunner } from "./query-runner.ts";

export interface RuleResult {
  readonly samples: readonly VectorSample[];
  readonly missing: readonly string[];
  /** Whether the query read any sample. */
  readonly hasData: boolean;
  readonly cost: { readonly samples: number; readonly cpuMs: number };
}

/** Evaluates the expression of a rule, ahead of all other queries. A scalar becomes one sample without labels. */
export async function evaluateRule(
  { runner, timeoutMs }: { readonly runner: QueryRunner; readonly timeoutMs: number },
  stored: StoredSeries,
  text: string,
  atMs: number,
  parsed?: Expression,
): Promise<RuleResult> {
  const { evaluateTask, instantSample } = await loadEngine();
  using query = runner.begin({ api: "rule", text, isRule: true, timeoutMs });
  const task = { name: "series", input: { query: text, at: atMs, parsed } } as const;
  const {
    value,
    series = [],
    missing,
  } = await query
    .run((attempt) => evaluateTask(runner, attempt, task, stored))
    .catch((error: unknown) => {
      const { type, message = "" } = ApiError.from(error, timeoutMs) ?? {};
      // A store that hangs shows as a timeout.
      if (type !== "unavailable" && type !== "timeout") throw error;
      throw new StoreError("STORE_UNAVAILABLE", message, { cause: error });
    });
  if (value.type !== "vector" && value.type !== "scalar")
    throw new Error("rule result is not a vector or scalar");
  const samples = series.map(instantSample);
  const { samplesRead, cpuMs } = query.meter!;
  return { samples, missing, hasData: samplesRead > 0, cost: { samples: samplesRead, cpuMs } };
}

/** Empties a result that lacks samples which a migration has yet to move. They would make `absent`, `no_data` and lower thresholds fire. */
export function heldWhileMigrating(result: RuleResult): RuleResult {
  return result.missing.some(isUnmovedReason) ? { ...result, samples: [], hasData: true } : result;
}
