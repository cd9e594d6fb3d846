import { setImmediate as nextTurn } from "node:timers/promises";
import { Registry } from "prom-client";
import { beforeEach, describe, expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { Canary, type CanaryDeps } from "../src/canary/canary.ts";

const minute = 60_000;
/** The stored values by timestamp. */
const stored = new Map<number, number>();
const healthy: Pick<CanaryDeps, "submit" | "query"> = {
  async submit(reports) {
    for (const { timestampMs, samples } of reports)
      stored.set(Number(timestampMs), Number(samples[0]!.value));
    return { refusals: [], rejections: [] };
  },
  async query(_hostId, _expression, atMs) {
    return { samples: stored.has(atMs) ? [{ value: stored.get(atMs)! }] : [], missing: [] };
  },
};

let broker: typeof healthy;
let generation: number | undefined;
let shards: ReturnType<NonNullable<CanaryDeps["shards"]>>;
let clock: VirtualClock;
let registry: Registry;
let warnings: unknown[];

beforeEach(async () => {
  stored.clear();
  broker = healthy;
  generation = 0;
  shards = [];
  clock = new VirtualClock(Date.UTC(2026, 0));
  registry = new Registry();
  warnings = [];
  const canary = new Canary({
    brokerId: "a",
    submit: (reports) => broker.submit(reports),
    query: (...args) => broker.query(...args),
    shards: () => shards,
    deleteGeneration: () => generation,
    intervalMs: () => minute,
    clock,
    logger: { info: () => {}, warn: (fields: unknown) => void warnings.push(fields) },
  });
  canary.addTo(registry);
  canary.start();
  expect(await failuresAfter(10)).toEqual({});
  return () => canary.stop();
});

/** Runs some checks, and returns the consecutive failures by step. */
async function failuresAfter(checks: number): Promise<Record<string, number>> {
  for (let check = 0; check < checks; check++) {
    clock.jump(minute);
    await nextTurn();
  }
  const { values } = await registry.getSingleMetric("mon_canary_consecutive_failures")!.get();
  return Object.fromEntries(values.flatMap(({ labels, value }) => (value > 0 ? [[labels.step, value]] : [])));
}

it.each<[string, string, Partial<typeof healthy>]>([
  ["write", "disk full", { submit: async () => ({ refusals: [{ message: "disk full" }], rejections: [] }) }],
  ["write", "too old", { submit: async () => ({ refusals: [], rejections: [{ message: "too old" }] }) }],
  ["query", "timed out", { query: () => Promise.reject(new Error("timed out")) }],
  ["query", "b is down", { query: async () => ({ samples: [], missing: ["b is down"] }) }],
  ["verify", "got 7", { query: async () => ({ samples: [{ value: 7 }], missing: [] }) }],
])("the step %s fails with one warning, and recovers: %s", async (step, reason, fault) => {
  broker = { ...healthy, ...fault };
  expect(await failuresAfter(3)).toEqual({ [step]: 3 });
  expect(warnings).toEqual([{ step, reason: expect.stringContaining(reason) }]);
  broker = healthy;
  expect(await failuresAfter(1)).toEqual({});
});

it("a write that hangs fails each further check, which writes nothing", async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  broker = { ...healthy, submit: (reports) => released.then(() => healthy.submit(reports)) };
  expect(await failuresAfter(3)).toEqual({ write: 2 });
  release();
  await nextTurn();
  expect([await failuresAfter(0), stored.size]).toEqual([{}, 11]);
});

it("a lost sample fails the next five checks", async () => {
  stored.delete(clock.now());
  expect(await failuresAfter(5)).toEqual({ verify: 5 });
  expect(await failuresAfter(1)).toEqual({});
});

it("samples from before and during a delete may be missing, but not later ones", async () => {
  for (generation of [undefined, undefined, 1]) {
    stored.clear();
    expect(await failuresAfter(1)).toEqual({});
  }
  stored.clear();
  expect(await failuresAfter(1)).toEqual({ verify: 1 });
});

it("samples that the shortest retention may have removed are not expected", async () => {
  stored.clear();
  clock.jump(60 * minute);
  await nextTurn();
  expect(await failuresAfter(1)).toEqual({});
});

describe.each([0, 1, 2])("shard %i of three", (shard) => {
  const shardOf = (hostId: string): number => Buffer.from(hostId).reduce((sum, byte) => sum + byte) % 3;

  beforeEach(async () => {
    shards = [0, 1, 2].map((index) => (hostId) => shardOf(hostId) === index);
    expect(await failuresAfter(6)).toEqual({});
  });

  it("fails every check while it refuses writes", async () => {
    broker = {
      ...healthy,
      submit: async (reports) =>
        reports.some(({ hostId }) => shardOf(hostId) === shard)
          ? { refusals: [{ message: "NOREPLICAS" }], rejections: [] }
          : healthy.submit(reports),
    };
    expect(await failuresAfter(3)).toEqual({ write: 3 });
  });

  it("fails consecutive checks after it has lost a sample", async () => {
    const lostMs = clock.now();
    broker = {
      ...healthy,
      query: async (hostId, expression, atMs) =>
        shardOf(hostId) === shard && atMs === lostMs
          ? { samples: [], missing: [] }
          : healthy.query(hostId, expression, atMs),
    };
    expect((await failuresAfter(4)).verify).toBeGreaterThanOrEqual(2);
  });

  it("is read in a check, which takes one query for each shard and five more", async () => {
    const read: number[] = [];
    broker = {
      ...healthy,
      query(hostId, ...args) {
        read.push(shardOf(hostId));
        return healthy.query(hostId, ...args);
      },
    };
    await failuresAfter(1);
    expect(read).toContain(shard);
    expect(read).toHaveLength(8);
  });
});
