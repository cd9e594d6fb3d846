import { createHash } from "node:crypto";
import { expect, it } from "vitest";
import { targetsOf } from "../../bench/kubernetes/cluster.ts";
import { problemOf } from "../../bench/kubernetes/measure.ts";
import { renderKubernetes } from "../../bench/kubernetes/page.ts";
import { broadQueryName } from "../../bench/kubernetes/queries.ts";
import { historyRequests, liveRequests } from "../../bench/kubernetes/requests.ts";

const cluster = { nodes: 2, podsPerNode: 5, churnPercent: 1_000 };

it("the workload stays the same, so that runs can be compared", () => {
  const targets = targetsOf(cluster);
  const hash = createHash("sha256");
  for (const { body } of historyRequests(targets, { first: 29_900_000, end: 29_900_006 })) hash.update(body);
  for (const { body } of liveRequests(targets, { first: 29_900_006, end: 29_900_007 })) hash.update(body);
  expect(hash.digest("hex").slice(0, 16)).toMatchInlineSnapshot(`"07c8644b407b2b85"`);
});

it("failed, partial and different responses are problems", () => {
  const response = (value: string, warnings?: string[]): string =>
    JSON.stringify({ data: { result: [{ metric: {}, value: [1, value] }] }, warnings });
  expect(problemOf([response("NaN"), response("NaN")], true)).toBeUndefined();
  expect(problemOf([response("1"), response("2")], false)).toBeUndefined();
  expect(problemOf([response("1"), response("2")], true)).toBe("1 of 1 values differ");
  expect(problemOf([response("1", ["lost"]), response("1")], false)).toBe("mon warned: lost");
  expect(problemOf([new Error("422"), response("1")], false)).toBe("mon failed: 422");
});

it("the mean and the worst leave out the broad query, and missing rules have no row", () => {
  const query = (name: string, ms: number) =>
    ({ name, firstMs: [70, 10], medianMs: [ms, 10], cpuSeconds: [5, 1], allCpuSeconds: [20, 4] }) as const;
  const pair = [3, 1] as const;
  const page = renderKubernetes(
    { ...cluster, hours: 1, liveMinutes: 1, rounds: 2, rules: undefined, comparesResults: false },
    {
      liveSeries: 1,
      endedSeries: 0,
      samples: 1,
      historyCpuSeconds: pair,
      loadCpuSeconds: pair,
      loadPeakBytes: pair,
      peakBytes: pair,
      queries: [query("fast", 10), query(broadQueryName, 1_000), query("slow", 40)],
      rulesCpuSeconds: undefined,
      problems: [],
    },
    "peer",
  );
  expect(page).toMatch(/geometric mean.* 2\.00 /);
  expect(page).toMatch(/worst of them \(slow\).* 4\.00 /);
  expect(page).toMatch(/first query after loading.* 7\.00 /);
  expect(page).toMatch(/"series by job", CPU.* 5\.00 /);
  expect(page).not.toContain("rule expressions, CPU");
});
