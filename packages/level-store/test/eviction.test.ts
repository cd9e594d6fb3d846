import { compileMatchers, type Fragment, fragmentFromSamples } from "@mon/store";
import fc from "fast-check";
import { expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import type { LevelStore } from "../src/index.ts";
import { collect, contentsOf, report } from "./contents.ts";
import { copyOf, openStore, t0, temporaryDirectory } from "./directory.ts";

const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 31));
const hostIds = ["a", "a.b", "b", "c"];
const hourMs = 3_600_000;

/** Steps that two stores are taken through; `pack` is when idle hosts are evicted. */
type Step =
  | { readonly kind: "write"; readonly fragments: readonly Fragment[] }
  | { readonly kind: "describe"; readonly hostId: string; readonly metadata: Record<string, string> }
  | { readonly kind: "trim" | "pack"; readonly hour: number }
  | { readonly kind: "crash" | "reopen" };

const hostId = fc.constantFrom(...hostIds);
const sample = fc.record({
  name: fc.constantFrom("m0", "m1", "m2"),
  value: fc.constantFrom(-1, 0, 2.5),
  labels: fc.constantFrom([], [{ name: "disk", value: "sda" }], [{ name: "disk", value: "sdb" }]),
  kind: fc.constantFrom(1 as const, 2 as const),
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
  .map(({ hostId: id, hours, samples }) => fragmentFromSamples(id, t0 + hours * hourMs, samples));
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("write" as const),
      fragments: fc.array(fragment, { minLength: 1, maxLength: 6 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant("describe" as const),
      hostId,
      metadata: fc.dictionary(fc.constantFrom("os", "zone"), fc.constantFrom("x", "y")),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constantFrom("trim" as const, "pack" as const), hour: fc.nat(8) }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom("crash" as const, "reopen" as const) }) },
);

async function answersOf(store: LevelStore): Promise<unknown> {
  const { hosts, series, seriesOverLimit } = await store.stats();
  const matchers = [{ label: "disk", type: "=~", value: "sd." } as const];
  const range = { startMs: t0 + 3 * hourMs, endMs: Number.MAX_SAFE_INTEGER };
  return {
    hosts,
    series,
    seriesOverLimit,
    contents: await contentsOf(store, hostIds),
    matching: await collect(store.series({ matchers })),
    recent: await collect(store.series({ range })),
    named: await collect(store.series({ hostIds: ["c", "a", "unknown"], matchers, range })),
    latest: (
      await store.latest(hostIds, compileMatchers([{ label: "__name__", type: "=", value: "m1" }]))
    ).flatMap(({ samples }) => samples),
    metrics: await store.metrics({ matchers }),
    otherMetrics: await store.metrics({ matchers: [{ label: "__name__", type: "!=", value: "m1" }] }),
    page: await store.hosts({ after: "a", prefix: "a", limit: 1 }),
  };
}

it("answers the same whether hosts are in memory or not", async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 2, maxLength: 12 }), async (steps) => {
      let clockMs = t0;
      // Each reading of the clock advances it by a millisecond, so every host is idle at every check.
      const now = (): number => clockMs++;
      const stores = await Promise.all(
        [1, Number.MAX_SAFE_INTEGER].map(async (hostIdleMs) => {
          const directory = await temporaryDirectory();
          const options = { hostIdleMs, maxSeriesPerHost: 6, maxBatchBytes: 300 };
          return { directory, options, store: await openStore(directory, { now, options }) };
        }),
      );
      for (const next of steps) {
        const outcomes: unknown[] = [];
        for (const one of stores) {
          if (next.kind === "write") outcomes.push(await one.store.write(next.fragments));
          else if (next.kind === "describe")
            outcomes.push(await one.store.setMetadata(next.hostId, next.metadata));
          else if (next.kind === "trim") outcomes.push(await one.store.trim(t0 + next.hour * hourMs));
          else if (next.kind === "pack") await one.store.pack(t0 + next.hour * hourMs);
          else {
            if (next.kind === "crash") one.directory = await copyOf(one.directory);
            await one.store.close();
            one.store = await openStore(one.directory, { now, options: one.options });
          }
          outcomes.push(await answersOf(one.store));
        }
        expect(outcomes.slice(0, outcomes.length / 2)).toEqual(outcomes.slice(outcomes.length / 2));
      }
      for (const { store } of stores) await store.close();
    }),
    { seed, numRuns: seededCount(15, 100) },
  );
});

it("does not load an evicted host whose last values are older than the caller needs", async () => {
  let clockMs = t0;
  const store = await openStore(await temporaryDirectory(), { now: () => clockMs });
  await store.write([report("a", t0, { m: 1 }), report("b", t0 + 1, { m: 2 })]);
  clockMs += 2 * hourMs;
  await store.pack(Number.NEGATIVE_INFINITY);
  expect(await store.stats()).toMatchObject({ hostsInMemory: 0 });
  expect(await store.latest(["a", "b"], undefined, t0 + 1)).toMatchObject([{ hostId: "b" }]);
  expect(await store.latest(["a", "b"])).toHaveLength(2);
});

it("has room for many times the hosts that fit into memory", async () => {
  let clockMs = t0;
  const store = await openStore(await temporaryDirectory(), {
    now: () => clockMs,
    options: { hostIdleMs: hourMs },
  });
  await store.write([report("early", t0, { m: 1 })]);
  clockMs += hourMs;
  await store.write([report("late", clockMs, { m: 2 })]);
  await store.pack(Number.NEGATIVE_INFINITY);
  expect(await store.stats()).toMatchObject({ hosts: 2, series: 2, hostsInMemory: 1 });
  await store.write([report("early", clockMs, { m: 3 })]);
  expect(await store.stats()).toMatchObject({ hosts: 2, series: 2, hostsInMemory: 2 });
});

it.each([
  { silentMs: 320_000, inMemory: 37 },
  { silentMs: 290_000, inMemory: 30 },
])(
  "at the limit, keeps $inMemory of 40 hosts when three have been silent for $silentMs ms",
  async ({ silentMs, inMemory }) => {
    let clockMs = t0;
    const options = { hostBytesMax: 36_500 };
    const store = await openStore(await temporaryDirectory(), { now: () => clockMs, options });
    await store.write(Array.from({ length: 3 }, (_, i) => report(`gone-${i}`, t0, { m: 1 })));
    clockMs += silentMs;
    await store.write(Array.from({ length: 37 }, (_, i) => report(`live-${i}`, clockMs, { m: 1 })));
    await store.write([report("live-9", clockMs + 1, { m: 2 })]);
    expect(await store.stats()).toMatchObject({ hosts: 40, hostsInMemory: inMemory });
  },
);

it.each([
  { hostBytesMax: 15_000, inMemory: 1 },
  { hostBytesMax: 400_000, inMemory: 6 },
])(
  "evicts silent hosts early only when they crowd $hostBytesMax bytes",
  async ({ hostBytesMax, inMemory }) => {
    let clockMs = t0;
    const store = await openStore(await temporaryDirectory(), {
      now: () => clockMs,
      options: { hostBytesMax },
    });
    await store.write(Array.from({ length: 5 }, (_, i) => report(`gone-${i}`, t0, { m: 1 })));
    clockMs += 60_000;
    await store.write([report("recent", clockMs, { m: 2 })]);
    clockMs += 300_000;
    await store.pack(Number.NEGATIVE_INFINITY);
    expect(await store.stats()).toMatchObject({ hosts: 6, hostsInMemory: inMemory });
  },
);

it("lets hosts go when they exceed a tiny limit, though they have reported", async () => {
  const store = await openStore(await temporaryDirectory(), { options: { hostBytesMax: 15_000 } });
  const ids = Array.from({ length: 50 }, (_, i) => `host-${i}`);
  for (const round of [1, 2])
    for (const id of ids) await store.write([report(id, t0 + round, { [`of-${id}`]: round })]);
  const { hosts, hostsInMemory } = await store.stats();
  expect([hosts, hostsInMemory < 16]).toEqual([50, true]);
  expect((await store.latest(ids)).map(({ samples }) => samples[0]!.value)).toEqual(ids.map(() => 2));
});

it("leaves hosts that were silent for long out of a list of recent ones", async () => {
  const store = await openStore(await temporaryDirectory(), { options: { hostBytesMax: 15_000 } });
  for (let i = 10; i < 60; i++) await store.write([report(`host-${i}`, t0 + i, { [`of-${i}`]: 1 })]);
  const listed = await store.hosts({ limit: 3, seenSinceMs: t0 + 20 });
  expect(listed.map(({ hostId }) => hostId)).toEqual(["host-20", "host-21", "host-22"]);
});

it("selects a metric from the head although only an evicted host has it", async () => {
  const store = await openStore(await temporaryDirectory(), { options: { hostBytesMax: 15_000 } });
  for (let i = 10; i < 60; i++) await store.write([report(`host-${i}`, t0 + i, { [`of_${i}`]: 1 })]);
  const matchers = [{ label: "__name__", type: "=", value: "of_10" }] as const;
  const found = await collect(store.select({ matchers, range: { startMs: t0, endMs: t0 + hourMs } }));
  expect(found.map(({ hostId }) => hostId)).toEqual(["host-10"]);
});
