import type { BoardVariable } from "@mon/proto";
import type { Connection } from "../../api/connection.ts";
import { evaluate, type ResultSeries } from "../../api/promql.ts";
import { useRangeQuery } from "../../api/use-promql.ts";
import { usePageTools } from "../../shell/page-context.ts";
import { useRoute } from "../../shell/router.ts";
import type { Interval } from "../../time/time-range.ts";
import { paramOf, type ResolvedVariables, resolveVariables } from "./resolution.ts";

const REFRESH_MS = 60_000;
/** PromQL's lookback. A series with a sample this long before the range still appears in it. */
const LOOKBACK_MS = 300_000;

/** Returns the options and the values of a board's variables, or undefined until they are first known. */
export function useVariables(variables: readonly BoardVariable[]): ResolvedVariables | undefined {
  const { connection, clock } = usePageTools();
  const { params } = useRoute();
  const key = JSON.stringify(variables.map((each) => [each, params.getAll(paramOf(each.name))]));
  const load = (interval: Interval, signal: AbortSignal) =>
    resolveVariables(variables, params, async ({ source, label }, query) => {
      if (source === "label") return labelValues(connection, { label, selector: query, ...interval }, signal);
      const atMs = Math.min(interval.endMs, clock.now());
      return (await evaluate(connection.transport, query, { atMs, interval }, signal)).series.map(optionOf);
    });
  return useRangeQuery(key, load, { intervalMs: REFRESH_MS, keepsPrevious: true }).data;
}

async function labelValues(
  connection: Connection,
  { label, selector, startMs, endMs }: Interval & { label: string; selector: string },
  signal: AbortSignal,
): Promise<string[]> {
  // The selector is sent in the body, because a list of hosts may be too long for a URL.
  const body = new URLSearchParams({ start: `${(startMs - LOOKBACK_MS) / 1_000}`, end: `${endMs / 1_000}` });
  if (selector.trim() !== "") body.set("match[]", selector);
  const response = await connection.fetch(`/api/v1/label/${encodeURIComponent(label)}/values`, {
    method: "POST",
    body,
    signal,
  });
  const { data, error } = await response.json().catch(() => ({}));
  if (!Array.isArray(data)) throw new Error(error ?? `HTTP status ${response.status}`);
  return data;
}

/** Writes a result as Grafana's `query_result` does, so that imported patterns match. */
function optionOf({ labels: { __name__: name = "", ...labels }, values, timesMs }: ResultSeries): string {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
  return `${name}{${pairs.join(",")}} ${values[0]} ${timesMs[0]}`;
}
