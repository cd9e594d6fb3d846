import { UsageOrder } from "@mon/proto";
import { fragmentFromSamples, MemoryStore } from "@mon/store";
import type { HostUsage } from "@mon/store/internal";
import { expect, it } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { UsageReport } from "../src/usage/usage-report.ts";

const hourStartMs = Date.UTC(2026, 0, 1);

async function usageOf(seconds: readonly number[]): Promise<HostUsage[]> {
  const store = new MemoryStore();
  await store.open();
  const samples = [{ name: "up", value: 1 }];
  await store.write(seconds.map((at) => fragmentFromSamples("web-1", hourStartMs + at * 1_000, samples)));
  return await collect(store.usage({ atMs: hourStartMs + 10_000 }));
}

it("measures a host's rate while the owner of the new hour has only one of its reports", async () => {
  const report = new UsageReport(undefined);
  report.addHost([...(await usageOf([0])), ...(await usageOf([-90, -60, -30]))], 1);
  expect(report.finish(UsageOrder.RATE, 1).total?.samplesPerSecond).toBeCloseTo(1 / 30, 5);
});
