import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { queryInstant } from "@mon/promql";
import { ChangeKind, FindChangesRequestSchema, FindChangesResponseSchema } from "@mon/proto";
import { type QueryView, StoreSource } from "@mon/query";
import { openSeries } from "@mon/query-node";
import { ConcurrencyLimiter } from "@mon/rpc";
import { fragmentFromSamples, Kind, MemoryStore, type Sample } from "@mon/store";
import { assert, beforeAll, describe, expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { type ChangeDeps, findChanges } from "../src/changes/change-call.ts";
import { isCounter } from "../src/metric-metadata/kinds.ts";

const minuteMs = 60_000;
const startMs = Date.UTC(2026, 0, 6, 3);
const nowMs = startMs + 60 * minuteMs;
const store = new MemoryStore();
const source = new StoreSource(store);
const seriesCount = 20 * 10 + 300 + 3;

function sample(
  name: string,
  value: number,
  labels: Record<string, string> = {},
  kind: Kind = Kind.unspecified,
): Sample {
  return {
    name,
    value,
    kind,
    flags: 0,
    labels: Object.entries(labels).map(([label, text]) => ({ name: label, value: text })),
  };
}

beforeAll(async () => {
  await store.open();
  for (let minute = -60; minute < 60; minute += 2) {
    const write = (hostId: string, samples: Sample[]) =>
      store.write([fragmentFromSamples(hostId, startMs + minute * minuteMs, samples)]);
    const many = (count: number, name: string, value: number) =>
      Array.from({ length: count }, (_, id) => sample(name, value, { id: `${id}` }));
    const level = minute < 0 ? 1 : 5;
    for (let host = 0; host < 20; host++)
      await write(`web-${host}`, many(10, "queue", host === 19 ? level : 1));
    await write("large", many(300, "sessions", 1));
    await write("db", [
      sample("reads", 600 * (minute + 60) + 5_400 * Math.max(0, minute), { note: 'a "b"\n' }, Kind.counter),
      sample("odd.name", level),
    ]);
    // A pod that moves to another node is one series.
    await write(minute < 20 ? "node-1" : "node-2", [sample("threads", 4, { instance: "pod" })]);
  }
});

async function ask(
  request: MessageInitShape<typeof FindChangesRequestSchema> = {},
  deps: Partial<ChangeDeps> = {},
) {
  const all: ChangeDeps = {
    source,
    limiter: new ConcurrencyLimiter(1, "queries"),
    samplesMax: 50_000_000,
    timeoutMs: 60_000,
    clock: new VirtualClock(nowMs),
    clockProblem: () => undefined,
    draining: new AbortController().signal,
    descriptions: { read: async () => new Map() },
    ...deps,
  };
  const asked = create(FindChangesRequestSchema, Object.assign({ startMs: BigInt(startMs) }, request));
  return create(FindChangesResponseSchema, await findChanges(all, asked, new AbortController().signal));
}

describe("FindChanges", { timeout: 60_000 }, () => {
  it("groups the changes by host and by metric", async () => {
    const response = await ask();
    expect(response).toMatchObject({
      hosts: [
        { name: "db", changed: 2, examined: 2 },
        { name: "web-19", changed: 10, examined: 10 },
      ],
      metrics: [{ name: "reads" }, { name: "odd.name" }, { name: "queue", changed: 10, examined: 200 }],
      baselineStartMs: BigInt(startMs - 60 * minuteMs),
      endMs: BigInt(nowMs),
      seriesTotal: seriesCount,
      seriesExamined: seriesCount,
      seriesChanged: 12,
      sampled: false,
      missing: [],
    });
    expect(response.hosts.map(({ series }) => series.length)).toEqual([2, 5]);
    expect(response.series[response.hosts[0]!.series[0]!]).toMatchObject({
      host: "db",
      metric: "reads",
      labels: [{ name: "note" }],
      isRate: true,
      kind: ChangeKind.ROSE,
      before: 10,
      during: 100,
    });
  });

  it("gives expressions that select each series and have its value", async () => {
    for (const { expression, during } of (await ask()).series) {
      const result = await queryInstant(
        (await openSeries(source)).source,
        expression,
        nowMs - 10.5 * minuteMs,
      );
      assert(result.type === "vector");
      expect(
        result.samples.map(({ value }) => value),
        expression,
      ).toEqual([expect.closeTo(during!)]);
    }
  });

  it("examines only the series of a selector", async () => {
    const response = await ask({ selector: '{instance=~"web-1.|pod"}', seriesLimit: 1 });
    expect(response).toMatchObject({ seriesExamined: 101, hosts: [{ name: "web-19", series: [0] }] });
  });

  it("examines the same sample of every host beyond the limit of samples", async () => {
    const response = await ask({}, { samplesMax: 10_000 });
    expect(response).toMatchObject({
      sampled: true,
      missing: [],
      hosts: [{ name: "db" }, { name: "web-19" }],
    });
    expect(response.seriesTotal).toBeGreaterThanOrEqual(seriesCount);
    expect(response.seriesExamined * 60).toBeGreaterThan(6_000);
    expect(response.seriesExamined * 60).toBeLessThanOrEqual(10_000);
    expect(await ask({}, { samplesMax: 10_000 })).toEqual(response);
  });

  it("does not list the series if all of them fit", async () => {
    const view: QueryView = { ...source.view(), series: () => expect.unreachable() };
    expect(await ask({}, { source: { view: () => view } })).toEqual(await ask());
  });

  it("finds the kind of a metric whose series have ended long ago", async () => {
    const view: QueryView = {
      ...source.view(),
      metrics: async (selector) => (await store.metrics(selector)).filter(({ name }) => name !== "reads"),
    };
    expect(await ask({}, { source: { view: () => view } })).toEqual(await ask());
  });

  it("lists all series only once in a survey, and then only those of the hosts that share an instance", async () => {
    const numbers = new Float64Array(1_000_001);
    const series = { name: "filler", labels: [], kind: Kind.gauge };
    const listed: unknown[] = [];
    const view: QueryView = {
      ...source.view(),
      metrics: async () => [{ name: "filler", kind: Kind.gauge, series: 2_000_000, labelNames: [] }],
      series(selector) {
        listed.push(selector.hostIds ?? "all");
        return store.series(selector);
      },
      // The first series makes the selection too large to be merged in memory.
      async *select(selector) {
        yield { hostId: "0", runs: [{ series, timestampsMs: numbers, values: numbers }], missing: [] };
        yield* source.view().select(selector);
      },
    };
    expect((await ask({}, { source: { view: () => view } })).seriesExamined).toBe(seriesCount + 1);
    expect(listed).toEqual(["all", ["node-1", "node-2"]]);
  });

  it.each([
    [24, 72],
    [24, 27],
    [24, 24],
    [168, 27],
  ])("finds 20 minutes in a window of %i hours, with %i hours of data", async (windowHours, dataHours) => {
    await using long = new MemoryStore();
    await long.open();
    for (let ago = 60 * dataHours; ago >= 0; ago -= 4) {
      const samples = [sample("queue", ago > 600 && ago <= 620 ? 50 : 1), sample("steady", 1)];
      await long.write([fragmentFromSamples("db", nowMs - ago * minuteMs, samples)]);
    }
    const request = { startMs: BigInt(nowMs - 60 * windowHours * minuteMs) };
    const { series, missing } = await ask(request, { source: new StoreSource(long) });
    expect(series).toMatchObject([{ metric: "queue", kind: ChangeKind.ROSE, before: 1, during: 50 }]);
    expect(series[0]!.points).toContain(50);
    expect(series[0]!.points.length).toBeLessThanOrEqual(62);
    expect(missing).toHaveLength(dataHours > windowHours ? 0 : 1);
  });

  it("says what is missing", async () => {
    const view = { ...source.view(), missing: new Set(["broker b did not answer"]) };
    const early = { startMs: BigInt(startMs - 60 * minuteMs), selector: "threads" };
    expect((await ask(early, { source: { view: () => view } })).missing).toEqual([
      "broker b did not answer",
      "no series has samples in the period before the window",
    ]);
  });

  it("gives up its place when the time is over", async () => {
    const limiter = new ConcurrencyLimiter(1, "queries");
    const read = (signal: AbortSignal) =>
      new Promise<never>((_, reject) =>
        signal.aborted ? reject(signal.reason) : signal.addEventListener("abort", reject),
      );
    await expect(ask({}, { limiter, timeoutMs: 1, descriptions: { read } })).rejects.toMatchObject({
      code: Code.DeadlineExceeded,
    });
    await ask({ selector: "threads" }, { limiter });
  });

  it.each([
    [{ startMs: 0n }, "start_ms"],
    [{ startMs: BigInt(nowMs + 1) }, "start_ms"],
    [{ endMs: BigInt(startMs) }, "end_ms"],
    [{ baselineMs: -1n }, "baseline_ms"],
    [{ limit: 101 }, "limit"],
    [{ seriesLimit: 21 }, "series_limit"],
    [{ selector: "sum(x)" }, "selector"],
  ])("refuses %o", async (request, field) => {
    await expect(ask(request)).rejects.toMatchObject({
      code: Code.InvalidArgument,
      message: expect.stringContaining(field),
    });
  });
});

it.each([
  ["requests_total", Kind.unspecified, true],
  ["requests_total", Kind.gauge, false],
  ["requests", Kind.counter, true],
  ["requests", Kind.unspecified, false],
  ["described", Kind.unspecified, true],
  ["files_count", Kind.unspecified, false],
  ["latency_sum", Kind.gauge, true],
  ["latency", Kind.unspecified, false],
  ["waiting_bucket", Kind.unspecified, false],
] as const)("%s of kind %i is a counter: %s", (name, kind, expected) => {
  const types = {
    described: "counter",
    files_count: "gauge",
    latency: "summary",
    waiting: "gaugehistogram",
  } as const;
  expect(
    isCounter(name, kind, new Map(Object.entries(types).map(([family, type]) => [family, [{ type }]]))),
  ).toBe(expected);
});
