import type { MonClient, ReportInput } from "@mon/client";
import { pino } from "pino";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Agent } from "../src/agent.ts";
import { Collection } from "../src/collection.ts";

const startMs = Date.parse("2026-01-01T00:00:00Z");
const intervalMs = 2_000;

beforeEach(() => {
  vi.useFakeTimers({ now: startMs });
});

afterEach(() => {
  vi.useRealTimers();
});

/** Starts an agent and records the times of its reports. */
function running() {
  const reported: number[] = [];
  const client = {
    on() {},
    start() {},
    announceStop: async () => {},
    stop: async () => {},
    register: async () => ({}),
    ledger: {},
    report: ({ timestampMs }: ReportInput) => void reported.push(timestampMs as number),
  } as unknown as MonClient;
  const load = { name: "load", collect: () => [{ name: "system_cpu_load_average_1m", value: 1 }] } as const;
  const collection = new Collection([load], { onFailed() {}, onRecovered() {} });
  const agent = new Agent({
    client,
    collection,
    log: pino({ level: "silent" }),
    hostId: "web-1",
    version: "1.0.0",
    brokers: [],
    durability: "stored",
  });
  const stop = new AbortController();
  return { reported, stop, done: agent.run(intervalMs, stop.signal) };
}

test.each([
  ["set back by nine minutes", -540_000],
  ["set back by 30 days", -30 * 86_400_000],
  ["set ahead by 30 days", 30 * 86_400_000],
])("reports go on at their interval when the clock is %s, and have its time", async (_, offsetMs) => {
  const { reported, stop, done } = running();
  await vi.advanceTimersByTimeAsync(5_000);
  const before = reported.length;
  vi.setSystemTime(startMs + 5_000 + offsetMs);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(reported.slice(before)).toEqual(
    [6_500, 8_500, 10_500, 12_500, 14_500].map((ms) => startMs + ms + offsetMs),
  );
  stop.abort();
  await done;
});
