import { expect, test } from "vitest";
import { renderFleet } from "../../bench/queries/fleet/page.ts";
import { questionsOf } from "../../bench/queries/fleet/questions.ts";
import type { FleetResults, FleetRun } from "../../bench/queries/fleet/run.ts";

test("the costs of loading are medians of all runs", () => {
  const fleet = { hosts: 8, scrapes: 120, intervalMs: 60_000, endMs: 1_800_000_000_000, prefix: "" };
  const timing = { firstMs: 1, medianMs: 1, cpuSeconds: 1, difference: { different: 0, values: 1 } };
  const timings = questionsOf(fleet).map(() => [timing, timing]);
  const cost = (cpuSeconds: number) => ({ cpuSeconds, residentBytesMax: 1, diskBytes: 1 });
  const results = [90, 20, 30].map((n): FleetResults => {
    const redisMemory = { usedBytes: n * 2 ** 20, peakBytes: n * 2 ** 21 };
    const loaded = { costs: [cost(n), cost(10)], redisMemory, timings };
    return { loaded, startsMs: [1, 1], restarted: timings, receiving: timings };
  });
  const contenders = [{ name: "mon" }, { name: "VictoriaMetrics" }];
  const run = { fleet, unrelatedCopies: 0, rounds: 1, contenders } as unknown as FleetRun;
  const page = renderFleet(run, results).replace(/\s+/g, " ");
  expect(page).toContain("| CPU seconds | 30 | 10 | 3.0 [2.0–9.0] |");
  expect(page).toContain("Redis holds 30 MiB in the end, and held 60 MiB at its peak");
});
