import { blockStart, fragmentFromSamples } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { columnFragmentOf } from "../../../tools/harness/column-fragment.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { RedisStore } from "../src/index.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const hourMs = 3_600_000;
const lateMs = (Math.floor(Date.now() / hourMs) - 3) * hourMs;
const startMs = lateMs - 24 * hourMs;
const logKey = "monitor:changes:{0}";
let reader: RedisStore;
let writer: RedisStore;

async function open(now = Date.now): Promise<RedisStore> {
  const store = new RedisStore({ servers: server.options, now, cluster: () => "ours" });
  onTestFinished(() => store.close());
  await store.open();
  return store;
}

async function write(timestampMs: number, store = writer): Promise<string> {
  const [result] = await store.write([fragmentFromSamples("h", timestampMs, [{ name: "v", value: 1 }])]);
  return result!.status;
}

/** Returns the first timestamp from `fromMs` on that the reader no longer takes from a cache after some work. */
async function firstChangedBy(work: () => Promise<unknown>, fromMs = startMs): Promise<number> {
  const { last } = (await reader.askChanges())!;
  await work();
  const log = await vi.waitUntil(() => reader.askChanges(), waiting);
  return log.firstChangedAfter(last, fromMs, allTime.endMs);
}

beforeEach(async () => {
  await server.redis.flushall();
  [reader, writer] = [await open(), await open()];
  await write(startMs);
});

it("another process's late or early write invalidates only its own time (P5, R20)", async () => {
  expect(await firstChangedBy(() => write(lateMs + 1))).toBe(lateMs);
  expect(await firstChangedBy(() => write(lateMs + 2))).toBe(lateMs);
  expect(await firstChangedBy(() => writer.pack(Date.now()))).toBeGreaterThan(lateMs + 2 * hourMs);
  const earlyMs = lateMs + 9 * hourMs;
  expect(await firstChangedBy(() => write(earlyMs), earlyMs - hourMs)).toBe(earlyMs);
});

it("a write of columns invalidates the time of its last row too", async () => {
  const firstMs = blockStart("h", lateMs);
  const lastMs = firstMs + hourMs - 1;
  const rows = [firstMs, lastMs].map((atMs) => fragmentFromSamples("h", atMs, [{ name: "a", value: 1 }]));
  expect(await firstChangedBy(() => writer.write([columnFragmentOf(rows)]), lastMs)).toBe(lastMs);
});

it("a recent write is not logged, and still invalidates its time", async () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  onTestFinished(() => void vi.useRealTimers());
  await write(startMs);
  const before = await server.redis.dumpBuffer(logKey);
  const nowMs = Date.now();
  expect(await firstChangedBy(() => write(nowMs), nowMs)).toBe(nowMs);
  expect(await server.redis.dumpBuffer(logKey)).toEqual(before);
});

it("a writer whose clock is behind logs what is recent only by that clock", async () => {
  const behind = await open(() => lateMs);
  await write(lateMs, behind);
  expect(await firstChangedBy(() => write(lateMs + 1, behind))).toBe(lateMs);
});

it.each<[string, () => Promise<unknown>]>([
  ["a delete", () => writer.deleteSamples({ selectors: [[]], range: allTime })],
  ["a trim", () => writer.trim(lateMs)],
  ["a cleaning", () => writer.clean()],
  ["the loss of the log", () => server.redis.del(logKey)],
  ["a write after the loss of the log", () => server.redis.del(logKey).then(() => write(lateMs))],
  ["a new connection", () => server.redis.call("CLIENT", "KILL", "TYPE", "normal")],
  ["the start of a process", () => open()],
])("%s invalidates everything", async (_, work) => {
  expect(await firstChangedBy(work)).toBe(startMs);
});

it("a full log starts again, and invalidates everything", async () => {
  await server.redis.zadd(logKey, ...Array.from({ length: 16_384 }, (_, i) => [1, i]).flat());
  expect(await firstChangedBy(() => write(lateMs))).toBe(startMs);
  expect(await server.redis.zcard(logKey)).toBe(1);
});

it("a late write that cannot be logged is not acknowledged", async () => {
  await server.redis.set(logKey, "not a sorted set");
  expect([await write(lateMs), await reader.askChanges()]).toEqual(["retry", undefined]);
});

it("nothing is cached while a process of an earlier release uses the store", async () => {
  const [key] = await server.redis.keys("monitor:written:*");
  const mark = (atMs: number) => server.redis.hset(key!, "old", atMs, "segments:old", atMs);
  const first = await firstChangedBy(async () => {
    await mark(Date.now());
    expect(await reader.askChanges()).toBeUndefined();
    await mark(Date.now() - hourMs);
  });
  expect(first).toBe(startMs);
});

it("a process that stops setting marks invalidates everything once", async () => {
  const [key] = await server.redis.keys("monitor:written:*");
  const mark = (atMs: number) => server.redis.hset(key!, "dead", atMs, "segments:changes:dead", `${atMs} 1`);
  await mark(Date.now());
  expect(await firstChangedBy(() => mark(Date.now() - 30_000))).toBe(startMs);
  expect(await firstChangedBy(() => write(lateMs))).toBe(lateMs);
});
