import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { runToEnd } from "./support/run.ts";

const config = `
route:
  receiver: nobody
  group_by: [alertname]
  routes:
    - {receiver: nobody, match: {team: web}}
    - {receiver: db, match: {team: db}, continue: true, mute_time_intervals: [weekend]}
    - {receiver: pager, matchers: [severity=~critical|page], group_wait: 0s}
inhibit_rules: [{source_match: {alertname: SiteDown}, target_match: {team: db}, equal: [site]}]
time_intervals: [{name: weekend, time_intervals: [{weekdays: [saturday, sunday]}]}]
receivers:
  - {name: nobody}
  - {name: db, webhook_configs: [{url: "http://127.0.0.1:9/secret"}]}
  - {name: pager, webhook_configs: [{url: "http://127.0.0.1:9/secret", send_resolved: false}]}
`;

async function route(text: string, ...args: string[]) {
  await using temp = await TempDirectory.create();
  const file = join(temp.path, "alertmanager.yml");
  await writeFile(file, text);
  return await runToEnd(["alert", "route", ...args, "--alertmanager-config", file]);
}

it("shows who is notified and why, without a broker", async () => {
  const { stdout } = await route(config, "severity=critical", "team=db", "--at", "2027-01-02T12:00:00Z");
  expect(stdout).toMatchInlineSnapshot(`
    "RECEIVER  SENDS TO    ROUTE            GROUP BY   WAIT  INTERVAL  REPEAT  NOTIFIED
    db        webhook[0]  route.routes[1]  alertname  30s   5m        4h      no: muted during weekend
    pager     webhook[0]  route.routes[2]  alertname  0ms   5m        4h      yes

    labels: severity=critical team=db
    route: matches all alerts
    route.routes[0]: skipped, because it needs team="web"
    route.routes[1]: matches team="db", and continues
    route.routes[2]: matches severity=~"critical|page"
    inhibit_rules[0]: would inhibit it while an alert fires with alertname="SiteDown", the same site
    "
  `);
});

it("prints JSON without the receivers' secrets", async () => {
  const { stdout } = await route(config, "Down", "severity=page", "--json");
  expect(JSON.parse(stdout).routes).toMatchObject([
    {
      integrations: [{ name: "pager/webhook[0]", sendResolved: false }],
      groupLabels: { alertname: "Down" },
      groupWaitMs: 0,
    },
  ]);
  expect(stdout).not.toContain("secret");
});

it("refuses a condition in place of a label, and an invalid file", async () => {
  expect(await route(config, "team=~db")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("expected a label"),
  });
  expect((await route("route: {receiver: x}", "a=b")).stderr).toContain(
    'route.receiver: there is no receiver "x"',
  );
});
