import { fragmentFromSamples, MemoryStore, seriesKey } from "@mon/store";
import { allTime, type HostUsage } from "@mon/store/internal";
import { expect, it } from "vitest";
import { collect } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

const minuteMs = 60_000;
const dayMs = 86_400_000;
const atMs = t0 + 3 * dayMs;

function reports(hostIds: readonly string[], timestampMs: number, ...names: string[]) {
  const samples = names.map((name) => ({ name, value: 1 }));
  return hostIds.map((hostId) => fragmentFromSamples(hostId, timestampMs, samples));
}

function figuresOf(hosts: readonly HostUsage[]) {
  return hosts.map(({ hostId, series, recentMs, missing }) => ({
    hostId,
    recentMs,
    missing,
    series: series
      .map((row) => `${seriesKey(row.series)} ${row.recentSamples} ${row.hasToday} ${row.hasYesterday}`)
      .sort(),
  }));
}

it("joins the usage of segments with and without deletes and of the head, in order of host id", async () => {
  const embedded = await openStore(await temporaryDirectory(), { now: () => atMs });
  const inMemory = new MemoryStore();
  await inMemory.open();
  const many = Array.from({ length: 300 }, (_, number) => `device-${number}`);
  const few = ["a", "device-5", "device-55x", "z"];
  for (const store of [embedded, inMemory]) {
    await store.write(reports(few, atMs - 1.5 * dayMs, "old", "deleted", "steady"));
    await store.pack(atMs - dayMs);
    const selectors = [[{ label: "__name__", type: "=", value: "deleted" } as const]];
    await store.deleteSamples({ selectors, range: allTime });
    for (const minutes of [9, 7])
      await store.write(reports(many, atMs - minutes * minuteMs, "packed", "steady"));
    await store.pack(atMs + dayMs);
    await store.write(reports([...many.slice(100), "b"], atMs - minuteMs, "new", "steady"));
  }

  const hosts = await collect(embedded.usage({ atMs }));
  expect(hosts).toHaveLength(many.length + 4);
  expect(figuresOf(hosts)).toEqual(figuresOf(await collect(inMemory.usage({ atMs }))));
});
