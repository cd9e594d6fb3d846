import { expect, it } from "vitest";
import { AlertmanagerSilences } from "../src/alertmanager-silences.ts";
import { withPrometheus } from "../src/prometheus-settings.ts";
import { configOf } from "./support/test-node.ts";
import { firing, startMockService, TestReceivers } from "./support/test-receivers.ts";

const alerts = [firing({ instance: "db-7" })];

it("sends the credentials with alerts and silences, but only to the listed servers", async () => {
  using listed = await startMockService("");
  using other = await startMockService("[]");
  listed.response = { status: 308, headers: { location: `${other.origin}/moved` }, body: "" };
  const alertmanagerAuth = { servers: [listed.origin], bearerToken: "a-token" };
  const test = new TestReceivers({ alertmanagers: [`${listed.origin}/am`, other.origin], alertmanagerAuth });
  expect(await test.notify(alerts)).toMatchObject([{ delivered: true }, { delivered: true }]);
  expect(await new AlertmanagerSilences(listed.origin, alertmanagerAuth).list()).toEqual([]);
  expect(listed.requests.map(({ headers }) => headers.authorization)).toEqual(
    Array(2).fill("Bearer a-token"),
  );
  expect(other.requests.map(({ headers }) => headers.authorization)).toEqual(Array(3).fill(undefined));
});

it.each([
  [302, 1],
  [307, 6],
])("gives up on a redirect with HTTP %i after request %i", async (status, requests) => {
  using mock = await startMockService("");
  mock.response = { status, headers: { location: "/login" }, body: "" };
  const test = new TestReceivers({ alertmanagers: [mock.origin] });
  expect(await test.notify(alerts)).toMatchObject([{ delivered: false, answer: `HTTP ${status}` }]);
  expect(mock.requests).toHaveLength(requests);
});

it("sends the watchdog only to Alertmanagers that do not come from a prometheus.yml", async () => {
  using own = await startMockService("");
  using adopted = await startMockService("");
  const prometheus = {
    ruleFiles: [],
    groupDefaults: { intervalMs: 60_000, queryOffsetMs: 0 },
    externalLabels: new Map(),
    relabel: undefined,
    alertmanagers: new Map([[adopted.origin, { http: {}, timeoutMs: 10_000, relabel: () => true }]]),
  };
  const test = new TestReceivers({});
  test.receivers.configure(withPrometheus(configOf({ alertmanagers: [own.origin] }).alerts, prometheus));
  await test.notify([...alerts, firing({ alertname: "MonWatchdog" })]);
  expect(JSON.stringify(own.requests)).toContain("MonWatchdog");
  expect(JSON.stringify(adopted.requests)).toContain("db-7");
  expect(JSON.stringify(adopted.requests)).not.toContain("MonWatchdog");
});
