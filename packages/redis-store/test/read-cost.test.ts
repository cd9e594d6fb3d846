import { blockMs, fragmentFromSamples, type MetricStore, type SeriesSelector } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { beforeEach, describe, expect, it } from "vitest";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const nowMs = Date.now();
const earlyMs = nowMs - 48 * blockMs;

beforeEach(() => server.redis.flushall());

function report(hostId: string, timestampMs: number, ...names: string[]) {
  return fragmentFromSamples(
    hostId,
    timestampMs,
    names.map((name) => ({ name, value: 1 })),
  );
}

async function listed(store: MetricStore, selector: SeriesSelector): Promise<string[]> {
  const found: string[] = [];
  for await (const { hostId, series } of store.series(selector))
    found.push(...series.map(({ name }) => `${hostId} ${name}`));
  return found;
}

async function bytesReadBy(work: () => Promise<unknown>): Promise<number> {
  const sent = async () => Number(/total_net_output_bytes:(\d+)/.exec(await server.redis.info("stats"))![1]);
  const before = await sent();
  await work();
  return (await sent()) - before;
}

describe("the plain layout", () => {
  it("finds the next samples, and lists only hosts that have some in a range", async () => {
    await using store = new PlainRedisStore({ servers: server.options, now: Date.now });
    await store.open();
    await store.write([report("old", earlyMs, "a"), report("old", nowMs, "a"), report("new", nowMs, "b")]);
    const next = (startMs: number, hostIds?: string[]) =>
      store.nextSampleMs({ range: { ...allTime, startMs }, ...(hostIds && { hostIds }) });
    const isJustBefore = (atMs: number) => (foundMs: number) => foundMs <= atMs && foundMs > atMs - blockMs;
    expect(await next(0)).toSatisfy(isJustBefore(earlyMs));
    expect(await next(earlyMs)).toBe(earlyMs);
    expect(await next(earlyMs + blockMs)).toSatisfy(isJustBefore(nowMs));
    expect(await next(0, ["new"])).toSatisfy(isJustBefore(nowMs));
    expect(await next(nowMs + blockMs)).toBe(Number.POSITIVE_INFINITY);

    const selector = { range: { startMs: 0, endMs: earlyMs }, checksRange: true };
    expect(await listed(store, selector)).toEqual(["old a"]);
    expect(await store.metrics(selector)).toMatchObject([{ name: "a" }]);
  });

  it("omits a host's series that began after a range", async () => {
    await using store = new PlainRedisStore({ servers: server.options, now: Date.now });
    await store.open();
    const endMs = earlyMs + blockMs;
    await store.write([
      report("h", earlyMs, "a"),
      report("h", endMs, "b"),
      report("h", nowMs, "a", "b", "c"),
    ]);
    expect(await listed(store, { range: { startMs: 0, endMs }, checksRange: true })).toEqual(["h a", "h b"]);
  });

  it("does not fetch all series of a large host for each count, or to list one metric", async () => {
    let clockMs = nowMs;
    await using store = new PlainRedisStore({ servers: server.options, now: () => clockMs });
    await store.open();
    const names = Array.from({ length: 5_000 }, (_, i) => `metric[${i}]`);
    await store.write([report("h", nowMs, ...names)]);
    store.configure({ maxSeriesPerHost: 4_000 });
    await expect.poll(() => store.stats(), { timeout: 60_000 }).toMatchObject({ seriesOverLimit: 1_000 });
    clockMs += 60_000;
    const bytes = await bytesReadBy(async () => {
      expect(await store.stats()).toMatchObject({ seriesOverLimit: 1_000 });
      const matchers = [{ label: "__name__", type: "=", value: "metric[7]" } as const];
      expect(await listed(store, { matchers })).toEqual(["h metric[7]"]);
    });
    expect(bytes).toBeLessThan(50_000);
  });
});

it("the packed layout lists only hosts that have samples in a range", async () => {
  await using store = new RedisStore({ servers: server.options, now: Date.now });
  await store.open();
  await store.write([report("old", earlyMs, "a"), report("old", nowMs, "a"), report("new", nowMs, "b")]);
  await store.pack(nowMs);
  const selector = { range: { startMs: 0, endMs: earlyMs }, checksRange: true };
  expect(await listed(store, selector)).toEqual(["old a"]);
  expect(await store.metrics(selector)).toMatchObject([{ name: "a" }]);
});
