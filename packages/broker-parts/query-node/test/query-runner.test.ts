import { once } from "node:events";
import { areLongQueriesPaused, nextQueryTurn } from "@mon/base/node";
import { ConcurrencyLimiter } from "@mon/rpc";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { dispatcherOf } from "../src/queries/evaluate-task.ts";
import { QueryMeter } from "../src/queries/query-meter.ts";
import { QueryRunner } from "../src/queries/query-runner.ts";

const MiB = 2 ** 20;

function setUp() {
  const limiter = new ConcurrencyLimiter(1, "queries");
  const limits = { samplesMax: 1e6, memoryBytesMax: 100 * MiB };
  const draining = new AbortController();
  const runner = new QueryRunner({ limiter, draining: draining.signal, limits });
  const begin = (isRule = false) => runner.begin({ api: "test", text: "", timeoutMs: 60_000, isRule });
  return { limiter, runner, begin, draining };
}

describe("when all slots are taken", () => {
  it("a short query runs anyway, and leaves the queue", async () => {
    const { limiter, begin } = setUp();
    limiter.enter();
    for (let i = 0; i < 10; i++) {
      using query = begin();
      expect(await query.run(async () => i)).toBe(i);
    }
    expect([limiter.inside, limiter.waiting]).toEqual([1, 0]);
  });

  it("a short query does not wait for the trials of queries that were long before", async () => {
    const { limiter, runner, begin } = setUp();
    limiter.enter();
    vi.spyOn(dispatcherOf(runner), "wasLong").mockImplementation((text) => text === "long");
    const held = Promise.withResolvers<void>();
    const burst = Array.from({ length: 20 }, async () => {
      using query = runner.begin({ api: "test", text: "long", timeoutMs: 60_000 });
      await query.run(() => held.promise);
    });
    using short = begin();
    expect(await short.run(async () => "done")).toBe("done");
    held.resolve();
    await Promise.all(burst);
  });

  it("a long query is stopped, and repeated when it has a slot", async () => {
    const { limiter, begin } = setUp();
    const leave = limiter.enter();
    const stopped = Promise.withResolvers<void>();
    const query = begin();
    let attempts = 0;
    const running = query.run(async ({ signal }) => {
      attempts++;
      for (let i = 0; i < 100; i++) {
        await nextQueryTurn(signal);
        if (signal.aborted) stopped.resolve();
        signal.throwIfAborted();
      }
    });
    await stopped.promise;
    await nextQueryTurn();
    expect([query.state, attempts]).toEqual(["waiting", 1]);
    leave();
    await running;
    expect([attempts, limiter.inside]).toEqual([2, 1]);
    query[Symbol.dispose]();
    expect(limiter.inside).toBe(0);
  });
});

it("says that a query timed out while it was waiting for a slot", async () => {
  const { limiter, runner } = setUp();
  limiter.enter();
  using query = runner.begin({ api: "test", text: "", timeoutMs: 1, runsOnce: true });
  await expect(query.run(async () => {})).rejects.toThrow("timed out while waiting for other queries");
});

it("distinguishes a broker that stops from a caller that has gone", async () => {
  const { runner, begin, draining } = setUp();
  const caller = new AbortController();
  using abandoned = runner.begin({ api: "test", text: "", timeoutMs: 60_000, signal: caller.signal });
  await expect(abandoned.run(async () => caller.abort())).rejects.toThrow("cancelled");
  using stopped = begin();
  await expect(stopped.run(async () => draining.abort())).rejects.toThrow("this broker is stopping");
  expect([abandoned.isAbandoned, stopped.isAbandoned]).toEqual([true, false]);
});

it("takes the slot from a client that stops reading, but not from a slow one", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { limiter, begin } = setUp();
  const query = begin();
  await query.run(async () => {});
  for (let part = 0; part < 10; part++) {
    query.noteSending();
    vi.advanceTimersByTime(20_000);
  }
  expect(limiter.inside).toBe(1);
  vi.advanceTimersByTime(20_000);
  expect([limiter.inside, query.signal.aborted]).toEqual([0, true]);
});

describe("the memory of queries", () => {
  it("is limited for each query, by what it holds at once", () => {
    const meter = setUp().begin().newMeter();
    for (let i = 0; i < 100; i++) {
      meter.hold(70 * MiB);
      meter.release(70 * MiB);
    }
    expect(meter.peakBytes).toBe(70 * MiB);
    expect(() => meter.hold(76 * MiB)).toThrow("needs more than 75 MiB");
  });

  it("is limited in total, except for small queries and rules", () => {
    const { runner, begin } = setUp();
    for (const bytes of [60 * MiB, 40 * MiB]) begin().newMeter().hold(bytes);
    expect(() =>
      begin()
        .newMeter()
        .hold(10 * MiB),
    ).toThrow("running queries hold all of query.memoryBytesMax");
    begin().newMeter().hold(MiB);
    begin(true)
      .newMeter()
      .hold(10 * MiB);
    expect(runner.heldBytes).toBe(111 * MiB);
    for (const query of runner.running) query[Symbol.dispose]();
    expect(runner.heldBytes).toBe(0);
  });
});

it("serves the reads of other brokers while queries hold all the memory, but not beyond the share of one query", () => {
  const { runner } = setUp();
  for (let i = 0; i < 2; i++) runner.openAccount("client").hold(50 * MiB);
  expect(() => runner.openAccount("client").hold(10 * MiB)).toThrow("running queries hold all of");
  using read = runner.openAccount("broker");
  read.hold(10 * MiB);
  expect(() => read.hold(70 * MiB)).toThrow("three quarters of query.memoryBytesMax");
});

it("lets only small queries run while the memory is nearly full", () => {
  let heapUse = 0.91;
  const state = { total: new Int32Array(new SharedArrayBuffer(4)), bytesMax: 100 * MiB, isRule: true };
  const meter = new QueryMeter(state, () => heapUse);
  meter.hold(3 * MiB);
  expect(() => meter.hold(2 * MiB)).toThrow("memory is nearly full");
  heapUse = 0.8;
  meter.hold(2 * MiB);
  expect(meter.peakBytes).toBe(5 * MiB);
});

it("refuses memory to queries and to reads for other brokers before the process would be full", async () => {
  const runner = new QueryRunner({
    limiter: new ConcurrencyLimiter(4, "queries"),
    draining: new AbortController().signal,
    limits: { samplesMax: 1e6 },
    heapUse: (furtherBytes = 0) => (furtherBytes > 10 * MiB ? 0.92 : 0.5),
  });
  using query = runner.begin({ api: "test", text: "", timeoutMs: 60_000 });
  using read = runner.openAccount("broker");
  for (const account of [query.newMeter(), read]) {
    account.hold(8 * MiB);
    expect(() => account.hold(20 * MiB)).toThrow("memory is nearly full");
  }
});

it("ends running queries when the heap is nearly full, and rules only when that has not helped", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let heapUse = 0.8;
  const runner = new QueryRunner({
    limiter: new ConcurrencyLimiter(4, "queries"),
    draining: new AbortController().signal,
    limits: { samplesMax: 1e6 },
    heapUse: () => heapUse,
  });
  const errors: string[] = [];
  for (const api of ["query", "rule"]) {
    runner
      .begin({ api, text: "", timeoutMs: 60_000, isRule: api === "rule" })
      .run(({ signal }) => once(signal, "abort"))
      .catch((error) => errors.push(`${api} ${error.status} ${error.message.split(":")[0]}`));
  }
  const endedAt = async (use: number) => {
    heapUse = use;
    await vi.advanceTimersByTimeAsync(100);
    return errors.splice(0);
  };
  expect(await endedAt(0.89)).toEqual([]);
  expect(await endedAt(0.91)).toEqual(["query 503 the broker's memory is nearly full"]);
  expect(await endedAt(0.93)).toEqual(["rule 503 the broker's memory is nearly full"]);
  expect(vi.getTimerCount()).toBe(0);
});

it("measures the heap once for all queries, and spares one that has just begun", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const heapUse = vi.fn(() => 0.5);
  const runner = new QueryRunner({
    limiter: new ConcurrencyLimiter(4, "queries"),
    draining: new AbortController().signal,
    limits: { samplesMax: 1e6 },
    heapUse,
  });
  const begin = () => {
    const query = runner.begin({ api: "query", text: "", timeoutMs: 60_000, needsNoSlot: true });
    query.run(({ signal }) => once(signal, "abort")).catch(() => {});
    return query.signal;
  };
  const early = Array.from({ length: 50 }, begin);
  await vi.advanceTimersByTimeAsync(119);
  expect(heapUse).toHaveBeenCalledTimes(5);

  heapUse.mockReturnValue(0.91);
  const late = begin();
  await vi.advanceTimersByTimeAsync(2);
  expect([early.every(({ aborted }) => aborted), late.aborted]).toEqual([true, false]);
  await vi.advanceTimersByTimeAsync(20);
  expect(late.aborted).toBe(true);
});

it("pauses long queries while the heap may be full of their garbage, and ends them if no room is made", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let heapUse = 0;
  const runner = new QueryRunner({
    limiter: new ConcurrencyLimiter(4, "queries"),
    draining: new AbortController().signal,
    limits: { samplesMax: 1e6 },
    heapUse: () => heapUse,
  });
  const query = runner.begin({ api: "query", text: "", timeoutMs: 60_000 });
  const running = query.run(({ signal }) => once(signal, "abort")).catch((error: Error) => error.message);
  const stateAfter = async (use: number, ms: number): Promise<string> => {
    heapUse = use;
    await vi.advanceTimersByTimeAsync(ms);
    return `${query.signal.aborted ? "ended" : "alive"}, ${areLongQueriesPaused() ? "paused" : "unpaused"}`;
  };
  expect(await stateAfter(0.84, 100)).toBe("alive, unpaused");
  expect(await stateAfter(0.86, 100)).toBe("alive, paused");
  expect(await stateAfter(0.82, 9_000)).toBe("alive, paused");
  expect(await stateAfter(0.79, 100)).toBe("alive, unpaused");
  expect(await stateAfter(0.86, 9_000)).toBe("alive, paused");
  expect(await stateAfter(0.82, 2_000)).toBe("ended, unpaused");
  expect(await running).toContain("memory is nearly full");
});
