import { expect, it } from "vitest";
import { failureOf } from "../../bench/busy/client.ts";
import { LiveFleet } from "../../bench/busy/live-fleet.ts";
import { readBusyOptions } from "../../bench/busy/options.ts";
import { renderBusy } from "../../bench/busy/page.ts";
import { lastValues, panelQuery } from "../../bench/busy/queries.ts";
import type { RunResult } from "../../bench/busy/run.ts";
import { requestsOf, varint } from "../../bench/queries/fleet/load.ts";

const startMs = Date.UTC(2026, 0, 1);

it("writes hold 2,000 samples, and scrape the hosts in turn every 15 s", () => {
  const fleet = new LiveFleet(10);
  const bodies = Array.from({ length: 4 }, () => fleet.nextWrite(startMs).toString("latin1"));
  expect(bodies.map((body) => body.split("__name__").length - 1)).toEqual([2_000, 2_000, 2_000, 2_000]);
  const series = bodies
    .join("")
    .split("__name__")
    .filter((text) => text.includes("127.1.0.3:9100"));
  for (const afterMs of [4_500, 19_500])
    expect(series.filter((text) => text.includes(varint(startMs + afterMs).toString("latin1")))).toHaveLength(
      568,
    );
});

it("an extended history continues the stored one", () => {
  const fleet = {
    hosts: 20,
    scrapes: 6,
    intervalMs: 60_000,
    endMs: startMs,
    prefix: "",
    replacementScrape: 2,
  };
  const stored = { ...fleet, scrapes: 4, endMs: startMs - 120_000 };
  const extended = Buffer.concat([...requestsOf(stored, 2), ...requestsOf(fleet, 2, 4)]);
  expect(extended.equals(Buffer.concat([...requestsOf(fleet, 2)]))).toBe(true);
});

it.each([
  [204, [], undefined],
  [200, ['{"data":{"result":[{}]},"infos":["a"]}'], undefined],
  [503, ["busy\n"], "503 busy"],
  [200, ['{"data":{"result":[', "]}}"], "empty result"],
  [200, ['{"isPartial":true}'], "partial response"],
  [200, [`{"data":"${"x".repeat(50_000)}","warn`, 'ings":["a"]}'], 'partial response: "warnings":["a"]}'],
])("refused, empty and partial responses count as failed: case %#", (status, chunks, failure) => {
  expect(
    failureOf(
      status,
      chunks.map((chunk) => Buffer.from(chunk)),
    ),
  ).toBe(failure);
});

it("a panel is wrong if it has another host's value, or lacks the last step", () => {
  const fleet = new LiveFleet(8);
  fleet.nextWrite(startMs);
  const isCorrect = (host: number, seconds: number): boolean => {
    const [bytes] = fleet.sentValues(fleet.instances[host]!, "node_filesystem_avail_bytes");
    const result = [
      { metric: { instance: fleet.instances[0] }, values: [[seconds, `${bytes! / 270_553_174_016}`]] },
    ];
    return panelQuery(3, 8).isCorrect!(lastValues(JSON.stringify({ data: { result } }), 120), fleet);
  };
  expect([isCorrect(0, 120), isCorrect(1, 120), isCorrect(0, 60)]).toEqual([true, false, false]);
});

it("the page has the median of each round's ratio, and all failures after the warm-up", () => {
  const runOf = (ms: number): RunResult => {
    const latencies = { done: 9, failed: 1, p50Ms: ms, p99Ms: ms, reasons: [] };
    const phase = {
      writes: latencies,
      panels: latencies,
      queries: latencies,
      cores: 1,
      generatorCores: 0,
      privateBytesMax: 1,
    };
    const phases = { "warm-up": phase, calm: phase, "fleet dashboards": phase, "expensive queries": phase };
    return { phases, checked: 1, wrong: [], elections: 0, hostsFalselyDown: 0 };
  };
  const page = renderBusy(readBusyOptions(["--rounds", "3"])!, [
    { kind: "mon", title: "mon", runs: [10, 40, 90].map(runOf) },
    { kind: "victoria-metrics", title: "VictoriaMetrics", runs: [10, 10, 30].map(runOf) },
  ]).replace(/ +/g, " ");
  expect(page).toContain("p99 of writes | 3.00 [1.00–4.00] |");
  expect(page).toContain("| mon | 9 of 90 | 9 of 90 | 9 of 90 | 0 of 3 | 3 of 30 |");
});

it("runs only the phases that are named", () => {
  const phasesOf = (names: string) => readBusyOptions(["--phases", names])!.phases;
  expect([phasesOf("fleet,calm"), phasesOf("none")]).toEqual([["calm", "fleet dashboards"], []]);
  expect(() => phasesOf("quiet")).toThrow(
    "--phases: expected any of calm, fleet and expensive, or none, got quiet",
  );
});
