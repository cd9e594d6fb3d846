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
  expect(await firstChangedBy(() => write(lateMs + 1))).toSatisfy(
    (ms: number) => ms >= lateMs && ms <= lateMs + 1,
  );
  const earlyMs = lateMs + 9 * hourMs;
  expect(await firstChangedBy(() => write(earlyMs), earlyMs - hourMs)).toBe(earlyMs);
});

it("a write of columns invalidates the time of its last row too", async () => {
  const firstMs = blockStart("h", lateMs);
  const lastMs = firstMs + hourMs - 1;
  const rows = [firstMs, lastMs].map((atMs) => fragmentFromSamples("h", atMs, [{ name: "a", value: 1 }]));
  expect(await firstChangedBy(() => writer.write([columnFragmentOf(rows)]), lastMs)).toBe(lastMs);
});

it.each<[string, () => Promise<unknown>]>([
  ["a delete", () => writer.deleteSamples({ selectors: [[]], range: allTime })],
  ["a trim", () => writer.trim(lateMs)],
])("%s invalidates everything", async (_, work) => {
  expect(await firstChangedBy(work)).toBe(startMs);
});
