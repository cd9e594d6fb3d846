import { once } from "node:events";
import { copyFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type Caller, pathOf, routeOf } from "@mon/rpc";
import { describe, expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import type { AlertNodeDeps } from "../src/alert-node.ts";
import { TestNode } from "./support/test-node.ts";

const endsAt = "2100-01-01T00:00:00.000Z";
const past = "2000-01-01T00:00:00.000Z";
const silence = {
  startsAt: past,
  endsAt,
  createdBy: "",
  comment: "",
  matchers: [{ name: "alertname", value: "Export", isRegex: false }],
};

/** Starts a node with a webhook and an external label, and serves its routes. */
async function start(deps: Partial<AlertNodeDeps> = {}) {
  const test = await TestNode.start(deps);
  test.set({ webhook: { url: test.url("hook") }, externalLabels: ["region=eu"] });
  // The routes use only these members.
  const caller = { displayName: "ann", describe: (_: object) => {} } as Caller;
  const server = createServer((request, response) => {
    const { route, key } = routeOf(test.node.routes, request.method!, pathOf(request))!;
    void route(request, response, { caller, key });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    test,
    url,
    get: async (path: string) => JSON.parse(await (await fetch(`${url}/api/v2/${path}`)).text()),
    async post(path: string, body: unknown): Promise<string> {
      const request = {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
      };
      const response = await fetch(`${url}/api/v2/${path}`, request);
      return `${response.status} ${await response.text()}`.trim();
    },
    notified: () => test.bodies<{ alerts: object[] }>("hook").flatMap(({ alerts }) => alerts),
    async [Symbol.asyncDispose]() {
      await test[Symbol.asyncDispose]();
      server.close().closeAllConnections();
    },
  };
}

describe.concurrent("Alertmanager's API", () => {
  it("notifies and forwards a posted alert unchanged before the first evaluation, and mon's own API knows it", async () => {
    await using api = await start();
    const { test } = api;
    test.set({ alertmanagers: [test.url("am")] });
    const alert = { labels: { alertname: "Export" }, generatorURL: "http://127.0.0.1/job" };
    await api.post("alerts", [
      alert,
      { labels: { alertname: "NeverFired" }, startsAt: past, endsAt: "2001-01-01" },
    ]);
    await test.until(() => {
      expect(api.notified()).toEqual([expect.objectContaining(alert)]);
      expect(test.bodies("am/api/v2/alerts")[0]).toContainEqual(expect.objectContaining(alert));
    }, 0);
    const { fingerprint } = (await test.client.listRuleGroups({})).postedAlerts[0]!;
    await test.client.acknowledgeAlerts({ fingerprint, comment: "mine" });
    test.clock.jump(1_000);
    await api.post("alerts", [alert]);
    expect((await test.client.getAlert({ fingerprint })).alert?.acknowledgement?.comment).toBe("mine");
    expect((await test.client.explainRoute({ labels: alert.labels })).labels).toEqual(alert.labels);
    await test.until(async () => expect(await test.node.firing()).toMatchObject([{ name: "Export" }]), 0);
    test.clock.jump(300_000);
    await test.until(() => expect(api.notified()).toMatchObject([{}, { status: "resolved" }]), 0);
  });

  it.each([{}, { region: "eu" }])(
    "a post with a rule's labels and %o neither replaces nor resolves its alert",
    async (more) => {
      await using api = await start();
      const { test } = api;
      const endMs = test.clock.now() + 3_600_000;
      const rule = {
        alert: "Down",
        expr: `vector(time()) < ${endMs / 1_000}`,
        annotations: { summary: "rule" },
      };
      await test.client.applyRules({
        name: "a",
        text: JSON.stringify({ groups: [{ name: "a", rules: [rule] }] }),
      });
      await test.until(() => expect(api.notified()).toHaveLength(1), 100);
      const own = { labels: { alertname: "Down", region: "eu" }, annotations: rule.annotations };
      for (const end of [past, endsAt]) {
        await api.post("alerts", [{ labels: { alertname: "Down", ...more }, endsAt: end }]);
        await test.pass(1_000);
        expect([await api.get("alerts"), api.notified()]).toMatchObject([[own], [own]]);
      }
      await test.pass(3_600_000);
      await test.until(() => expect(api.notified()).toMatchObject([own, { ...own, status: "resolved" }]));
      await test.pass(3_600_000);
      expect(await api.get("alerts")).toEqual([]);
    },
  );

  it("reads version 1 of its file, and keeps posted alerts over a restart", async () => {
    await using temp = await TempDirectory.create();
    const postedFile = join(temp.path, "posted-alerts.json");
    await copyFile(join(import.meta.dirname, "fixtures/posted-alerts-1.json"), postedFile);
    {
      await using first = await start({ postedFile });
      await first.post("alerts", [{ labels: { alertname: "New" } }]);
      await first.test.node.stop();
      expect(await first.post("alerts", [{ labels: { alertname: "Late" } }])).toMatch(/^503/);
    }
    await using api = await start({ postedFile });
    expect(await api.get("alerts/groups")).toMatchObject([
      {
        alerts: [
          { labels: { alertname: "Export" }, annotations: { summary: "失败" }, startsAt: past, endsAt },
        ],
      },
      { labels: { alertname: "New" }, receiver: { name: "mon" } },
    ]);
  });

  it("forms no loop if a broker is its own Alertmanager", async () => {
    await using api = await start();
    api.test.set({ alertmanagers: [api.url] });
    expect(await api.post("silences", silence)).toMatch(/^200/);
    expect(await api.get("silences")).toContainEqual(expect.objectContaining({ createdBy: "ann" }));
  });

  it("shows which time interval mutes a group", async () => {
    await using api = await start();
    const text = `
route: {receiver: ops, routes: [{mute_time_intervals: [always]}]}
time_intervals: [{name: always, time_intervals: [{months: ["1:12"]}]}]
receivers: [{name: ops}]`;
    api.test.set({ alertmanagerConfig: await api.test.file("alertmanager.yml", text) });
    await api.post("alerts", [{ labels: { alertname: "Export" } }]);
    expect(await api.get("alerts/groups?receiver=ops")).toMatchObject([
      { alerts: [{ status: { state: "suppressed", mutedBy: ["always"] } }] },
    ]);
    expect(await api.get("alerts/groups?muted=false")).toMatchObject([{ receiver: { name: "mon" } }]);
  });

  it("names the limit that a request exceeds", async () => {
    await using api = await start();
    const many = Object.fromEntries(Array.from({ length: 129 }, (_, i) => [`l${i}`, "a"]));
    expect(await api.post("alerts", [{ labels: many }])).toMatch(/^400.*128 labels, got 129/);
    expect(await api.post("alerts", [{ labels: { a: "a".repeat(65_536) } }])).toMatch(/^400.*65536 bytes/);
    expect(await api.post("alerts", "a".repeat(9_000_000))).toMatch(/^413/);
    expect(await api.post("silences", { ...silence, comment: "a".repeat(1_001) })).toMatch(
      /^400.*1000 characters/,
    );
    expect(await api.get("alerts")).toEqual([]);
  });
});
