import { blockMs, blockStart, type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { RedisStore, type RedisStoreOptions } from "../src/index.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 31));
const numRuns = seededCount(6, 50);
const hostIds = ["a", "a.b", "b", "c"];
const t0 = blockStart("a", Date.now()) - 10 * blockMs;
let prefixes = 0;

async function open(options: RedisStoreOptions, now: () => number = Date.now): Promise<RedisStore> {
  const store = new RedisStore({ servers: server.options, now, options });
  onTestFinished(() => store.close());
  await store.open();
  return store;
}

const hostId = fc.constantFrom(...hostIds);
const sample = fc.record({
  name: fc.constantFrom("m0", "m1", "m2"),
  value: fc.constantFrom(-1, 0, 2.5),
  labels: fc.constantFrom([], [{ name: "disk", value: "sda" }], [{ name: "disk", value: "sdb" }]),
  kind: fc.constantFrom(Kind.gauge, Kind.counter),
  flags: fc.constant(0),
});
const fragment = fc
  .record({
    hostId,
    hours: fc.nat(6),
    samples: fc.uniqueArray(sample, {
      minLength: 1,
      maxLength: 5,
      selector: ({ name, labels }) => `${name}/${labels[0]?.value}`,
    }),
  })
  .map(({ hostId: id, hours, samples }) => fragmentFromSamples(id, t0 + hours * blockMs, samples));

/** What one of the stores does; `by` says which. */
type Step = { readonly by: number } & (
  | { readonly kind: "write"; readonly fragments: readonly Fragment[] }
  | { readonly kind: "describe"; readonly hostId: string; readonly metadata: Record<string, string> }
  | { readonly kind: "trim" | "pack"; readonly hour: number }
);
const by = fc.nat(2);
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      by,
      kind: fc.constant("write" as const),
      fragments: fc.array(fragment, { minLength: 1, maxLength: 6 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      by,
      kind: fc.constant("describe" as const),
      hostId,
      metadata: fc.dictionary(fc.constantFrom("os", "zone"), fc.constantFrom("x", "y")),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ by, kind: fc.constantFrom("trim" as const, "pack" as const), hour: fc.nat(8) }),
  },
);

function take(store: RedisStore, next: Step): Promise<unknown> {
  switch (next.kind) {
    case "write":
      return store.write(next.fragments);
    case "describe":
      return store.setMetadata(next.hostId, next.metadata);
    case "trim":
      return store.trim(t0 + next.hour * blockMs);
    case "pack":
      return store.pack(t0 + next.hour * blockMs);
  }
}

async function answersOf(store: RedisStore): Promise<unknown> {
  const { hosts, series, seriesOverLimit } = await store.stats();
  const matchers = [{ label: "disk", type: "=~", value: "sd." } as const];
  const range = { startMs: t0 + 3 * blockMs, endMs: Number.MAX_SAFE_INTEGER };
  return {
    hosts,
    series,
    seriesOverLimit,
    all: await collect(store.series({})),
    matching: await collect(store.series({ matchers })),
    recent: await collect(store.series({ range })),
    named: await collect(store.series({ hostIds: ["c", "a", "unknown"], matchers, range })),
    metrics: await store.metrics({}),
    metricsOfDisks: await store.metrics({ matchers }),
    otherMetrics: await store.metrics({ matchers: [{ label: "__name__", type: "!=", value: "m1" }] }),
    hostList: await store.hosts({ limit: 10 }),
    page: await store.hosts({ after: "a", prefix: "a", limit: 1 }),
    latest: await store.latest([...hostIds, "unknown"]),
  };
}

it("answers the same whether hosts are in memory or not, with other writers on the same Redis", async () => {
  const whole = { hostIdleMs: Number.MAX_SAFE_INTEGER };
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 2, maxLength: 10 }), async (steps) => {
      const common = { prefix: `e${prefixes++}`, retentionMs: Number.POSITIVE_INFINITY, maxSeriesPerHost: 6 };
      // The first store keeps all hosts in memory, the second only recent ones, and the third almost none.
      const stores = await Promise.all([
        open({ ...common, ...whole }),
        open({ ...common, hostIdleMs: 6 * blockMs }),
        open({ ...common, ...whole, hostBytesMax: 1 }),
      ]);
      for (const next of steps) {
        await take(stores[next.by]!, next);
        const [expected, ...others] = await Promise.all(stores.map(answersOf));
        for (const other of others) expect(other).toEqual(expected);
      }
      await Promise.all(stores.map((store) => store.close()));
    }),
    { seed, numRuns },
  );
});

it("lets silent hosts leave memory, and brings them back when they report", async () => {
  const prefix = `e${prefixes++}`;
  const startMs = Date.now();
  let clockMs = startMs;
  const now = (): number => clockMs;
  const report = (id: string, value: number): Fragment =>
    fragmentFromSamples(id, clockMs, [{ name: "m", labels: [], kind: Kind.gauge, value, flags: 0 }]);
  const [writer, reader] = [await open({ prefix }, now), await open({ prefix }, now)];
  await writer.write([report("silent", 1), report("steady", 1)]);
  expect(await reader.stats()).toMatchObject({ hosts: 2, series: 2, hostsInMemory: 2 });
  clockMs += 3_600_000;
  await writer.write([report("steady", 2)]);
  for (const store of [writer, reader]) await store.pack(Number.NEGATIVE_INFINITY);
  expect(await reader.stats()).toMatchObject({ hosts: 2, series: 2, hostsInMemory: 1 });
  const valuesOf = async (): Promise<unknown[]> =>
    (await reader.latest(["silent", "steady"])).map(({ samples }) => samples[0]!.value);
  expect(await valuesOf()).toEqual([1, 2]);
  await writer.write([report("silent", 3)]);
  expect(await valuesOf()).toEqual([3, 2]);
  expect(await reader.stats()).toMatchObject({ hosts: 2, series: 2, hostsInMemory: 2 });
});

it("keeps as many hosts in memory as it may, and reads the others for each answer", async () => {
  const prefix = `e${prefixes++}`;
  const [writer, reader] = [await open({ prefix }), await open({ prefix, hostBytesMax: 15_000 })];
  const ids = Array.from({ length: 50 }, (_, i) => `host-${i}`);
  const nowMs = Date.now();
  const reports = (timestampMs: number): Fragment[] =>
    ids.map((id) =>
      fragmentFromSamples(id, timestampMs, [
        { name: `of-${id}`, labels: [], kind: Kind.gauge, value: 1, flags: 0 },
      ]),
    );
  await writer.write(reports(nowMs));
  expect(await reader.hosts({ limit: 99 })).toHaveLength(50);
  await writer.pack(nowMs + 2 * blockMs);
  await reader.pack(nowMs + 2 * blockMs);
  const { hosts, hostsInMemory } = await reader.stats();
  expect(hosts).toBe(50);
  expect(hostsInMemory).toBeLessThan(25);
  expect(await reader.latest(ids)).toEqual(await writer.latest(ids));
  expect(await collect(reader.series({}))).toHaveLength(50);
  const range = { startMs: nowMs + 1, endMs: nowMs + 2 };
  expect(await collect(reader.series({ range }))).toEqual([]);
  await writer.write(reports(nowMs + 1));
  expect(await collect(reader.series({ range }))).toHaveLength(50);
});
