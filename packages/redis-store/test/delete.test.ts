import {
  blockMs,
  blockStart,
  type Deletion,
  type Fragment,
  fragmentFromSamples,
  type MetricStore,
} from "@mon/store";
import { allTime, Expiry, SeriesRetention } from "@mon/store/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { PlainRedisStore, RedisStore, type RedisStoreDeps } from "../src/index.ts";
import type { Servers } from "../src/servers/servers.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const hostId = "web-1";
const startMs = blockStart(hostId, 1_767_225_600_000);
const stepMs = blockMs / 4;
const steps = Array.from({ length: 12 }, (_, step) => step);
const kept = { retentionMs: Infinity, hostRetentionMs: Infinity };
let prefixes = 0;

async function opened<Store extends MetricStore>(store: Store): Promise<Store> {
  onTestFinished(() => store.close());
  await store.open();
  return store;
}

function open(prefix: string, deps: Partial<RedisStoreDeps> = {}): Promise<RedisStore> {
  const options = { prefix, ...kept };
  return opened(new RedisStore({ servers: server.options, now: Date.now, options, ...deps }));
}

function reports(some: readonly number[], fromMs = startMs): Fragment[] {
  return some.map((step) =>
    fragmentFromSamples(
      hostId,
      fromMs + step * stepMs,
      ["up", "wrong"].map((name) => ({ name, value: step })),
    ),
  );
}

function deletionOf(range = allTime): Deletion {
  return { selectors: [[{ label: "__name__", type: "=", value: "wrong" }]], range };
}

async function valuesOf(store: MetricStore, range = allTime): Promise<Record<string, number[]>> {
  const values: Record<string, number[]> = {};
  for (const { columns, missing } of await collect(store.read({ hostId, ...range }))) {
    expect(missing).toEqual([]);
    for (const { series, values: own } of columns)
      values[series.name] = [...(values[series.name] ?? []), ...own];
  }
  return values;
}

/** Starts `other` before a round trip of `work`, which waits until that has ended or needs the lock of `work`. @returns false when `work` has fewer round trips */
async function interrupted(
  servers: Servers,
  trip: number,
  work: () => Promise<unknown>,
  other: () => Promise<unknown>,
  isBlocked: () => Promise<void>,
): Promise<boolean> {
  let trips = 0;
  let running: Promise<unknown> | undefined;
  const held =
    <Args extends unknown[], Result>(call: (...args: Args) => Promise<Result>) =>
    async (...args: Args): Promise<Result> => {
      if (trips++ === trip) {
        running = other();
        await Promise.race([running, isBlocked()]);
      }
      return await call(...args);
    };
  const direct = { send: servers.send.bind(servers), read: servers.read.bind(servers) };
  Object.assign(servers, { send: held(direct.send), read: held(direct.read) });
  await work();
  Object.assign(servers, direct);
  await running;
  return running !== undefined;
}

/** Resolves after some more writes to the servers. A process that waits for the lock keeps asking for it. */
async function tripsOf(servers: Servers, count: number): Promise<void> {
  const { send } = servers;
  const { promise, resolve } = Promise.withResolvers<void>();
  servers.send = (...args) => {
    if (--count === 0) resolve();
    return send.apply(servers, args);
  };
  await promise;
}

const races = [
  ["delete", "packing"],
  ["packing", "delete"],
] as const;

it.each(process.env.MON_TEST === "full" ? races : races.slice(0, 1))(
  "deleted samples do not return when a %s interrupts a %s at any step (P9)",
  async (second, first) => {
    const prefix = `d${prefixes++}`;
    const deps = { cluster: () => "c1" };
    const [deleter, packer] = [await open(prefix, deps), await open(prefix, deps)];
    // Each round has a day of its own, and trims the one before.
    for (let round = 0; ; round++) {
      const trip = round * (process.env.MON_TEST === "full" ? 1 : 7);
      expect(trip).toBeLessThan(200);
      const day = {
        startMs: startMs + round * 24 * blockMs,
        endMs: startMs + (round + 1) * 24 * blockMs - 1,
      };
      const range = { startMs: day.startMs + 2 * stepMs, endMs: day.startMs + 9 * stepMs };
      await packer.trim(day.startMs);
      await packer.write(reports([0, 2, 4, 6, 8, 10], day.startMs));
      await packer.pack(day.startMs + 2 * blockMs);
      await packer.write(reports([1, 3, 5, 7, 9, 11], day.startMs));
      const work = {
        delete: () => deleter.deleteSamples(deletionOf(range)),
        packing: () => packer.pack(day.endMs + 1),
      };
      const { servers } = first === "delete" ? deleter : packer;
      const isBlocked = () => tripsOf((first === "delete" ? packer : deleter).servers!, 12);
      if (!(await interrupted(servers!, trip, work[first], work[second], isBlocked)))
        return expect(trip).toBeGreaterThan(3);
      await work.packing();
      expect([trip, await valuesOf(packer, day)]).toEqual([trip, { up: steps, wrong: [0, 1, 10, 11] }]);
    }
  },
);

it.each(["packed", "plain"])("deletes from a Redis that is out of memory, %s layout", async (layout) => {
  const options = { prefix: `d${prefixes++}`, ...kept };
  const deps = { servers: server.options, now: () => startMs + 3 * blockMs - 1, options };
  const store = await opened(layout === "packed" ? new RedisStore(deps) : new PlainRedisStore(deps));
  await store.write(reports(steps));
  await store.pack(startMs + 2 * blockMs);
  await server.redis.config("SET", "maxmemory", "1");
  try {
    await store.deleteSamples(deletionOf());
  } finally {
    await server.redis.config("SET", "maxmemory", "0");
  }
  expect(await valuesOf(store)).toEqual({ up: steps });
});

it("a delete ends when the other standalone brokers have heard of it (R9)", async () => {
  const prefix = `d${prefixes++}`;
  const onDeleted = vi.fn();
  const [store, other] = [await open(prefix), await open(prefix, { onDeleted })];
  await other.write(reports(steps));
  await store.deleteSamples(deletionOf());
  expect(onDeleted).toHaveBeenCalledOnce();
});

it.each(["the journal", "segments"])(
  "hides expired series in %s from the next cleaning on, and removes them",
  async (form) => {
    const dayMs = 24 * blockMs;
    const rules = [{ selectors: deletionOf().selectors, retentionMs: dayMs }];
    const retention = new SeriesRetention([{ retentionMs: 400 * dayMs, rules }]);
    let expiry: Expiry | undefined;
    const prefix = `d${prefixes++}`;
    const [store, unfiltered] = [await open(prefix, { expiry: () => expiry }), await open(prefix)];
    // One sample is on the first day, and two are on the second.
    const up = [8, 104, 144];
    await store.write(reports(up));
    if (form === "segments") await store.pack(Date.now());

    const { last } = (await store.askChanges())!;
    expiry = new Expiry(retention, startMs + 120 * stepMs + dayMs);
    expect((await store.askChanges())!.changedAfter(last)).toBeUndefined();
    await store.clean({ isDry: true });
    expect(await valuesOf(unfiltered)).toEqual({ up, wrong: up });
    await store.clean();
    expect(await valuesOf(store)).toEqual({ up, wrong: [144] });
    const [host] = await collect(store.select({ range: allTime }));
    expect(host!.runs.map(({ values }) => values.length).sort()).toEqual([1, 3]);

    expiry = new Expiry(retention, startMs + 4 * dayMs);
    expect(await store.clean()).toMatchObject({ seriesRemoved: 1 });
    expect(await store.latest([hostId])).toMatchObject([{ samples: [{ name: "up" }] }]);
    expect(await valuesOf(unfiltered)).toEqual({ up });
    expect(await collect(store.series({}))).toMatchObject([{ series: [{ name: "up" }] }]);
  },
);
