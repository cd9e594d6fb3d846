import type { MemoryRuleStore, WebhookMessage } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { AlertState } from "@mon/proto";
import { pino } from "pino";
import { expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { createTargetLabels } from "../src/target-labels.ts";
import { configOf, TestNode } from "./support/test-node.ts";

type LabelValues = Readonly<Record<string, string>>;

const hostDown = { alertname: "HostDown", instance: "db-1", severity: "critical" };
const labelsOf = (labels: LabelValues): Labels => Labels.from(Object.entries(labels));

function startNode(host: { isUp: boolean }, store?: MemoryRuleStore): Promise<TestNode> {
  return TestNode.start({ hostStates: () => [["db-1", host.isUp, host.isUp ? "healthy" : "down"]] }, store);
}

/** Gives a target a sample for each minute of the next hours. */
function addTarget(test: TestNode, labels: LabelValues): void {
  for (let minute = 0; minute < 300; minute++)
    test.store.add(labelsOf({ __name__: "up", ...labels }), test.clock.now() + minute * 60_000, 1);
}

async function configure(test: TestNode, rules: readonly object[] = []): Promise<void> {
  const routes = [{ receiver: "db", match: { team: "db" } }];
  const file = {
    route: { receiver: "pager", group_by: ["..."], group_wait: "0s", group_interval: "1s", routes },
    receivers: ["db", "pager"].map((name) => ({ name, webhook_configs: [{ url: test.url(name) }] })),
  };
  test.set({
    starterRules: true,
    alertmanagerConfig: await test.file("alertmanager.yml", JSON.stringify(file)),
    ruleFiles: [await test.file("rules.yml", JSON.stringify({ groups: [{ name: "own", rules }] }))],
  });
}

async function alertsOf(test: TestNode) {
  return (await test.groups()).flatMap(({ rules }) =>
    rules.flatMap(({ name, alerts }) => (name === "HostDown" ? alerts : [])),
  );
}

function sentTo(test: TestNode, receiver: string): [string, LabelValues][] {
  return test
    .bodies<WebhookMessage>(receiver)
    .filter(({ commonLabels }) => commonLabels.alertname === "HostDown")
    .map(({ status, commonLabels }) => [status, commonLabels]);
}

it("routes a starter alert by the labels that its host's targets shared when it fired", async () => {
  const host = { isUp: false };
  await using test = await startNode(host);
  addTarget(test, { instance: "db-1:9100", job: "node", team: "db", severity: "low" });
  addTarget(test, { instance: "db-1:9187", job: "postgres", team: "db", severity: "low" });
  addTarget(test, { instance: "db-10:9100", job: "node", team: "web" });
  await configure(test);
  const labels = { ...hostDown, team: "db" };
  await test.until(() => expect(sentTo(test, "db")).toEqual([["firing", labels]]));
  addTarget(test, { instance: "db-1:80", team: "web" });
  await test.pass(0);
  host.isUp = true;
  await test.until(() => expect(sentTo(test, "db").slice(1)).toEqual([["resolved", labels]]));
  expect(sentTo(test, "pager")).toEqual([]);
});

it("an alert that fired without those labels keeps its identity and acknowledgement", async () => {
  await using test = await startNode({ isUp: false });
  addTarget(test, { instance: "db-1:9100", team: "db" });
  test.set({ starterRules: true });
  await test.until(async () => expect(await alertsOf(test)).toHaveLength(1));
  const { fingerprint } = (await alertsOf(test))[0]!;
  await test.client.acknowledgeAlerts({ fingerprint, createdBy: "ann" });
  await configure(test);
  await test.pass(60_000);
  expect(sentTo(test, "db")).toEqual([]);
  expect(await alertsOf(test)).toMatchObject([{ fingerprint, acknowledgement: { createdBy: "ann" } }]);
});

it("a starter alert stays apart from a user's alert of the same name, also after a restart", async () => {
  const rules = [{ alert: "HostDown", expr: "up", labels: { severity: "critical" } }];
  await using before = await startNode({ isUp: false });
  addTarget(before, { instance: "db-1", team: "db" });
  await configure(before, rules);
  await before.until(() => expect(sentTo(before, "db")).toHaveLength(2));
  const alerts = await alertsOf(before);
  expect(alerts.map(({ labels }) => labels.mon_rule)).toEqual([undefined, "starter"]);
  await before.node.stop();
  await using after = await startNode({ isUp: false }, before.store);
  await configure(after, rules);
  after.clock.jump(before.clock.now() - after.clock.now());
  await after.pass(0);
  expect(await alertsOf(after)).toMatchObject(
    alerts.map(({ fingerprint, activeAtMs }) => ({ fingerprint, activeAtMs, state: AlertState.FIRING })),
  );
});

it("of two alerts with the same labels, the user's is sent", async () => {
  await using test = await startNode({ isUp: false });
  const own = {
    alert: "HostDown",
    expr: "mon_host_up == 0",
    labels: { severity: "critical" },
    annotations: { summary: "own" },
  };
  await configure(test, [own]);
  const summaries = () =>
    test.bodies<WebhookMessage>("pager").map(({ commonAnnotations }) => commonAnnotations.summary);
  // The starter alert may be sent first, so the clock advances to a repeat.
  await test.until(() => expect(summaries()).toContain("own"), 3_600_000);
});

it.each([
  ["gives the labels", false, ['{team="db"}']],
  ["gives none if the store hangs", true, []],
])("the lookup of targets %s", async (_, hangs, expected) => {
  const clock = new VirtualClock(0);
  const answer = {
    samples: [{ labels: labelsOf({ instance: "db-1:9100", team: "db" }), value: 0 }],
    missing: [],
    hasData: true,
  };
  const found = createTargetLabels({
    store: { query: () => (hangs ? new Promise(() => {}) : Promise.resolve(answer)) },
    config: () => configOf({ alertmanagers: ["http://127.0.0.1:9"] }).alerts,
    clock,
    logger: pino({ enabled: false }),
  })([labelsOf(hostDown)], 0);
  if (hangs) clock.jump(10_000);
  expect((await found).map(String)).toEqual(expected);
});

it("alerts.starterHostRules=false keeps only the starter rules about mon", async () => {
  await using test = await TestNode.start();
  const names = async () => (await test.groups()).flatMap(({ rules }) => rules.map(({ name }) => name));
  test.set({ starterRules: true });
  await test.pass(0);
  const all = await names();
  expect(all).toEqual(expect.arrayContaining(["HostDown", "ManyHostsSilent", "MonNotReady"]));
  test.set({ starterHostRules: false });
  await test.until(async () => expect(await names()).toEqual(all.filter((name) => name.startsWith("Mon"))));
});

it("explains a route with the labels of the active alert, or else of the rule and the host's targets", async () => {
  await using test = await startNode({ isUp: true });
  addTarget(test, { instance: "db-1:9100", team: "db" });
  await configure(test, [
    { alert: "Active", expr: "up", labels: { severity: "info" } },
    { alert: "Full", expr: "disk > 8", labels: { team: "db", severity: "warning" } },
    {
      alert: "Full",
      expr: "disk > 9",
      labels: { team: "db", severity: "critical", site: "{{ $labels.dc }}" },
    },
  ]);
  await test.pass(0);
  const explain = async (labels: LabelValues, completeLabels = true): Promise<string> => {
    const { routes, labelNotes } = await test.client.explainRoute({ labels, completeLabels });
    return [routes[0]!.receiver, ...labelNotes].join("; ");
  };
  expect(await explain({ alertname: "Active" })).toBe(
    "db; added from the active alert: instance=db-1:9100 severity=info team=db",
  );
  expect(await explain({ alertname: "Active" }, false)).toBe("pager");
  expect(await explain({ alertname: "HostDown", instance: "db-1" })).toMatch(
    /^db; .*severity=critical team=db/,
  );
  expect(await explain({ alertname: "Full" })).toMatch(
    /^db; .*add severity=warning or severity=critical.*add site=VALUE/,
  );
  expect(await explain({ alertname: "Full", severity: "warning" })).not.toContain("site");
  expect(await explain({ alertname: "Full", team: "" })).toMatch(/^pager/);
  expect(await explain({ alertname: "Typo" })).toMatch(/^pager; no rule is named Typo/);
});
