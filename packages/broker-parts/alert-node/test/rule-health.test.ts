import { MemoryRuleStore, type WebhookMessage } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { StoreError } from "@mon/store";
import { unmovedReason } from "@mon/store/internal";
import { expect, it } from "vitest";
import { startMs } from "./support/start-time.ts";
import { TestNode } from "./support/test-node.ts";

const text = "groups: [{name: g, rules: [{alert: A, expr: vector(1)}]}]";

it.each([
  ["fails", 'mon_rule_failing{rule_group="g",rule="A"} 1', "the rule A of the group g fails: no luck"],
  [
    "hangs",
    'mon_rule_group_late{rule_group="g"} 1',
    "the rule group g is late: it takes longer than its interval",
  ],
])("a rule that %s is reported until it works again", async (how, metric, problem) => {
  const store = new MemoryRuleStore();
  const hanging = Promise.withResolvers<void>();
  let isBroken = false;
  const series = async () => {
    if (isBroken) await (how === "fails" ? Promise.reject(new Error("no luck")) : hanging.promise);
    return { source: store, missing: () => [] };
  };
  await using test = await TestNode.start({ series }, store);
  test.node.addMetrics(test.metrics);
  await test.client.applyRules({ name: "shop", text });
  await test.pass(0);
  isBroken = true;
  await test.until(async () => expect(await test.metrics.metrics()).toContain(metric));
  await test.until(() => expect(test.node.evaluationProblems).toEqual([problem]));
  isBroken = false;
  hanging.resolve();
  await test.until(() => expect(test.node.evaluationProblems).toEqual([]));
});

it("rules that fail during an outage of a shard are not reported, unless the fault is theirs or outlasts it", async () => {
  const store = new MemoryRuleStore();
  let isDegraded = true;
  await using test = await TestNode.start(
    {
      writes: { canStore: () => true, isDegraded: () => isDegraded, downtimeMs: () => undefined },
      series: async () => ({ source: store, missing: () => [] }),
      evaluate: (_stored, query) =>
        Promise.reject(
          query === "a" ? new StoreError("STORE_UNAVAILABLE", "no shard") : new Error("no luck"),
        ),
    },
    store,
  );
  await test.client.applyRules({
    name: "shop",
    text: "groups: [{name: g, rules: [{alert: A, expr: a}, {alert: B, expr: b}]}]",
  });
  await test.until(() =>
    expect(test.node.evaluationProblems).toEqual(["the rule B of the group g fails: no luck"]),
  );
  isDegraded = false;
  await test.until(() =>
    expect(test.node.evaluationProblems).toContain("the rule A of the group g fails: no shard"),
  );
});

it("one finding and one alert say that rules get partial results (P17)", async () => {
  const store = new MemoryRuleStore();
  let missing = ["b: it is down"];
  await using test = await TestNode.start(
    { series: async () => ({ source: store, missing: () => missing }) },
    store,
  );
  test.node.addMetrics(test.metrics);
  test.set({ starterRules: true, webhook: { url: test.url("hook") } });
  await test.client.applyRules({ name: "shop", text: "groups: [{name: g, rules: [{record: r, expr: up}]}]" });
  const told = () =>
    test
      .bodies<WebhookMessage>("hook")
      .map(({ status, alerts }) => `${status} ${alerts.map(({ labels }) => labels.alertname)}`);
  await test.until(() => expect(told()).toEqual(["firing MonResultsPartial"]));
  expect(test.node.evaluationProblems).toEqual([
    expect.stringMatching(/^query results are partial, so \d+ rules? cannot/),
  ]);
  missing = [];
  await test.until(() => expect(told()).toEqual(["firing MonResultsPartial", "resolved MonResultsPartial"]));
  expect(test.node.evaluationProblems).toEqual([]);
});

it("a migration alone does not count as partial results", async () => {
  const store = new MemoryRuleStore();
  const missing = [unmovedReason("the samples")];
  await using test = await TestNode.start(
    { series: async () => ({ source: store, missing: () => missing }) },
    store,
  );
  test.node.addMetrics(test.metrics);
  await test.client.applyRules({ name: "shop", text: "groups: [{name: g, rules: [{record: r, expr: up}]}]" });
  for (let i = 0; i < 4; i++) await test.pass(30_000);
  expect(await test.metrics.metrics()).toContain("mon_rules_partial 0");
  missing.push("b: it is down");
  await test.until(async () => expect(await test.metrics.metrics()).toContain("mon_rules_partial 1"));
});

/** Starts a broker that waits for its senders' backlog for 34 s. */
async function restarted(state: { lacksHolders: boolean }, store = new MemoryRuleStore()): Promise<TestNode> {
  const test = await TestNode.start(
    {
      writes: { canStore: () => true, downtimeMs: () => 600_000 },
      lacksHolders: () => state.lacksHolders,
      series: async () => ({ source: store, missing: () => (state.lacksHolders ? ["b: it is down"] : []) }),
    },
    store,
  );
  test.node.addMetrics(test.metrics);
  test.set({ starterRules: true, webhook: { url: test.url("hook") } });
  await test.client.applyRules({ name: "shop", text: "groups: [{name: g, rules: [{record: r, expr: up}]}]" });
  // The hold must not pass while the rules are being loaded.
  await test.until(async () => expect((await test.groups()).map(({ name }) => name)).toContain("g"), 0);
  return test;
}

it.each([true, false])("a backlog hold is reported only if holders are absent: %s", async (lacksHolders) => {
  await using test = await restarted({ lacksHolders });
  const seen = new Set<string>();
  await test.until(() => {
    for (const problem of test.node.evaluationProblems) seen.add(problem.replace(/, so .*/, ""));
    expect(test.logged).toContain("rules are evaluated again");
  });
  const problems = [expect.stringContaining("the broker waits for the samples"), "query results are partial"];
  expect([...seen]).toEqual(lacksHolders ? problems : []);
});

it("MonResultsPartial outlasts a restart and its hold, and resolves when results are complete", async () => {
  const store = new MemoryRuleStore();
  const labels = { __name__: "ALERTS", alertname: "MonResultsPartial", severity: "critical" };
  const add = (more: object, value: number) =>
    store.add(Labels.from(Object.entries({ ...labels, ...more })), startMs - 1_000, value);
  add({ alertstate: "firing" }, 1);
  add({ __name__: "ALERTS_FOR_STATE" }, startMs / 1_000 - 100);
  const state = { lacksHolders: true };
  await using test = await restarted(state, store);
  const states = new Set<string>();
  await test.until(async () => {
    for (const { name } of await test.node.firing()) states.add(name);
    expect(test.logged).toContain("rules are evaluated again");
  });
  await test.pass(0);
  const told = () =>
    test
      .bodies<WebhookMessage>("hook")
      .map(({ status, commonLabels }) => `${status} ${commonLabels.alertname}`);
  expect(states).toContain("MonResultsPartial");
  expect(told()).not.toContain("resolved MonResultsPartial");
  expect(test.bodies<WebhookMessage>("hook")[0]?.alerts[0]?.startsAt).toBe(
    new Date(startMs - 100_000).toISOString(),
  );
  state.lacksHolders = false;
  await test.until(() => expect(told()).toContain("resolved MonResultsPartial"));
});

it("a broker that cannot store samples says that it holds its rules, and still reports hosts (P17)", async () => {
  let canStore = false;
  await using test = await TestNode.start({
    writes: { canStore: () => canStore, downtimeMs: () => undefined },
    hostStates: () => [["db-1", false, "down"]],
  });
  test.node.addMetrics(test.metrics);
  test.set({ starterRules: true, webhook: { url: test.url("hook") } });
  await test.client.applyRules({ name: "shop", text });
  const told = () =>
    test
      .bodies<WebhookMessage>("hook")
      .map(({ status, commonLabels }) => `${status} ${commonLabels.alertname}`)
      .sort();
  const held = ["firing HostDown", "firing MonRulesHeld"];
  await test.until(() => expect(told()).toEqual(held));
  expect(test.node.evaluationProblems).toEqual([expect.stringContaining("rules are held")]);
  canStore = true;
  await test.until(() => expect(told()).toEqual(["firing A", ...held, "resolved MonRulesHeld"]));
});
