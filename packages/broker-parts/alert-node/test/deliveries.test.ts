import { createClient, createRouterTransport } from "@connectrpc/connect";
import type { WebhookMessage } from "@mon/alerts";
import { AlertPeerService } from "@mon/proto/internal";
import { expect, it } from "vitest";
import type { AlertCluster } from "../src/alert-cluster.ts";
import { collectAlerts } from "../src/alert-directory.ts";
import { TestNode } from "./support/test-node.ts";

it("sends a test to each receiver before the rules are loaded, and reports a failure until the receiver is removed", async () => {
  await using test = await TestNode.start();
  await expect(test.client.sendTestNotification({})).rejects.toThrow("none is configured");
  test.set({
    webhook: { url: test.url("hook") },
    slack: { url: test.url("wrong") },
    alertmanagers: [test.url("am")],
  });
  expect((await test.client.sendTestNotification({})).deliveries).toMatchObject([
    { receiver: test.url("am"), delivered: true },
    { receiver: "webhook", delivered: true, test: true, alertNames: ["MonTest"], brokerId: "b1" },
    { receiver: "slack", delivered: false, answer: "HTTP 404" },
  ]);
  expect(test.bodies<WebhookMessage>("hook")).toMatchObject([{ commonLabels: { alertname: "MonTest" } }]);
  await expect(test.client.sendTestNotification({ receiver: "sms" })).rejects.toThrow("webhook, slack");
  expect((await test.client.listDeliveries({ failedOnly: true })).deliveries).toMatchObject([
    { receiver: "slack" },
  ]);
  await test.node.firing();
  expect(test.node.deliveryProblems).toEqual([
    { brokerId: "b1", ongoing: true, summary: "a notification to slack failed", answer: "HTTP 404" },
  ]);
  test.set({ slack: undefined });
  await test.node.firing();
  expect(test.node.deliveryProblems).toEqual([]);
});

it("gives another broker the deliveries of one alert, and its problems", async () => {
  await using test = await TestNode.start();
  test.set({ webhook: { url: test.url("wrong") } });
  const rule = (name: string, host: string): string =>
    `{alert: ${name}, expr: vector(1), labels: {instance: ${host}}}`;
  await test.client.applyRules({
    name: "shop",
    text: `groups: [{name: g, rules: [${rule("A", "db-7")}, ${rule("B", "db-8")}]}]`,
  });
  await test.until(async () =>
    expect((await test.client.listDeliveries({ labels: { alertname: "B" } })).deliveries).not.toEqual([]),
  );
  const transport = createRouterTransport((router) =>
    test.node.peerRoutes(router, { assertMember: () => {} }),
  );
  const state = { members: new Map([["b1", { nodeId: "b1", state: "active" }]]) };
  // `collectAlerts` uses only these members of a cluster.
  const cluster = {
    state,
    alertPeerOf: () => createClient(AlertPeerService, transport),
  } as unknown as AlertCluster;
  const own = { groups: [], deliveries: [], deliveryProblems: [] };
  const { deliveries, deliveryProblems } = await collectAlerts("b2", Promise.resolve(own), cluster, {
    deliveryLabels: { instance: "db-8" },
  });
  expect(new Set(deliveries.flatMap(({ alertNames }) => alertNames))).toEqual(new Set(["B"]));
  expect(deliveries[0]).toMatchObject({ brokerId: "b1", delivered: false, firingCount: 1 });
  expect(deliveryProblems).toMatchObject([{ brokerId: "b1", ongoing: true }]);
});
