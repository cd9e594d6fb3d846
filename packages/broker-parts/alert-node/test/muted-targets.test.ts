import { MemoryRuleStore, parseRuleFile } from "@mon/alerts";
import { queryVector, starterRules } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { withMutedTargets } from "../src/muted-targets.ts";

it("TargetDown leaves out the targets of hosts that are muted, however they are named", async () => {
  const store = new MemoryRuleStore();
  const targets = [
    { instance: "db-1:9100" },
    { instance: "db-1:9187" },
    { instance: "[fd00::1]:9100" },
    { instance: "https://db-1/health" },
    { instance: "localhost:9100", host_name: "db-1" },
    { instance: "db-10:9100" },
  ];
  for (const labels of targets)
    store.add(Labels.from(Object.entries({ __name__: "up", ...labels })), 1_000, 0);
  const rule = parseRuleFile(starterRules.hosts).groups[0]!.rules.find(({ name }) => name === "TargetDown")!;
  const alerting = async (muted: readonly string[]): Promise<string[]> => {
    const { source } = withMutedTargets({ source: store, missing: () => [] }, () => muted);
    const { samples } = await queryVector(source, rule.query, 2_000);
    return samples.map(({ labels }) => labels.get("instance"));
  };
  expect(await alerting([])).toHaveLength(targets.length);
  expect(await alerting(["db-1", "fd00--1"])).toEqual(["db-10:9100"]);
});
