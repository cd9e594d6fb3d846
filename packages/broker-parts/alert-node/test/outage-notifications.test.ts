import type { WebhookMessage } from "@mon/alerts";
import { Gauge } from "prom-client";
import { expect, it } from "vitest";
import { TestNode } from "./support/test-node.ts";

/** Starts a node with the starter rules, whose hosts have these states. The caller may change the array. */
async function startWith(states: readonly string[]): Promise<TestNode> {
  const test = await TestNode.start({
    hostStates: () => states.map((state, i) => [`web-${i}`, state !== "down", state] as const),
  });
  test.set({ starterRules: true, webhook: { url: test.url("hook") } });
  return test;
}

function messagesOf(test: TestNode): string[] {
  return test
    .bodies<WebhookMessage>("hook")
    .map(({ commonLabels, status, alerts }) => `${commonLabels.alertname}: ${alerts.length} ${status}`);
}

async function alertsOf(test: TestNode, name: string): Promise<number | undefined> {
  return (await test.groups()).flatMap(({ rules }) => rules).find((rule) => rule.name === name)?.alerts
    .length;
}

it("hosts that go down one after the other cause one message (P12)", async () => {
  const states: string[] = Array(21).fill("suspect");
  await using test = await startWith(states);
  for (const count of [1, 12, 21]) {
    states.fill("down", 0, count);
    await test.until(async () => expect(await alertsOf(test, "HostDown")).toBe(count));
  }
  await test.until(() => expect(messagesOf(test)).not.toEqual([]));
  await test.pass(60_000);
  expect([messagesOf(test), await alertsOf(test, "ManyHostsDown")]).toEqual([["HostDown: 21 firing"], 1]);
});

it("hosts that stay suspect do not hold back the message for ever", async () => {
  await using test = await startWith(["down", ...Array(9).fill("suspect")]);
  await test.until(() => expect(messagesOf(test)).toEqual(["HostDown: 1 firing"]), 10_000);
});

it("an isolated broker sends only the alert about its isolation, and the others afterwards (P12)", async () => {
  await using test = await startWith([]);
  const gauge = (name: string): Gauge => new Gauge({ name, help: name, registers: [test.metrics] });
  const isolated = gauge("mon_broker_isolated");
  isolated.set(1);
  gauge("mon_raft_leader_known").set(0);
  await test.until(() => expect(messagesOf(test)).not.toEqual([]));
  await test.pass(60_000);
  await test.pass(60_000);
  expect(messagesOf(test)).toEqual(["MonBrokerIsolated: 1 firing"]);
  isolated.set(0);
  await test.until(() => expect(messagesOf(test)).toContain("MonNoLeader: 1 firing"));
});

it("a silent fleet causes one early message for each receiver, although its count grows (P12)", async () => {
  await using test = await startWith(Array(10).fill("suspect"));
  const routes = {
    route: { receiver: "team", group_wait: "0s", group_interval: "1s" },
    receivers: [{ name: "team", webhook_configs: [{ url: test.url("team") }] }],
  };
  test.set({
    slack: { url: test.url("slack") },
    alertmanagerConfig: await test.file("alertmanager.yml", JSON.stringify(routes)),
  });
  const notified = (): string[] =>
    test.requests
      .filter(({ body }) => body.includes("ManyHostsSilent"))
      .map(({ path }) => path)
      .sort();
  const alarm = new Gauge({ name: "mon_hosts_alarm", help: "alarm", registers: [test.metrics] });
  alarm.set(6);
  await test.until(() => expect(notified()).toHaveLength(3));
  await test.until(async () => expect((await test.client.listDeliveries({})).deliveries).toHaveLength(3), 0);
  alarm.set(10);
  await test.pass(60_000);
  await test.pass(60_000);
  expect(notified()).toEqual(["/hook", "/slack", "/team"]);
});

it("a user's rule is delivered even if it has the annotation summarizes", async () => {
  await using test = await startWith([]);
  const rules = [{ alert: "RackDown", expr: "vector(1)", annotations: { summarizes: "HostDown" } }];
  test.set({
    ruleFiles: [await test.file("rules.yaml", JSON.stringify({ groups: [{ name: "racks", rules }] }))],
  });
  await test.until(() => expect(messagesOf(test)).toEqual(["RackDown: 1 firing"]));
});
