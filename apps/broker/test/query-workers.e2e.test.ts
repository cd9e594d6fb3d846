import { readdir, truncate } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text as textOf } from "node:stream/consumers";
import type { Worker } from "node:worker_threads";
import { LevelStore } from "@mon/level-store";
import { StoreSource } from "@mon/query";
import {
  dispatcherOf,
  evaluateRule,
  evaluateTask,
  openSeries,
  QueryRunner,
  type StoredSeries,
} from "@mon/query-node";
import { ConcurrencyLimiter } from "@mon/rpc";
import { fragmentFromSamples, Kind, MemoryStore, StoreError } from "@mon/store";
import type { CompleteStore } from "@mon/store/internal";
import fc from "fast-check";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { histogramOf, partSamples } from "../../../tools/harness/histograms.ts";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { startQueryWorker } from "../src/query-workers.ts";

const t0 = 1_767_225_600_000;
const minute = 60_000;
const range = { startMs: t0, endMs: t0 + 180 * minute, stepMs: minute };
/** It runs for hours, in little memory. */
const endless = "max_over_time(quantile_over_time(0.5, m[3h:100ms])[3h:100ms])";
const started: Worker[] = [];

/** @param isForced - runs even short queries in a worker */
function createRunner(workersMax: number, isForced = false) {
  const limits = { samplesMax: 1e12, memoryBytesMax: 64 * 2 ** 20 };
  const clock = new VirtualClock();
  const failures: Error[] = [];
  const runner = new QueryRunner({
    limiter: new ConcurrencyLimiter(8, "queries"),
    draining: new AbortController().signal,
    limits,
    workers: {
      startWorker: (role) => started[started.push(startQueryWorker(role)) - 1]!,
      sizeMax: () => workersMax,
      clock,
      onFailure: (error) => failures.push(error),
    },
  });
  return {
    runner,
    limits,
    clock,
    failures,
    startWorker: async () => dispatcherOf(runner).pools!.queries.demand(workersMax),
    async ask(stored: StoredSeries, text: string, at: number | typeof range = range, timeoutMs = 60_000) {
      using query = runner.begin({ api: "test", text, timeoutMs });
      const input = { query: text, at, limit: 1e9, lookBackMs: undefined, cachedSteps: 0, cacheBytesMax: 0 };
      const task = { name: "json", input } as const;
      const thread = isForced ? dispatcherOf(runner).pools!.queries.pick() : undefined;
      const { body, missing, value } = await query.run((attempt) =>
        thread === undefined
          ? evaluateTask(runner, attempt, task, stored)
          : thread.run(task, stored, { ...attempt, meter: query.newMeter(), samplesMax: 1e12 }),
      );
      const { result } = JSON.parse(await textOf(Readable.from(body!)));
      const notes = [...value.warnings, ...value.infos].sort();
      return {
        result,
        missing,
        ...(notes.length > 0 && { notes }),
        isInWorker: query.isInWorker || thread !== undefined,
      };
    },
  };
}

async function openStore() {
  const directory = await TempDirectory.create();
  const store = new LevelStore({
    directory: directory.path,
    now: () => t0,
    options: { generationBytes: 2_048 },
  });
  await store.open();
  onTestFinished(async () => {
    await store.close();
    await directory[Symbol.asyncDispose]();
  });
  return { store, segments: join(directory.path, "segments") };
}

/** Opens the series of a store, and counts the snapshots that are not released. */
async function seriesOf(store: CompleteStore) {
  const stored = await openSeries(new StoreSource(store));
  const { promise: pinned, resolve } = Promise.withResolvers<void>();
  const snapshot: StoredSeries["snapshot"] = async (request) => {
    const taken = await stored.snapshot!(request);
    if (taken === undefined) return undefined;
    pins++;
    resolve();
    return {
      ...taken,
      release(damage) {
        pins--;
        taken.release(damage);
      },
    };
  };
  return { ...stored, snapshot, pinned };
}

async function filledStore() {
  const opened = await openStore();
  const sample = { name: "m", labels: [], kind: Kind.gauge, flags: 0 };
  await opened.store.write(
    Array.from({ length: 180 }, (_, i) =>
      fragmentFromSamples("a", t0 + i * minute, [{ ...sample, value: i }]),
    ),
  );
  await opened.store.pack(t0 + 10_000 * minute);
  return opened;
}

let pins = 0;
const inWorker = createRunner(1, true);
const onMain = createRunner(0);
beforeAll(inWorker.startWorker, 60_000);
afterAll(() => Promise.all(started.map((worker) => worker.terminate())));
afterEach(() => expect([pins, inWorker.runner.heldBytes, onMain.runner.heldBytes]).toEqual([0, 0, 0]));

it("gives equal results with and without workers while flushes, merges and deletes run (P5)", async () => {
  const report = fc.record({
    hostId: fc.constantFrom("a", "b", "c"),
    atMinutes: fc.nat(180),
    name: fc.constantFrom("m", "n", "doomed"),
    instance: fc.constantFrom("", "a", "shared:9100"),
    x: fc.constantFrom("1", "2"),
    value: fc.oneof({ arbitrary: fc.nat(100), weight: 9 }, fc.constant(Number.NaN)),
  });
  const round = fc.record({
    reports: fc.array(report, { minLength: 5, maxLength: 60, size: "max" }),
    deletedFrom: fc.option(fc.nat(180), { freq: 2 }),
    background: fc.constantFrom("none", "pack", "delete"),
    at: fc.constantFrom<number | typeof range>(range, range, t0 + 90 * minute),
  });
  const queries = [
    "m",
    'n{instance="a"}',
    'rate(m{instance=~"shared.*|b"}[30m])',
    'sum by (x) ({__name__=~"m|n"})',
    "count_over_time(m[3h]) + count_over_time(n[3h])",
  ];
  const deletion = (name: string, from: number) => ({
    selectors: [[{ label: "__name__", type: "=", value: name } as const]],
    range: { startMs: t0 + from * minute, endMs: t0 + (from + 40) * minute },
  });
  const property = fc.asyncProperty(fc.array(round, { minLength: 8, maxLength: 12 }), async (rounds) => {
    const { store } = await openStore();
    const model = new MemoryStore();
    await model.open();
    for (const { reports, deletedFrom, background, at } of rounds) {
      const fragments = reports.map(({ hostId, atMinutes, name, instance, x, value }) => {
        const labels = [
          ...(instance ? [{ name: "instance", value: instance }] : []),
          { name: "x", value: x },
        ];
        const stale = Number.isNaN(value) && { nan: { high: 0x7ff0_0000, low: 2 } };
        return fragmentFromSamples(hostId, t0 + atMinutes * minute, [
          { name, labels, value, kind: Kind.gauge, flags: 0, ...stale },
        ]);
      });
      for (const each of [model, store]) {
        if (deletedFrom !== null) await each.deleteSamples(deletion("m", deletedFrom));
        await each.write(fragments);
      }
      let isDone = false;
      const running = (async () => {
        if (background === "delete") await store.deleteSamples(deletion("doomed", 60));
        if (background !== "none") await store.pack(t0 + 10_000 * minute);
      })().finally(() => {
        isDone = true;
      });
      do {
        for (const query of queries) {
          const expected = await onMain.ask(await seriesOf(model), query, at);
          const { source, missing } = await seriesOf(store);
          const results = await Promise.all([
            onMain.ask(await seriesOf(store), query, at),
            inWorker.ask(await seriesOf(store), query, at),
            // Without snapshots, the main thread sends batches, as it does for a plain Redis and in a cluster.
            inWorker.ask({ source, missing }, query, at),
          ]);
          expect(results).toEqual([false, true, true].map((isInWorker) => ({ ...expected, isInWorker })));
        }
      } while (!isDone);
      await running;
    }
    await store.close();
  });
  await fc.assert(property, { numRuns: seededCount(2, 10), endOnFailure: true });
});

describe("a query in a worker", { timeout: 60_000 }, () => {
  it("streams a large response", async () => {
    const stored = await seriesOf((await filledStore()).store);
    const fine = { ...range, stepMs: 200 };
    expect((await inWorker.ask(stored, "m", fine)).result).toEqual(
      (await onMain.ask(stored, "m", fine)).result,
    );
  });

  it("does not delay a short one, and releases its segments when it is cancelled", async () => {
    const stored = await seriesOf((await filledStore()).store);
    const long = inWorker.ask(stored, endless);
    await stored.pinned;
    expect((await inWorker.ask(stored, "m")).result).toHaveLength(1);
    expect(pins).toBe(1);
    for (const query of inWorker.runner.running) query.cancel("cancelled by an admin");
    await expect(long).rejects.toMatchObject({ type: "canceled", message: "cancelled by an admin" });
  });

  it("fails alone when it times out or exceeds its memory", async () => {
    const stored = await seriesOf((await filledStore()).store);
    const results = await Promise.allSettled([
      inWorker.ask(stored, endless, range, 100),
      inWorker.ask(stored, "max_over_time(m[100d:1ms])"),
      inWorker.ask(stored, "m"),
    ]);
    expect(results).toMatchObject([
      { reason: { type: "timeout" } },
      { reason: { code: "QUERY_TOO_LARGE", message: expect.stringContaining("more than 48 MiB") } },
      { value: { isInWorker: true } },
    ]);
  });

  it("names a damaged segment, and reports it to the store (P5)", async () => {
    const { store, segments } = await filledStore();
    for (const name of await readdir(segments)) await truncate(join(segments, name), 10);
    const { missing } = await inWorker.ask(await seriesOf(store), "m");
    expect(missing[0]).toContain("may be missing");
    expect((await store.stats()).damage).toContain(missing[0]);
    expect(store.damagedParts()).toHaveLength(missing.length);
  });

  it("fails with the error of the store", async () => {
    const error = new StoreError("STORE_UNAVAILABLE", "Redis does not respond");
    const source = {
      select: () => ({ [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(error) }) }),
    };
    await expect(inWorker.ask({ source, missing: () => [] }, "m")).rejects.toBe(error);
  });
});

describe("a long query with three idle workers", { timeout: 120_000 }, () => {
  const day = { startMs: t0, endMs: t0 + 1_440 * minute, stepMs: 7 * minute };
  const split = createRunner(3);
  const dispatcher = dispatcherOf(split.runner);
  beforeAll(split.startWorker, 120_000);
  afterEach(() => expect(split.runner.heldBytes).toBe(0));

  /** The hosts `a` and `b` have pieces of the same series, and `c` ends early. */
  async function fleet() {
    const opened = await openStore();
    const reports = Array.from({ length: 720 }, (_, i) => {
      const hostId = "abc"[i % (i < 300 ? 3 : 2)]!;
      const samples = Array.from({ length: 12 }, (_, x) => ({
        name: x < 6 ? "m" : "n",
        labels: { x: `${x % 6}`, ...(hostId !== "c" && { instance: `shared:${x % 6}` }) },
        value: (i * (x + 1)) % 997,
      }));
      return fragmentFromSamples(hostId, t0 + 2 * i * minute, samples);
    });
    await opened.store.write(reports.slice(0, -1));
    await opened.store.pack(t0 + 10_000 * minute);
    await opened.store.write(reports.slice(-1));
    vi.spyOn(dispatcher, "wasLong").mockReturnValue(true);
    const runs = dispatcher.pools!.queries.idle().map((thread) => vi.spyOn(thread, "runPacked").mockClear());
    /** Returns how many workers have run a task since the last call. */
    const countUsed = (): number => runs.filter(({ mock }) => mock.calls.splice(0).length > 0).length;
    return { ...opened, stored: await seriesOf(opened.store), countUsed };
  }

  it("is split by time or by series, with the same result", async () => {
    const { stored, countUsed } = await fleet();
    for (const [query, at, workers] of [
      ["m", day, 3],
      ["sum by (x) (rate(m[30m] offset 1h)) / on (x) max by (x) (n)", day, 3],
      ["max_over_time(sum(m)[1h:5m]) + time()", day, 3],
      ["sum(sum_over_time(m[1d])) / sum(count_over_time(n[1d] @ end()))", day, 3],
      ["sort(quantile_over_time(0.9, m[1d]) + increase(n[1d]))", day.endMs, 3],
      ['last_over_time({x="1"}[1d])', day.endMs, 3],
      ["m @ end()", day, 1],
      ["absent_over_time(m[1d])", day.endMs, 1],
      ["quantile_over_time(scalar(count(m)) / 100, m[1d])", day.endMs, 1],
      ["m", range, 1],
    ] as const) {
      const expected = await onMain.ask(stored, query, at);
      expect(await split.ask(stored, query, at), query).toEqual({ ...expected, isInWorker: true });
      expect(countUsed(), query).toBe(workers);
    }
  });

  it("returns the same native histograms and annotations, whichever thread reads them", async () => {
    const { store, stored, countUsed } = await fleet();
    const report = (i: number, histogram = histogramOf({ 1: i, [2 + (i >> 7)]: 2 * i })) =>
      fragmentFromSamples("abc"[i % 3]!, t0 + 2 * i * minute, partSamples("h", {}, histogram));
    // The last report conflicts with an earlier one, so the source warns.
    await store.write([
      ...Array.from({ length: 720 }, (_, i) => report(i)),
      report(9, histogramOf({ 7: 1 })),
    ]);
    for (const [query, at, notes] of [
      ["sum(h)", day, 1],
      ["2 *\n delta(h[1d])", day.endMs, 2],
    ] as const) {
      const expected = { ...(await onMain.ask(stored, query, at)), isInWorker: true };
      expect(JSON.stringify(expected.result)).toContain('"buckets"');
      expect(expected.notes).toHaveLength(notes);
      expect(await split.ask(stored, query, at), query).toEqual(expected);
      expect(countUsed(), query).toBe(3);
      expect(await inWorker.ask({ source: stored.source, missing: stored.missing }, query, at)).toEqual(
        expected,
      );
    }
  });

  it("is not split if the main thread reads for it", async () => {
    const { stored, countUsed } = await fleet();
    await split.ask({ source: stored.source, missing: stored.missing }, "m", day);
    expect(countUsed()).toBe(1);
  });

  it("has the limits and errors of a query that is not split", async () => {
    const { stored } = await fleet();
    await expect(split.ask(stored, 'rate({x="1"}[1d])', day.endMs)).rejects.toThrow(/same labelset/);
    onTestFinished(() => void Object.assign(split.limits, { samplesMax: 1e12 }));
    // The first part has nearly all samples, and so exceeds its third of the limit.
    split.limits.samplesMax = 2_000;
    expect((await split.ask(stored, 'm{instance="c"}', day)).result).toHaveLength(6);
    await expect(split.ask(stored, "m", day)).rejects.toThrow(/more than 2000 samples/);
  });

  it("names the damage that its parts find (P5)", async () => {
    const { stored, segments } = await fleet();
    for (const name of await readdir(segments)) await truncate(join(segments, name), 10);
    expect((await split.ask(stored, "m", day)).missing[0]).toContain("may be missing");
  });

  it("stops on all workers when it is cancelled", async () => {
    const { stored } = await fleet();
    const long = split.ask(stored, "max_over_time(quantile_over_time(0.5, m[1h:1s])[1h:1s])", day);
    await expect.poll(() => pins, { timeout: 60_000 }).toBe(3);
    for (const query of split.runner.running) query.cancel("cancelled by an admin");
    await expect(long).rejects.toMatchObject({ type: "canceled" });
    expect(dispatcher.pools!.queries.idle()).toHaveLength(3);
  });
});

describe("workers", { timeout: 60_000 }, () => {
  it("start for a long query, take the next one, and release its segments if they die", async () => {
    const { runner, ask, failures } = createRunner(1);
    const stored = await seriesOf((await filledStore()).store);
    await ask(stored, "m");
    expect(runner.workerCount).toBe(0);
    const first = expect(ask(stored, endless)).rejects.toMatchObject({ type: "canceled" });
    await expect.poll(() => dispatcherOf(runner).pools!.queries.idle(), { timeout: 50_000 }).toHaveLength(1);
    const [running] = runner.running;
    expect(running!.isInWorker).toBe(false);
    running!.cancel("cancelled by an admin");
    await first;
    const long = expect(ask(stored, endless)).rejects.toMatchObject({ type: "unavailable" });
    await stored.pinned;
    await started.at(-1)!.terminate();
    await long;
    expect([failures.length, runner.heldBytes]).toEqual([1, 0]);
    expect(await ask(stored, "m")).toMatchObject({ result: [{}], isInWorker: false });
  });

  it("do not get an instant query without a range, even if the main thread is busy", async () => {
    const { ask, startWorker } = createRunner(1);
    await startWorker();
    const stored = await seriesOf((await filledStore()).store);
    const results = await Promise.all(
      ["m", "sum(m)", "rate(m[5m])"].map((query) => ask(stored, query, range.endMs)),
    );
    expect(results.map(({ isInWorker }) => isInWorker)).toEqual([false, false, true]);
  });

  it("evaluate long rules in a thread of their own, which ends when it is idle", async () => {
    const { runner, clock } = createRunner(1);
    const stored = await seriesOf((await filledStore()).store);
    const evaluate = () =>
      evaluateRule(
        { runner, timeoutMs: 60_000 },
        stored,
        "max_over_time(max_over_time(m[1h:1s])[2h:1s])",
        range.endMs,
      );
    const first = await evaluate();
    const { pools } = dispatcherOf(runner);
    expect([pools!.queries.size, pools!.rules.size]).toEqual([0, 1]);
    await pools!.rules.demand(1);
    expect(await evaluate()).toEqual({ ...first, cost: { ...first.cost, cpuMs: expect.any(Number) } });
    expect(first).toMatchObject({ samples: [{ value: 179 }], hasData: true });
    await stored.pinned;
    await clock.advance(10 * minute);
    expect(runner.workerCount).toBe(0);
  });
});
