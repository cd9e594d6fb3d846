import { GroupEvaluator, MemoryRuleStore, parseRuleFile } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { pino } from "pino";
import { expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import { collectAlerts } from "../src/alert-directory.ts";
import { GroupRunner } from "../src/group-runner.ts";
import { startMs } from "./support/start-time.ts";
import { configOf, TestNode } from "./support/test-node.ts";

it("a takeover does not begin `for` again", async () => {
  const { groups } = parseRuleFile("groups: [{name: g, rules: [{alert: A, expr: vector(1), for: 20s}]}]");
  const clock = new VirtualClock(startMs);
  const store = new MemoryRuleStore();
  let owner = "a";
  const runners = ["a", "b"].map((id) => {
    const runner = new GroupRunner({
      key: "g",
      intervalMs: 1_000,
      clock,
      logger: pino({ level: "silent" }),
      changed: () => {},
      isOwn: () => owner === id,
      create: () =>
        new GroupEvaluator(groups[0]!, {
          store,
          settings: { externalLabels: Labels.empty, externalUrl: "" },
          monotonicNow: () => 0,
        }),
    });
    runner.start();
    return runner;
  });
  const beganMs = clock.now();
  let firedMs: number | undefined;
  while (firedMs === undefined && clock.now() < beganMs + 60_000) {
    clock.jump(1_000);
    await Promise.all(runners.map((runner) => runner.idle()));
    if (clock.now() >= beganMs + 10_000) owner = "b";
    const alerts = runners.flatMap(({ evaluator }) => evaluator?.alerts ?? []);
    if (alerts.some((alert) => alert.state === "firing")) firedMs = clock.now() - beganMs;
  }
  expect([owner, firedMs]).toEqual(["b", 21_000]);
  await Promise.all(runners.map((runner) => runner.stop()));
});

it("a group counts as missing from its former owner's end until its alerts are restored", async () => {
  const clock = new VirtualClock(startMs);
  const restored = Promise.withResolvers<void>();
  const runner = new GroupRunner({
    key: "g",
    intervalMs: 1_000,
    clock,
    logger: pino({ level: "silent" }),
    changed: () => {},
    isOwn: () => true,
    create: () => ({ restore: () => restored.promise, evaluate: async () => {} }),
  });
  const group = { file: "rules", name: "g" };
  const gaps = async () => {
    const groups = runner.evaluator === undefined || runner.isTakingOver ? [] : [group];
    const own = Promise.resolve({ groups, deliveries: [], deliveryProblems: [] });
    return (await collectAlerts("a", own, undefined, {}, () => [group])).gaps;
  };
  const missing = ['no broker evaluates these groups yet, so their alerts are missing: "g"'];
  runner.start();
  expect(await gaps()).toEqual(missing);
  clock.jump(1_000);
  expect([runner.evaluator !== undefined, await gaps()]).toEqual([true, missing]);
  restored.resolve();
  await runner.idle();
  expect(await gaps()).toEqual([]);
  await runner.stop();
});

it("an alert that is taken over is sent with its annotations", async () => {
  await using test = await TestNode.start();
  for (const stored of [{ __name__: "ALERTS", alertstate: "firing" }, { __name__: "ALERTS_FOR_STATE" }])
    test.store.add(Labels.from(Object.entries({ ...stored, alertname: "A" })), test.clock.now(), 1);
  const rules = "groups: [{name: g, rules: [{alert: A, expr: vector(1), annotations: {summary: text}}]}]";
  test.set({ ruleFiles: [await test.file("rules.yaml", rules)], alertmanagers: [test.url("am")] });
  test.set({ webhook: { url: test.url("hook") } });
  await test.until(() => expect(new Set(test.requests.map(({ path }) => path)).size).toBe(2));
  const alerts = [{ startsAt: new Date(1_000).toISOString(), annotations: { summary: "text" } }];
  expect([test.bodies("am/api/v2/alerts")[0], test.bodies("hook")[0]]).toMatchObject([alerts, { alerts }]);
});

it("the next broker sends the notice of an end that was still waiting, and the one after it does not", async () => {
  const store = new MemoryRuleStore();
  const up = Labels.from(Object.entries({ __name__: "up", instance: "a" }));
  const rules = `groups: [{name: g, rules: [
    {alert: A, expr: "last_over_time(up[1d]) == 0", annotations: {summary: "{{ $labels.instance }} is down"}}]}]`;
  let nowMs = startMs;
  /** Runs a broker until `work` is done, and returns the messages that its webhook received. */
  const run = async (work: (test: TestNode) => Promise<void>): Promise<unknown[]> => {
    await using test = await TestNode.start({}, store);
    test.clock.set(nowMs);
    const ruleFiles = [await test.file("rules.yaml", rules)];
    test.set({ ruleFiles, groupIntervalMs: "1d", webhook: { url: test.url("hook") } });
    await work(test);
    // The next evaluations store what has been sent.
    await test.pass(0);
    await test.pass(0);
    nowMs = test.clock.now();
    return test.bodies("hook");
  };
  const delivered = (test: TestNode): Promise<void> =>
    test.until(async () => expect((await test.client.listDeliveries({})).deliveries).toHaveLength(1));

  store.add(up, nowMs, 0);
  const first = await run(async (test) => {
    await delivered(test);
    store.add(up, test.clock.now(), 1);
  });
  expect([first, await run(delivered), await run(async () => {})]).toMatchObject([
    [{ status: "firing" }],
    [{ status: "resolved", commonAnnotations: { summary: "a is down" } }],
    [],
  ]);
});

it("a restarted standalone broker sends an undelivered alert without the startup delay or the group wait", async () => {
  const hostStates = () => [["db-1", false, "down"]] as const;
  const settings = { starterRules: true, everyMs: "15s", groupWaitMs: "30s" };
  await using before = await TestNode.start({ hostStates });
  before.set({ ...settings, webhook: { url: before.url("wrong") } });
  await before.until(() => expect(before.requests).not.toEqual([]));
  await before.node.stop();

  const { clock, store } = before;
  await using after = await TestNode.start(
    { hostStates, clock, isRestart: true, config: configOf(settings) },
    store,
  );
  after.set({ ...settings, webhook: { url: after.url("hook") } });
  await after.groups();
  await clock.advance(30_000);
  await expect.poll(() => after.requests[0]?.body, waiting).toContain("HostDown");
});
