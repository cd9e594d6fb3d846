import { readFileSync } from "node:fs";
import { Labels } from "@mon/promql";
import { beforeAll, describe, expect, it } from "vitest";
import { type Alert, GroupEvaluator, MemoryRuleStore, parseRuleFile } from "../src/index.ts";
import { parseMetric } from "../src/rule-test/series-notation.ts";
import { starterRules } from "../src/starter-rules.ts";
import { brokerScenarios } from "./starter-rules/broker.ts";
import { clusterScenarios } from "./starter-rules/cluster.ts";
import { evaluationScenarios } from "./starter-rules/evaluation.ts";
import { hostResourceScenarios } from "./starter-rules/host-resources.ts";
import { hostStateScenarios } from "./starter-rules/host-states.ts";
import { intakeScenarios } from "./starter-rules/intake.ts";
import { minute, type Scenario, stepMs } from "./starter-rules/scenario.ts";
import { storageScenarios } from "./starter-rules/storage.ts";

const page = readFileSync(new URL("../../../docs/alerts.md", import.meta.url), "utf8");
const settings = { externalLabels: Labels.empty, externalUrl: "" };
const scenarios = [
  ...brokerScenarios,
  ...clusterScenarios,
  ...evaluationScenarios,
  ...hostResourceScenarios,
  ...hostStateScenarios,
  ...intakeScenarios,
  ...storageScenarios,
];

const groups = Object.values(starterRules).flatMap((text) => {
  const { groups: own, problems } = parseRuleFile(text);
  expect(problems).toEqual([]);
  return own;
});

/** Returns an evaluator of one starter rule. With `expr`, the rule has that query and fires at once. */
function evaluatorOf(name: string, store: MemoryRuleStore, expr?: string): GroupEvaluator {
  const group = groups.find(({ rules }) => rules.some((rule) => rule.name === name))!;
  const rule = group.rules.find((rule) => rule.name === name)!;
  const rules = [expr === undefined ? rule : { ...rule, query: expr, forMs: 0 }];
  return new GroupEvaluator({ ...group, rules }, { store, settings, monotonicNow: () => 0 });
}

/** Plays a scenario until its alert fires. */
async function play({ alert: name, series }: Scenario): Promise<{ alert: Alert; firedMs: number }> {
  const store = new MemoryRuleStore();
  const evaluator = evaluatorOf(name, store);
  const beginMs = 45 * minute;
  const courses = Object.entries(series).map(([text, course]) => {
    const labels = parseMetric(text);
    return [labels.get("instance") === "" ? labels.with("instance", "b1") : labels, course] as const;
  });
  for (let atMs = 0; atMs <= beginMs + 20 * minute; atMs += stepMs) {
    for (const [labels, course] of courses) store.add(labels, atMs, course(atMs - beginMs));
    // Earlier samples are stored for range functions, but evaluation is skipped to save time.
    if (atMs < beginMs - 2 * minute) continue;
    await evaluator.evaluate(atMs);
    expect(evaluator.rules[0]).toMatchObject({ lastError: "" });
    const alert = evaluator.alerts.find(({ state }) => state === "firing");
    if (alert !== undefined) return { alert, firedMs: atMs - beginMs };
  }
  throw new Error(`${name} did not fire`);
}

/** Returns the summary that an alert would have with another value. */
async function summaryOf({ labels }: Alert, value: number): Promise<string> {
  const store = new MemoryRuleStore();
  store.add(labels.with("__name__", "value"), 0, value);
  const evaluator = evaluatorOf(labels.get("alertname"), store, "value");
  await evaluator.evaluate(0);
  return evaluator.alerts[0]!.annotations.get("summary")!;
}

const flaws = {
  "a template error": /error expanding|<no value>|%!/,
  "an empty label": /^ | {2}| $/,
  "a plural after 1": /(?<![\w.])1 (?!is |has |was )[a-z]+s\b/,
  "an exponent": /\de[+-]\d/,
  "an SI prefix without a unit": /\d[umkMG](?: (?!\d)|$)/,
  "too many decimals": /\.\d{5}/,
};

it("every starter rule has a scenario", () => {
  const names = groups.flatMap(({ rules }) => rules.map(({ name }) => name));
  expect([...new Set(scenarios.map(({ alert }) => alert))].sort()).toEqual(names.sort());
});

describe.each(scenarios)("the starter rule $alert", (scenario) => {
  const { alert: name, firesMs, summaries } = scenario;
  let alert: Alert;
  let firedMs: number;
  beforeAll(async () => {
    ({ alert, firedMs } = await play(scenario));
  });

  it("fires for what it watches, and not before", () => {
    expect(firedMs).toBe(firesMs);
  });

  it("links to its row in the manual", () => {
    expect(alert.annotations.get("runbook_url")).toMatch(
      new RegExp(`^https://.*/docs/alerts\\.md#.*=${name}$`),
    );
    expect(page).toContain(`\n| \`${name}\` `);
  });

  it.each(summaries)("says for the value %d: %s", async (value, summary) => {
    expect(await summaryOf(alert, value)).toBe(summary);
  });

  it("prints no number that can be misread", async () => {
    const isRatio = (await summaryOf(alert, 0.5)).includes("50%");
    for (const value of [0, 1e-7, 1 / 3, 1, 1.0345, 2, ...(isRatio ? [] : [1_500, 25e6])]) {
      const summary = await summaryOf(alert, value);
      for (const [flaw, pattern] of Object.entries(flaws)) expect(summary, flaw).not.toMatch(pattern);
    }
  });
});

it.each([
  ["db-1:9100", "other", true],
  ["db-1", "other", true],
  ["localhost:9100", "db-1", true],
  ["db-2:9100", "db-2", false],
])("node_exporter at %s on %s duplicates the agent of db-1: %s", async (instance, nodename, isDuplicate) => {
  const [agent, node] = ['instance="db-1"', `instance="${instance}",job="node"`];
  const values = {
    [`system_cpu_utilization_ratio{${agent},cpu_mode="busy"}`]: 1,
    [`system_memory_utilization_ratio{${agent},system_memory_state="used"}`]: 1,
    [`system_filesystem_utilization_ratio{${agent},system_filesystem_state="used",system_filesystem_mountpoint="/"}`]: 1,
    [`node_uname_info{${node},nodename="${nodename}"}`]: 1,
    [`node_cpu_seconds_total{${node},cpu="0",mode="idle"}`]: 1,
    [`node_memory_MemTotal_bytes{${node}}`]: 1,
    [`node_memory_MemAvailable_bytes{${node}}`]: 0,
    [`node_filesystem_size_bytes{${node},mountpoint="/"}`]: 1,
    [`node_filesystem_avail_bytes{${node},mountpoint="/"}`]: 0,
    // The agent does not report this file system, so its alert remains.
    [`node_filesystem_size_bytes{${node},mountpoint="/nfs"}`]: 1,
    [`node_filesystem_avail_bytes{${node},mountpoint="/nfs"}`]: 0,
  };
  const store = new MemoryRuleStore();
  for (const [series, value] of Object.entries(values))
    for (const atMs of [0, stepMs]) store.add(parseMetric(series), atMs, value);
  for (const [name, count] of Object.entries({ HostCpuBusy: 1, HostMemoryFull: 1, HostDiskFull: 2 })) {
    const evaluator = evaluatorOf(name, store);
    await evaluator.evaluate(stepMs);
    expect(evaluator.alerts, name).toHaveLength(isDuplicate ? count : count + 1);
  }
});

it.each([
  ["MonNotReady", "mon_ready", ["one_way_link", "other"]],
  ["MonStoreUnavailable", "mon_store_available", ["disk_failed", "one_way_link", "other"]],
])("%s does not repeat what MonBrokerImpaired says of a hung disk", async (name, metric, expected) => {
  const store = new MemoryRuleStore();
  for (const id of ["disk_failed", "disk_hung", "one_way_link", "other"]) {
    store.add(parseMetric(`${metric}{instance="${id}"}`), 0, 0);
    if (id !== "other")
      store.add(
        parseMetric(`mon_cluster_member_impaired{instance="other",broker="${id}",cause="${id}"}`),
        0,
        1,
      );
  }
  const evaluator = evaluatorOf(name, store);
  await evaluator.evaluate(0);
  expect(evaluator.alerts.map(({ labels }) => labels.get("instance")).sort()).toEqual(expected);
});
