import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Code } from "@connectrpc/connect";
import type { WebhookMessage } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { LocalLog } from "@mon/shared-state";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { checkAlertRouting } from "../src/check-config.ts";
import { configOf, type Settings, TestNode } from "./support/test-node.ts";

const hour = 3_600_000;
const rules = `groups: [{name: g, rules: [
  {alert: Down, expr: "last_over_time(up[1y]) == 0", annotations: {where: "{{ $externalLabels.region }}"}}]}]`;

/** Writes a file with these routes, whose receivers post to the paths that have their names. */
function writeRoutes(test: TestNode, routes: readonly object[], rest: object = {}): Promise<string> {
  const receivers = ["db", "web", "wrong", "hanging"].map((name) => ({
    name,
    webhook_configs: [{ url: test.url(name) }],
  }));
  const route = { receiver: "none", group_wait: "0s", group_interval: "1s", repeat_interval: "2h", routes };
  return test.file(
    "alertmanager.yml",
    JSON.stringify({ route, receivers: [{ name: "none" }, ...receivers], ...rest }),
  );
}

async function configure(test: TestNode, alertmanagerConfig: string, settings: Settings = {}): Promise<void> {
  test.set({ ruleFiles: [await test.file("rules.yaml", rules)], alertmanagerConfig, ...settings });
}

function setUp(test: TestNode, team: string, value: 0 | 1): void {
  test.store.add(Labels.from(Object.entries({ __name__: "up", team })), test.clock.now(), value);
}

/** Waits until a receiver has accepted exactly these messages. */
async function untilSent(test: TestNode, receiver: string, expected: readonly string[]): Promise<void> {
  await test.until(async () =>
    expect((await test.client.listDeliveries({ receiver })).deliveries.length).toBeGreaterThanOrEqual(
      expected.length,
    ),
  );
  const messages = test.bodies<WebhookMessage>(receiver);
  expect(
    messages.map(({ alerts }) => alerts.map(({ status, labels }) => `${status} ${labels.team}`).join()),
  ).toEqual(expected);
}

const alertsOf = async (test: TestNode) => (await test.groups())[0]!.rules[0]!.alerts;

it("routes by external labels, links to the alert without them, and forwards inhibited alerts to an Alertmanager", async () => {
  await using test = await TestNode.start();
  const inhibition = { inhibit_rules: [{ source_match: { team: "db" }, target_match: { team: "web" } }] };
  const file = await writeRoutes(test, [{ receiver: "db", match: { region: "eu" } }], inhibition);
  await configure(test, file, {
    externalLabels: ["region=eu", "team=any"],
    externalUrl: test.url(""),
    alertmanagers: [test.url("am")],
  });
  for (const team of ["db", "web"]) setUp(test, team, 0);
  await untilSent(test, "db", ["firing db"]);
  const [db, web] = await alertsOf(test);
  expect([db!.labels, db!.inhibited, web!.inhibited]).toEqual([
    { alertname: "Down", team: "db" },
    false,
    true,
  ]);
  const sent = {
    labels: { region: "eu" },
    annotations: { where: "eu" },
    generatorURL: expect.stringContaining(db!.fingerprint),
  };
  expect(test.bodies("db")).toMatchObject([
    { receiver: "db", groupKey: '{}/{region="eu"}:{}', alerts: [sent] },
  ]);
  await test.until(() =>
    expect(test.bodies("am/api/v2/alerts")[0]).toMatchObject([sent, { labels: { team: "web" } }]),
  );
  expect(await test.client.explainRoute({ labels: web!.labels })).toMatchObject({
    routes: [{ receiver: "db" }],
    inhibitions: [{ inhibited: true, sourceLabels: db!.labels }],
  });
});

it("keeps the last valid file, and notifies only the new receiver of a changed one", async () => {
  await using test = await TestNode.start();
  const alertmanagerConfig = await writeRoutes(test, [{ receiver: "db" }]);
  await configure(test, alertmanagerConfig);
  expect(await test.node.reload()).toEqual([]);
  await writeRoutes(test, [{ receiver: "typo" }]);
  const problems = [expect.stringContaining("its last valid routes stay in force: route.routes[0].receiver")];
  expect([await test.node.reload(), test.node.routingProblems]).toEqual([problems, problems]);
  await expect(checkAlertRouting(configOf({ alertmanagerConfig }))).rejects.toThrow(
    'there is no receiver "typo"',
  );
  setUp(test, "db", 0);
  await untilSent(test, "db", ["firing db"]);
  await writeRoutes(test, [{ receiver: "web", continue: true }, { receiver: "db" }]);
  expect(await test.node.reload()).toEqual([]);
  await untilSent(test, "web", ["firing db"]);
  setUp(test, "db", 1);
  await untilSent(test, "db", ["firing db", "resolved db"]);
});

it("a restart keeps an acknowledgement and what each receiver got, and the next occurrence repeats again (P14, P15)", async () => {
  await using temp = await TempDirectory.create();
  const files = {
    log: new LocalLog(() => join(temp.path, "alerts.json")),
    notificationsFile: join(temp.path, "notifications.json"),
  };
  // Because one receiver fails, the alert's own state does not say that it was notified.
  const routes = [{ receiver: "db", continue: true }, { receiver: "wrong" }];
  await using before = await TestNode.start(files);
  await configure(before, await writeRoutes(before, routes));
  setUp(before, "db", 0);
  await untilSent(before, "db", ["firing db"]);
  const { fingerprint } = (await alertsOf(before))[0]!;
  await before.client.acknowledgeAlerts({ fingerprint, createdBy: "ann" });
  await before.node.stop();

  await using test = await TestNode.start(files, before.store);
  test.clock.set(before.clock.now());
  await configure(test, await writeRoutes(test, routes));
  for (const ms of [0, 3 * hour, 0]) await test.pass(ms);
  expect(await alertsOf(test)).toMatchObject([{ acknowledgement: { createdBy: "ann" } }]);
  setUp(test, "db", 1);
  await untilSent(test, "db", ["resolved db"]);
  await expect(test.client.acknowledgeAlerts({ fingerprint })).rejects.toMatchObject({ code: Code.NotFound });
  setUp(test, "db", 0);
  await untilSent(test, "db", ["resolved db", "firing db"]);
  await test.pass(3 * hour);
  await untilSent(test, "db", ["resolved db", "firing db", "firing db"]);
});

it("sends the end of an alert after a restart, although another of its routes was muted", async () => {
  const routes = [
    { receiver: "db", group_interval: "1h", continue: true },
    { receiver: "web", mute_time_intervals: ["always"] },
  ];
  const intervals = { time_intervals: [{ name: "always", time_intervals: [{}] }] };
  await using before = await TestNode.start();
  await configure(before, await writeRoutes(before, routes, intervals));
  setUp(before, "db", 0);
  await untilSent(before, "db", ["firing db"]);
  setUp(before, "db", 1);
  await before.pass(0);
  await before.node.stop();

  await using test = await TestNode.start({}, before.store);
  test.clock.set(before.clock.now());
  await configure(test, await writeRoutes(test, routes, intervals));
  await untilSent(test, "db", ["resolved db"]);
});

it("notifies although its notification log is damaged", async () => {
  await using temp = await TempDirectory.create();
  const notificationsFile = join(temp.path, "notifications.json");
  await writeFile(notificationsFile, '{"version":1,"entries":[{"alertK');
  await using test = await TestNode.start({ notificationsFile });
  await configure(test, await writeRoutes(test, [{ receiver: "db" }]));
  setUp(test, "db", 0);
  await untilSent(test, "db", ["firing db"]);
  expect(test.logged).toContainEqual(expect.stringContaining("could not read the notification log"));
});

it("sends the groups of a webhook without waiting for each response, up to a limit", async () => {
  await using test = await TestNode.start();
  for (let i = 0; i < 20; i++) setUp(test, `team-${i}`, 0);
  await configure(test, await writeRoutes(test, [{ receiver: "hanging", group_by: ["team"] }]));
  await test.until(() => expect(test.bodies("hanging")).toHaveLength(16));
  await test.pass(0);
  expect(test.bodies("hanging")).toHaveLength(16);
});

it("a request that hangs is not repeated, and does not delay the other groups of its integration", async () => {
  await using test = await TestNode.start();
  const receivers = [
    { name: "none" },
    { name: "db", webhook_configs: [{ url: test.url("{{ .GroupLabels.team }}") }] },
  ];
  setUp(test, "hanging", 0);
  await configure(
    test,
    await writeRoutes(test, [{ receiver: "db", group_by: ["team"], group_interval: "5m" }], { receivers }),
  );
  await test.until(() => expect(test.bodies("hanging")).toHaveLength(1));
  setUp(test, "db", 0);
  await untilSent(test, "db", ["firing db"]);
  expect(test.bodies("hanging")).toHaveLength(1);
});
