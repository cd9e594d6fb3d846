// One rule with a template, which fires for each of 1,000 hosts.
import { Labels } from "@mon/promql";
import { runBenchmark } from "../../../tools/bench/library.ts";
import { GroupEvaluator, MemoryRuleStore, parseRuleFile } from "../src/index.ts";

const ruleFile = `
groups:
  - name: disks
    rules:
      - alert: DiskFull
        expr: disk_used_ratio > 0.9
        annotations:
          summary: "{{ $labels.host }} is {{ $value | humanizePercentage }} full"
`;
const disks = Array.from({ length: 1_000 }, (_, i) =>
  Labels.from([
    ["__name__", "disk_used_ratio"],
    ["host", `db-${i}`],
  ]),
);
const [rules] = parseRuleFile(ruleFile).groups;
const settings = { externalLabels: Labels.empty, externalUrl: "" };

/** Starts from an empty store, so that every batch does the same work. */
async function evaluateTwice(): Promise<number> {
  const store = new MemoryRuleStore();
  for (const disk of disks) store.add(disk, 0, 0.987);
  const group = new GroupEvaluator(rules!, { store, settings, monotonicNow: () => performance.now() });
  for (const atMs of [0, 60_000]) await group.evaluate(atMs);
  return 2 * [...group.alerts].length;
}

await runBenchmark(import.meta.url, [
  { name: "rules/parse", unit: "files", run: () => parseRuleFile(ruleFile).groups.length },
  { name: "rules/evaluate", unit: "alerts", run: evaluateTwice },
]);
