import { hostName } from "./corpus.ts";
import type { QueryData } from "./data.ts";

/** A query, and where it is sent. */
export interface Question {
  readonly name: string;
  readonly path: string;
}

const hour = 3_600_000;

/**
 * Returns the queries. Each covers all of the data unless its name says otherwise.
 *
 * @param earlierMs - shifts range queries back by this much, and instant queries forward
 */
export function questionsOf(data: QueryData, earlierMs = 0): Question[] {
  const [startMs, endMs] = [data.startMs - earlierMs, data.endMs - earlierMs];
  const range = (name: string, query: string, stepSeconds: number, fromMs = startMs): Question => {
    const parameters = {
      query,
      start: String(fromMs / 1_000),
      end: String(endMs / 1_000),
      step: String(stepSeconds),
    };
    return { name, path: `/api/v1/query_range?${new URLSearchParams(parameters)}` };
  };
  const host = `instance="${hostName(7)}"`;
  // Instant queries are evaluated after the last report, as they would be in real use.
  const instant = (name: string, query: string): Question => ({
    name,
    path: `/api/v1/query?${new URLSearchParams({ query, time: String((data.endMs + earlierMs) / 1_000) })}`,
  });
  return [
    range("5 min mean, one series a host", "avg_over_time(node_load1[5m])", 300),
    range("5 min rate, 8 series a host", "rate(node_cpu_seconds_total[5m])", 300),
    range("`sum by (mode)` of these", "sum by (mode) (rate(node_cpu_seconds_total[5m]))", 300),
    range("one host, step 1 min", `{${host}}`, 60),
    range("one series, 1 h", `node_load1{${host}}`, 15, endMs - hour),
    range("`topk(5)`, step 5 min", "topk(5, node_load1)", 300),
    instant("`topk(5)`, instant", "topk(5, node_load1)"),
    instant("one series a host, instant", "node_load1"),
  ];
}
