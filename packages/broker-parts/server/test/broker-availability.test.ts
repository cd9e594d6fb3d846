import { expect, it, onTestFinished } from "vitest";
import { BrokerAvailability } from "../src/observe/broker-availability.ts";

it("an unavailable shard is downtime for a ready broker, and for its cluster", async () => {
  let nowMs = Date.UTC(2026, 0);
  let hasUnavailableShard = false;
  const availability = new BrokerAvailability({
    fileOf: () => undefined,
    isReady: () => true,
    hasUnavailableShard: () => hasUnavailableShard,
    cluster: { nodeId: "a", state: { members: new Map() }, takesReports: () => true },
    now: () => nowMs,
    monotonicNow: () => nowMs,
    logger: { warn: () => {} },
  });
  onTestFinished(() => availability.stop());
  await availability.start();
  const shares = () => [availability.own, availability.cluster!].map((one) => one.shares()?.["1h"]);
  nowMs += 3_000;
  expect(shares()).toEqual([1, 1]);
  hasUnavailableShard = true;
  nowMs += 1_000;
  expect(shares()).toEqual([0.75, 0.75]);
});
