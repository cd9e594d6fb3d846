import { Code } from "@connectrpc/connect";
import { MemoryRuleStore, type WebhookMessage } from "@mon/alerts";
import { Labels } from "@mon/promql";
import { AlertState, type GetAlertRequest, type ReplayRuleResponse } from "@mon/proto";
import { ConcurrencyLimiter } from "@mon/rpc";
import { expect, it } from "vitest";
import { TestNode } from "./support/test-node.ts";

const minute = 60_000;
const rules = `groups: [{name: g, rules: [{alert: Hot, expr: "last_over_time(heat[1d]) > 1", labels: {severity: critical},
  annotations: {summary: "{{ $labels.instance }} is at {{ $value }}"}}]}]`;

function setHeat(test: TestNode, instance: string, value: number, atMs = test.clock.now() + 1): void {
  test.store.add(Labels.from(Object.entries({ __name__: "heat", instance })), atMs, value);
}

/** Waits for a notification with a status, and returns the request that its link makes. */
async function linkOf(
  test: TestNode,
  status: string,
): Promise<Pick<GetAlertRequest, "atMs" | "fingerprint">> {
  const last = (): WebhookMessage | undefined => test.bodies<WebhookMessage>("hook").at(-1);
  await test.until(() => expect(last()?.status).toBe(status));
  const link = /^http:\/\/127\.0\.0\.1:7480\/#\/alerts\/(\w+)\?at=(\d+)$/.exec(
    last()!.alerts[0]!.generatorURL,
  )!;
  return { fingerprint: link[1]!, atMs: BigInt(link[2]!) };
}

async function startWithRule(): Promise<TestNode> {
  const test = await TestNode.start({ pageUrl: () => "http://127.0.0.1:7480" });
  test.set({ webhook: { url: test.url("hook") } });
  await test.client.applyRules({ name: "shop", text: rules });
  return test;
}

it("the link of a notification leads to its period after the alert has resolved, fired again, and lost its rule", async () => {
  await using test = await startWithRule();
  setHeat(test, "db-7:9100", 5);
  const link = await linkOf(test, "firing");
  expect(await test.client.getAlert(link)).toMatchObject({
    alert: { state: AlertState.FIRING, hostId: "db-7" },
    group: { name: "g", rules: [{ name: "Hot" }] },
    watchedQuery: 'last_over_time(heat{instance="db-7:9100"}[1d])',
    thresholds: [{ operator: ">", value: 1 }],
  });
  await test.pass(2_000);
  setHeat(test, "db-7:9100", 0);
  expect(await linkOf(test, "resolved")).toEqual(link);
  await test.pass(120 * minute);
  const past = { state: AlertState.RESOLVED, value: 5, annotations: { summary: "db-7:9100 is at 5" } };
  expect(await test.client.getAlert(link)).toMatchObject({ alert: past, periods: [{ open: false }] });
  const { periods } = await test.client.getAlert({ fingerprint: link.fingerprint });
  expect(periods[0]!.notifiedAtMs).toBeGreaterThanOrEqual(link.atMs);

  setHeat(test, "db-7:9100", 9);
  const later = await linkOf(test, "firing");
  expect(await test.client.getAlert(link)).toMatchObject({ alert: past, periods: [{}, { open: true }] });
  expect(await test.client.getAlert(later)).toMatchObject({ alert: { state: AlertState.FIRING, value: 9 } });
  const history = (hostId: string) => test.client.listAlertHistory({ startMs: link.atMs, hostId });
  expect((await history("db-7")).alerts).toMatchObject([
    { fingerprint: link.fingerprint, periods: [{}, {}] },
  ]);
  expect((await history("db-8")).alerts).toEqual([]);

  await test.client.removeRules({ name: "shop" });
  const orphan = await test.client.getAlert(link);
  expect([orphan.alert?.labels.alertname, orphan.group]).toEqual(["Hot", undefined]);
  await expect(test.client.getAlert({ fingerprint: "0".repeat(16) })).rejects.toMatchObject({
    code: Code.NotFound,
  });
});

it("the link of a test notification leads to a page too", async () => {
  await using test = await startWithRule();
  await test.client.sendTestNotification({});
  expect((await test.client.getAlert(await linkOf(test, "firing"))).alert?.labels.alertname).toBe("MonTest");
});

it("shows a firing alert while the store cannot be read", async () => {
  const store = new MemoryRuleStore();
  let isBroken = false;
  const series = async () => {
    if (isBroken) throw new Error("the store is closing");
    return { source: store, missing: () => [] };
  };
  await using test = await TestNode.start({ series }, store);
  await test.client.applyRules({ name: "shop", text: rules });
  setHeat(test, "db-7", 5);
  await test.pass(1_000);
  isBroken = true;
  const { fingerprint } = (await test.groups())[0]!.rules[0]!.alerts[0]!;
  expect(await test.client.getAlert({ fingerprint })).toMatchObject({
    alert: { state: AlertState.FIRING },
    missing: ["could not read the alert history: the store is closing"],
  });
});

it("previews a silence, and lists the deliveries of exactly one alert", async () => {
  await using test = await startWithRule();
  for (const instance of ["db-7", "db-8", "web-1"]) setHeat(test, instance, 5);
  await linkOf(test, "firing");
  const preview = (value: string) =>
    test.client.previewSilence({ matchers: [{ label: "instance", type: "=~", value }] });
  expect(await preview("db-.*")).toMatchObject({
    count: 2,
    alerts: [{ hostId: "db-7" }, { hostId: "db-8" }],
  });
  await expect(preview("(")).rejects.toMatchObject({ code: Code.InvalidArgument });
  const exactly = (labels: Record<string, string>) =>
    test.client.listDeliveries({ labels, exactLabels: true });
  await test.until(async () =>
    expect(await exactly({ alertname: "Hot", instance: "db-7", severity: "critical" })).toMatchObject({
      receivers: ["webhook"],
      deliveries: [{ delivered: true, firingCount: 1 }],
    }),
  );
  expect((await exactly({ alertname: "Hot" })).deliveries).toEqual([]);
});

it("replays a rule with progress, within the limits of queries", async () => {
  const queryLimits = {
    samplesMax: 1_000,
    timeoutMs: 600_000,
    limiter: new ConcurrencyLimiter(1, "queries"),
  };
  await using test = await TestNode.start({ queryLimits });
  const startMs = Math.floor(test.clock.now() / minute - 1_440) * minute;
  for (let i = 0; i < 1_440; i++) setHeat(test, "db-7", i >= 700 && i < 740 ? 5 : 0, startMs + i * minute);
  const replay = async (query: string): Promise<ReplayRuleResponse[]> => {
    const request = { rule: { name: "Hot", query, forMs: BigInt(5 * minute) }, startMs: BigInt(startMs) };
    const received: ReplayRuleResponse[] = [];
    for await (const message of test.client.replayRule(request)) received.push(message);
    return received;
  };
  const messages = await replay("heat > 1");
  expect(messages.length).toBeGreaterThan(10);
  const period = { firedAtMs: BigInt(startMs + 705 * minute), endMs: BigInt(startMs + 740 * minute) };
  expect(messages.at(-1)).toMatchObject({ done: true, stopReason: "", alerts: [{ periods: [period] }] });

  const tooLarge = await replay("avg_over_time(heat[1d]) > 1");
  expect(tooLarge.at(-1)?.stopReason).toContain("more than 1000 samples");
  await expect(replay("heat >")).rejects.toMatchObject({ code: Code.InvalidArgument });
  expect(queryLimits.limiter.inside).toBe(0);
});
