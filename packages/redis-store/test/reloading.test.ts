import { fragmentFromSamples } from "@mon/store";
import { SeriesDictionary } from "@mon/store/driver";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { RedisStore } from "../src/index.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const nowMs = Date.now();
const labels = [{ name: "instance", value: "h" }];

beforeEach(() => server.redis.flushall());

function scrape(timestampMs: number, names: readonly string[], value = 1) {
  return fragmentFromSamples(
    "h",
    timestampMs,
    names.map((name) => ({ name, labels, value })),
  );
}

async function open(now: () => number = Date.now): Promise<RedisStore> {
  const store = new RedisStore({ servers: server.options, now });
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

async function lastValuesOf(store: RedisStore): Promise<string[]> {
  const [host] = await store.latest(["h"]);
  return host!.samples.map(({ name, value }) => `${name}=${value}`);
}

it("decodes only the new series of a host that has gained some", async () => {
  const store = await open();
  await store.write([scrape(nowMs - 1, ["a", "b", "c"])]);
  expect(await lastValuesOf(store)).toEqual(["a=1", "b=1", "c=1"]);
  await store.write([scrape(nowMs, ["c", "d"], 2)]);
  const add = vi.spyOn(SeriesDictionary.prototype, "add");
  onTestFinished(() => add.mockRestore());
  expect(await lastValuesOf(store)).toEqual(["a=1", "b=1", "c=2", "d=2"]);
  expect(add.mock.calls.map(([, { count }]) => count)).toEqual([1]);
});

it("returns to older last values after another broker's delete (R20)", async () => {
  const [store, other] = [await open(), await open()];
  await store.write([scrape(nowMs - 10, ["a", "b"]), scrape(nowMs, ["a", "b", "c"], 2)]);
  expect(await lastValuesOf(store)).toEqual(["a=2", "b=2", "c=2"]);
  await other.deleteSamples({
    selectors: [[{ label: "__name__", type: "=", value: "a" }]],
    range: { startMs: nowMs, endMs: nowMs },
  });
  expect(await lastValuesOf(store)).toEqual(["a=1", "b=2", "c=2"]);
});

it("pauses between reloads of a large host for statistics, but not for queries", async () => {
  let clockMs = nowMs;
  const store = await open(() => clockMs);
  const counted = async () => (await store.stats()).series;
  const hostSeries = async () => (await store.hosts({ limit: 1 }))[0]!.series;
  await store.write([
    scrape(
      nowMs,
      Array.from({ length: 10_000 }, (_, i) => `m${i}`),
    ),
  ]);
  expect(await hostSeries()).toBe(10_000);
  await store.write([scrape(nowMs, ["a"])]);
  expect(await hostSeries()).toBe(10_001);

  await store.write([scrape(nowMs, ["b"])]);
  expect(await counted()).toBe(10_001);
  expect(await hostSeries()).toBe(10_002);
  await store.write([scrape(nowMs, ["c"])]);
  clockMs += 60_000;
  await expect.poll(counted, { timeout: 60_000 }).toBe(10_003);
});
