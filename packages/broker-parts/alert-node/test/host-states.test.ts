import { GroupEvaluator, MemoryRuleStore, parseRuleFile } from "@mon/alerts";
import { queryVector, starterRules } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { cheaperHostQuery, withHostStates } from "../src/host-states.ts";

it("HostDown fires while a host is down, and ends when it is back", async () => {
  const states = new Map([
    ["db-1", true],
    ["web-1", true],
  ]);
  const store = new MemoryRuleStore();
  const stored = { source: store, missing: () => [] };
  const [group] = parseRuleFile(starterRules.hosts).groups;
  const evaluator = new GroupEvaluator(group!, {
    store: {
      query: async (query, atMs) => {
        const { source } = withHostStates(
          stored,
          () => Array.from(states, (host) => [...host, ""] as const),
          atMs,
        );
        return { ...(await queryVector(source, query, atMs)), missing: [] };
      },
      select: (request) => store.select(request),
      write: (samples, atMs) => store.write(samples, atMs),
    },
    settings: { externalLabels: Labels.empty, externalUrl: "" },
    monotonicNow: () => 0,
  });
  const firingAt = async (atMs: number): Promise<unknown[]> => {
    await evaluator.evaluate(atMs);
    return evaluator.alerts
      .filter(({ state }) => state === "firing")
      .map(({ labels, annotations }) => [labels.get("alertname"), annotations.get("summary")]);
  };
  expect(await firingAt(1_000)).toEqual([]);
  states.set("db-1", false);
  expect(await firingAt(2_000)).toEqual([["HostDown", "db-1 is down"]]);
  states.set("db-1", true);
  expect(await firingAt(3_000)).toEqual([]);
});

it.each([
  [0, 0],
  [100, 0],
  [100, 6],
  [100, 21],
  [8, 8],
])(
  "the starter rules read no series of healthy hosts, with the same results: %i hosts, %i down",
  async (count, down) => {
    const hosts = Array.from({ length: count }, (_, i) => [`web-${i}`, i >= down, ""] as const);
    const { source } = withHostStates({ source: new MemoryRuleStore(), missing: () => [] }, () => hosts, 0);
    const resultOf = async (query: string): Promise<unknown> => {
      const { samples, hasData } = await queryVector(source, query, 0);
      return [hasData, samples.map(({ labels, value }) => [labels.key, value])];
    };
    const queries = parseRuleFile(starterRules.hosts)
      .groups.flatMap(({ rules }) => rules.map(({ query }) => query))
      .filter((query) => query.includes("mon_host_up"));
    expect(queries).toHaveLength(2);
    for (const query of queries) {
      const cheaper = cheaperHostQuery(query, 0, 0);
      expect(cheaper).not.toContain("mon_host_up");
      expect(await resultOf(cheaper)).toEqual(await resultOf(query));
      expect(cheaperHostQuery(query, 0, 3_600_000)).toBe(query);
    }
  },
);
