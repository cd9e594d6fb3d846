import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { DeliveryLog } from "../src/notifiers/delivery-log.ts";
import type { Delivery } from "../src/notifiers/receiver.ts";

function delivery(atMs: number, alerts: number): Delivery {
  const alert = { labels: Labels.from([["alertname", "HostDown"]]), state: "firing" } as const;
  const outcome = { delivered: true, partial: false, answer: "logged", test: false };
  return { atMs, receiver: "log", summary: "", groupKey: "", alerts: Array(alerts).fill(alert), ...outcome };
}

it("drops the oldest deliveries above its limit of alerts, but never the newest", () => {
  const log = new DeliveryLog(100);
  log.add([delivery(1, 40), delivery(2, 40), delivery(3, 40)]);
  expect(log.list({}).map(({ atMs }) => atMs)).toEqual([3, 2]);
  log.add([delivery(4, 500)]);
  expect(log.list({}).map(({ atMs }) => atMs)).toEqual([4]);
});
