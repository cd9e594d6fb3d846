import { Labels, queryInstant, queryRange } from "@mon/promql";
import { StoreSource } from "@mon/query";
import { fragmentFromSamples, hourlyRuleHostId, Kind, MemoryStore, ruleHostPrefix } from "@mon/store";
import { assert, beforeAll, expect, it } from "vitest";
import { ContinuedSeries } from "../src/prometheus-api/continued-series.ts";
import { HostSeriesSource } from "../src/prometheus-api/host-series-source.ts";

const hourMs = Date.UTC(2026, 0, 5, 7);
const store = new MemoryStore();
const source = () => new HostSeriesSource(new StoreSource(store).view(), async () => {}, new Set());
const stale = { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } };

async function write(part: number, instance: string, minute: number, value: object) {
  const atMs = hourMs + minute * 60_000;
  const hostId = hourlyRuleHostId(`${ruleHostPrefix}0000-00-00T01-${part}`, atMs);
  const labels = [{ name: "instance", value: instance }];
  const sample = { name: "mon_host_up", labels, kind: Kind.gauge, flags: 0, value: 0, ...value };
  await store.write([fragmentFromSamples(hostId, atMs, [sample])]);
}

async function valuesAt(query: string, minute: number) {
  const result = await queryInstant(source(), query, hourMs + minute * 60_000);
  assert(result.type === "vector");
  return result.samples.map(({ labels, value }) => [labels.get("instance"), value]).sort();
}

beforeAll(async () => {
  await store.open();
  for (const minute of [-2, -1, 0, 1]) await write(0, "stays", minute, { value: minute });
  await write(1, "ends", -1, { value: 1 });
  await write(1, "ends", 0, stale);
});

it("gives the newest value of a series that goes on in another hour, once", async () => {
  expect(await valuesAt("mon_host_up", 1)).toEqual([["stays", 1]]);
  expect(await valuesAt("mon_host_up", 0)).toEqual([["stays", 0]]);
  expect(await valuesAt("mon_host_up", -1)).toEqual([
    ["ends", 1],
    ["stays", -1],
  ]);
});

it("gives windows and ranges the samples of both hours", async () => {
  expect(await valuesAt("count_over_time(mon_host_up[10m])", 1)).toEqual([
    ["ends", 1],
    ["stays", 4],
  ]);
  const range = { startMs: hourMs - 60_000, endMs: hourMs + 60_000, stepMs: 60_000 };
  const { series } = await queryRange(source(), "count(mon_host_up)", range);
  expect([...series[0]!.values]).toEqual([2, 1, 1]);
});

it("refuses to hold more than eight million samples", () => {
  const numbers = new Float64Array(1_000_000);
  const piece = { labels: Labels.from([["__name__", "ALERTS"]]), timestampsMs: numbers, values: numbers };
  const continued = new ContinuedSeries();
  for (let i = 0; i < 8; i++) continued.add(piece);
  expect(() => continued.add(piece)).toThrow("more than 8000000 samples of ALERTS");
});
