import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { dataStartMs, startBroker, type TestBroker } from "./support/broker.ts";
import type { Finished } from "./support/monctl.ts";
import { runToEnd } from "./support/run.ts";

let broker: TestBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterAll(async () => await broker[Symbol.asyncDispose]());

const query = (...args: string[]): Promise<Finished> =>
  runToEnd(["query", ...args, "--broker", broker.url], { now: dataStartMs + 60_000 });

describe("query with PromQL", () => {
  it("evaluates it now, and keeps the order of topk", async () => {
    expect((await query("topk(2, system_cpu_utilization_ratio)")).stdout.split("\n")).toEqual([
      "HOST   SERIES                                         VALUE  MEASURED",
      'web-2  system_cpu_utilization_ratio{cpu_mode="user"}    55%  0ms ago',
      'web-1  system_cpu_utilization_ratio{cpu_mode="user"}    45%  0ms ago',
      "",
    ]);
  });

  it.each([[[]], [["--start", "-10s"]]])(
    "prints a count without the unit of its metric: %j",
    async (range) => {
      const { stdout } = await query("count by (__name__) (system_cpu_utilization_ratio)", ...range);
      expect(stdout).toMatch(/system_cpu_utilization_ratio .* 6\b/);
      expect(stdout).not.toContain("%");
    },
  );

  it("evaluates it over a range of time when one is given", async () => {
    const { stdout } = await query(
      "sum by (instance) (system_cpu_utilization_ratio)",
      ...["--start", "-30s", "--step", "10s", "--json"],
    );
    const { series } = JSON.parse(stdout) as { series: { host: string; points: [number, number][] }[] };
    expect(series.map(({ host, points }) => [host, points.length])).toEqual([
      ["db-1", 4],
      ["web-1", 4],
      ["web-2", 4],
    ]);
  });

  it("writes a range as CSV and as JSON lines", async () => {
    const args = ["count(system_cpu_utilization_ratio)", "--start", "-10s", "--step", "10s", "-o"];
    expect((await query(...args, "csv")).stdout.split("\r\n")).toEqual([
      "host,series,time,time_ms,value",
      expect.stringMatching(new RegExp(`,${dataStartMs + 50_000},6$`)),
      expect.stringMatching(new RegExp(`,${dataStartMs + 60_000},6$`)),
      "",
    ]);
    const lines = (await query(...args, "jsonl")).stdout.trimEnd().split("\n");
    expect(lines.map((line) => JSON.parse(line))).toMatchObject([
      { value: 6 },
      { value: 6 },
      { summary: { seriesCount: 1 } },
    ]);
  });

  it("lets the broker evaluate it, and reads no samples", async () => {
    await using current = await startBroker({
      promql: {
        async *evaluate({ endMs }) {
          yield {};
          yield {
            series: [
              { labels: [{ name: "instance", value: "db-0" }], timestampsMs: [Number(endMs)], values: [42] },
            ],
          };
          yield { summary: { series: 1 }, warnings: ["a bucket is missing"] };
        },
      },
    });
    const { stdout, stderr } = await runToEnd(["query", "sum(x)", "--json", "--broker", current.url], {
      now: dataStartMs,
    });
    expect(JSON.parse(stdout)).toMatchObject({
      values: [{ host: "db-0", timeMs: dataStartMs, value: 42 }],
      partial: false,
    });
    expect(stderr).toContain("a bucket is missing");
    expect(current.requests.map(({ method }) => method)).toEqual(["Evaluate"]);
  });

  it.each([
    [["raet(x[5m])"], 'unknown function with name "raet": did you mean rate()?'],
    [["sum(x)", "--agg", "avg"], "--agg is for a selector"],
    [["(x[5m])"], "the query gives a range vector, not values"],
    [["up{"], "expected a label name at column 4"],
  ])("exits 2 for %s, and says why", async (args, message) => {
    const { code, stderr } = await query(...args);
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)]);
  });
});
