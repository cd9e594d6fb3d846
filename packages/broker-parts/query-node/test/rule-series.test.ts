import { StoreSource } from "@mon/query";
import { fragmentFromSamples, MemoryStore } from "@mon/store";
import { hourlyRuleHostId, ruleHostPrefix } from "@mon/store/internal";
import { beforeEach, expect, it, vi } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { openRuleSeries } from "../src/series/stored-series.ts";

const nowMs = Date.UTC(2026, 0, 5, 7);
const hourMs = 3_600_000;
const active = { value: 1 };
const stale = { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } };
let store: MemoryStore;

beforeEach(async () => {
  store = new MemoryStore();
  await store.open();
});

const idOf = (hoursAgo: number, part = 0) =>
  hourlyRuleHostId(`${ruleHostPrefix}0000-00-00T00-${part}`, nowMs - hoursAgo * hourMs);
const many = (prefix: string) => Array.from({ length: 9_000 }, (_, i) => `${prefix}-${i}`);

async function write(
  hoursAgo: number,
  instances: string[],
  value: typeof active,
  { alertname = "Down", hostId = idOf(hoursAgo) } = {},
) {
  const samples = instances.map((instance) => ({
    name: "ALERTS",
    labels: { alertname, instance },
    ...value,
  }));
  const fates = await store.write([fragmentFromSamples(hostId, nowMs - hoursAgo * hourMs, samples)]);
  expect(fates).toMatchObject([{ status: "stored" }]);
}

async function activeInstances(alertname = "Down") {
  const { source } = await openRuleSeries(new StoreSource(store));
  const matchers = [{ label: "alertname", type: "=", value: alertname }] as const;
  const batches = await collect(
    source.select({ matchers, afterMs: nowMs - 24 * hourMs, untilMs: nowMs, lastOnly: true }),
  );
  return batches
    .flat()
    .filter(({ values }) => values.at(-1) === 1)
    .map(({ labels }) => labels.get("instance"))
    .sort();
}

it("returns the newest sample of each series within the range", async () => {
  await write(25, ["too old"], active);
  await write(20, ["old", "resolved", "continued"], active);
  await write(10, many("other"), active, { alertname: "Other" });
  await write(9, many("other"), active, { alertname: "Other" });
  await write(2, ["resolved"], stale);
  await write(1, ["continued"], active);
  expect(await activeInstances()).toEqual(["continued", "old"]);
});

it("leaves out the alerts that a Prometheus server has sent", async () => {
  await write(1, ["own"], active);
  await write(1, ["foreign"], active, { hostId: "prometheus" });
  expect(await activeInstances()).toEqual(["own"]);
});

it("stops after many resolved alerts, but reads the whole last evaluation before an outage", async () => {
  await write(12, ["rare"], active, { alertname: "Other" });
  await write(6, many("earlier"), stale);
  for (const part of [0, 1, 2]) {
    await write(5, many(`gone-${part}`), stale, { hostId: idOf(5, part) });
    await write(5, [`down-${part}`], active, { hostId: idOf(5, part) });
  }
  await write(0, ["new"], active);
  const latest = vi.spyOn(store, "latest");
  expect(await activeInstances()).toEqual(["down-0", "down-1", "down-2", "new"]);
  expect(latest.mock.calls.flatMap(([hostIds]) => hostIds)).not.toContain(idOf(6));
  expect(await activeInstances("Other")).toEqual(["rare"]);
});

it("reads more than one page of host ids", async () => {
  for (let part = 0; part < 1_001; part++) await write(1, [`${part}`], active, { hostId: idOf(1, part) });
  expect(await activeInstances()).toHaveLength(1_001);
});
