import { fragmentFromSamples } from "@mon/store";
import { SeriesDictionary } from "@mon/store/internal";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { RedisStore } from "../src/index.ts";
import { NewestProbe } from "../src/read/newest-probe.ts";
import { bytesSent } from "./support/command-counts.ts";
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

describe("a large host with ended series", () => {
  const hourMs = 3_600_000;
  const ended = Array.from({ length: 5_000 }, (_, i) => `ended_${i}`);

  async function namesSince(store: RedisStore, startMs = nowMs - hourMs): Promise<string[]> {
    const names: string[] = [];
    for await (const { series } of store.series({ range: { startMs, endMs: nowMs } }))
      names.push(...series.map(({ name }) => name));
    return names;
  }

  async function openWithHost(): Promise<RedisStore> {
    const store = await open();
    await store.write([scrape(nowMs - 9 * hourMs, ended), scrape(nowMs - 5, ["a", "b"])]);
    expect(await namesSince(store)).toEqual(["a", "b"]);
    return store;
  }

  it("does not fetch their last values again when the live series change", async () => {
    const store = await openWithHost();
    await store.write([scrape(nowMs, ["a", "ended_7"], 2)]);
    const before = await bytesSent(server.redis);
    expect(await namesSince(store)).toEqual(["a", "b", "ended_7"]);
    const values = await lastValuesOf(store);
    expect((await bytesSent(server.redis)) - before).toBeLessThan(scrape(0, ended).bytes.length / 4);
    expect(values).toHaveLength(5_002);
    expect(values).toEqual(expect.arrayContaining(["a=2", "b=1", "ended_6=1", "ended_7=2"]));
  });

  it("asks Redis whether they have resumed only if the host has the listed metric", async () => {
    const store = await openWithHost();
    await store.write([scrape(nowMs, ["ended_7"])]);
    const changed = vi.spyOn(NewestProbe.prototype, "changed");
    onTestFinished(() => changed.mockRestore());
    const listed = async (value: string) => {
      const matchers = [{ label: "__name__", type: "=", value } as const];
      return (await store.metrics({ matchers, range: { startMs: nowMs - hourMs, endMs: nowMs } })).length;
    };
    expect(await listed("other")).toBe(0);
    expect(changed).not.toHaveBeenCalled();
    expect([await listed("ended_6"), await listed("ended_7")]).toEqual([0, 1]);
  });

  it("notices when the same samples arrive again with a later timestamp", async () => {
    const store = await openWithHost();
    expect(await namesSince(store, nowMs - 5 * hourMs)).toHaveLength(2);
    await (await open()).write([scrape(nowMs - 4 * hourMs, ended)]);
    expect(await namesSince(store, nowMs - 5 * hourMs)).toHaveLength(5_002);
  });

  it("notices when release 0.4.0 overwrites a field that has no timestamp in its name", async () => {
    await openWithHost();
    const key = "monitor:hosts:{h}";
    const field = (await server.redis.hkeysBuffer(key)).find(
      (one) => one.length === 25 && Number(one.readBigInt64BE(17)) === nowMs - 9 * hourMs,
    )!;
    const value = (await server.redis.hgetBuffer(key, field))!;
    await server.redis.multi().hdel(key, field).hset(key, field.subarray(0, 17), value).exec();
    const store = await open();
    expect(await namesSince(store)).toEqual(["a", "b"]);
    value.writeBigInt64BE(BigInt(nowMs - 60_000));
    await server.redis.hset(key, field.subarray(0, 17), value);
    expect(await namesSince(store)).toHaveLength(5_002);
  });

  it("does not use a read that omits values which the host's state has lost meanwhile", async () => {
    const store = await openWithHost();
    const read = NewestProbe.prototype.read;
    const spy = vi.spyOn(NewestProbe.prototype, "read");
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementationOnce(async function (this: NewestProbe, hostIds, stateOf) {
      const records = await read.call(this, hostIds, stateOf);
      stateOf("h")!.dictionary = undefined;
      this.forget(stateOf("h")!);
      return records;
    });
    expect(await lastValuesOf(store)).toHaveLength(5_002);
    expect(spy).toHaveBeenCalled();
  });

  it("returns to their older values after another broker's delete (R20)", async () => {
    const store = await openWithHost();
    await store.write([scrape(nowMs - 8 * hourMs, ["ended_1"], 2)]);
    expect(await lastValuesOf(store)).toContain("ended_1=2");
    await (await open()).deleteSamples({
      selectors: [[{ label: "__name__", type: "=", value: "ended_1" }]],
      range: { startMs: nowMs - 8 * hourMs, endMs: nowMs },
    });
    expect(await lastValuesOf(store)).toContain("ended_1=1");
  });
});

it("reads many selected series that are spread over short series lists", async () => {
  const store = await open();
  const namesOf = (list: number) => ["a", "b", "c"].map((name) => `${name}_${list}`);
  const lists = Array.from({ length: 40 }, (_, list) => list);
  await store.write(lists.flatMap((list) => [1, 2].map((age) => scrape(nowMs - age, namesOf(list), list))));
  const found: string[] = [];
  const matchers = [{ label: "__name__", type: "=~", value: "[ac]_.*" } as const];
  for await (const { runs } of store.select({ matchers, range: { startMs: nowMs - 9, endMs: nowMs } }))
    found.push(...runs.map(({ series, values }) => `${series.name}=${values.join()}`));
  const expected = lists.flatMap((list) => [`a_${list}=${list},${list}`, `c_${list}=${list},${list}`]);
  expect(found.sort()).toEqual(expected.sort());
});
