import type { CleanResult } from "@mon/redis-store/internal";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Cleaning } from "../src/cleaning.ts";

const intervalMs = 600_000;
const result: CleanResult = {
  keys: 9,
  keysTotal: 10,
  keysRemoved: 1,
  expiriesSet: 2,
  blocksRemoved: 3,
  seriesRemoved: 4,
  hostsRemoved: 5,
  hostsFound: 6,
};

beforeEach(() => {
  vi.useFakeTimers({ now: 1_000 });
});
afterEach(() => {
  vi.useRealTimers();
});

function cleaningOf(clean: (signal: AbortSignal) => Promise<CleanResult>, isMine = () => true) {
  const lines: string[] = [];
  const log = (_facts: object, message: string): void => void lines.push(message);
  const cleaning = new Cleaning({
    store: () => ({ clean: ({ signal } = {}) => clean(signal!), health: async () => [] }),
    intervalMs,
    isMine,
    now: Date.now,
    logger: { info: log, warn: log } as never,
  });
  cleaning.start();
  return { cleaning, lines };
}

test("a store is cleaned every interval by the broker whose turn it is, and what that did is counted", async () => {
  let isMine = false;
  const { cleaning, lines } = cleaningOf(
    async () => result,
    () => isMine,
  );
  await vi.advanceTimersByTimeAsync(intervalMs);
  expect(cleaning.counters.runs).toBe(0);
  isMine = true;
  await vi.advanceTimersByTimeAsync(2 * intervalMs);
  expect(cleaning.counters).toMatchObject({ runs: 2, keysRemoved: 2, hostsFound: 12, endedAtMs: 1_801_000 });
  expect(lines).toEqual(["cleaned the store", "cleaned the store"]);
  await cleaning.stop();
  await vi.advanceTimersByTimeAsync(intervalMs);
  expect(cleaning.counters.runs).toBe(2);
});

test("one that fails is counted and said, and the next is tried; one under way ends with the broker", async () => {
  let fails = true;
  const { cleaning, lines } = cleaningOf(async (signal) => {
    if (fails) throw new Error("away");
    return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
  });
  await vi.advanceTimersByTimeAsync(intervalMs);
  expect([cleaning.counters.failures, lines]).toEqual([1, ["could not clean the store"]]);
  fails = false;
  await vi.advanceTimersByTimeAsync(intervalMs);
  await cleaning.stop();
  expect([cleaning.counters.failures, lines.length]).toEqual([1, 1]);
});

test("another interval counts from when it is set", async () => {
  const { cleaning } = cleaningOf(async () => result);
  cleaning.setInterval(60_000);
  await vi.advanceTimersByTimeAsync(intervalMs);
  expect(cleaning.counters.runs).toBe(10);
  await cleaning.stop();
});
