import { type Deletion, decodeSamples, type Fragment, fragmentFromSamples, MemoryStore } from "@mon/store";
import { allTime } from "@mon/store/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import type { LevelStoreOptions } from "../src/index.ts";
import { contentsOf, report } from "./contents.ts";
import { copyOf, openStore, retireAtOnce, t0, temporaryDirectory } from "./directory.ts";

const hostIds = ["a", "a.b", "b"];
const hourMs = 3_600_000;
const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 31));

type Step =
  | { readonly kind: "write"; readonly fragments: readonly Fragment[] }
  | { readonly kind: "trim"; readonly hours: number }
  | { readonly kind: "delete"; readonly deletion: Deletion }
  | { readonly kind: "pack" | "crash" | "reopen" };

/** The metric names of several programs. Series lists repeat, and there are more than the catalogue keeps for a host. */
const shapes = Array.from({ length: 12 }, (_, i) => (i < 8 ? [`m${i}`] : [`m${i % 8}`, "shared", `n${i}`]));

const fragment = fc
  .record({
    hostId: fc.constantFrom(...hostIds),
    offsetMs: fc.oneof(
      fc.nat(4 * hourMs),
      fc.nat(3).map((quarter) => quarter * hourMs),
    ),
    shape: fc.constantFrom(...shapes),
    value: fc.constantFrom(-1, 0, 1, 2.5, 1e300),
  })
  .map(({ hostId, offsetMs, shape, value }) => ({ hostId, offsetMs, values: entries(shape, value) }));

function entries(shape: readonly string[], value: number): Record<string, number> {
  return Object.fromEntries(shape.map((name, i) => [name, value + i]));
}

const deletion = fc.record({
  names: fc.constantFrom(".+", "m[0-3]", "shared"),
  hosts: fc.constantFrom(".+", "a", "a.b|b"),
  /** The ends of the range, after the last trim; null for all time. */
  offsetsMs: fc.option(fc.tuple(fc.nat(4 * hourMs), fc.nat(4 * hourMs)), { freq: 3 }),
});

const step = fc.oneof(
  { weight: 3, arbitrary: deletion },
  { weight: 6, arbitrary: fc.array(fragment, { minLength: 1, maxLength: 8 }) },
  { weight: 1, arbitrary: fc.nat(3) },
  { weight: 4, arbitrary: fc.constantFrom("pack" as const, "crash" as const, "reopen" as const) },
);

/** Gives most series of a fragment a label `instance`, without which they do not retire. */
function scraped({ hostId, timestampMs, bytes }: Fragment): Fragment {
  const samples = decodeSamples(bytes).map((sample) =>
    /^[mn][39]$/.test(sample.name) ? sample : { ...sample, labels: { instance: "i" } },
  );
  return fragmentFromSamples(hostId, timestampMs, samples);
}

/** Nothing is written that is older than what was trimmed before: intake has the same window. */
function stepsOf(drawn: readonly (typeof step extends fc.Arbitrary<infer T> ? T : never)[]): Step[] {
  let hour = 0;
  return drawn.map((drawnStep): Step => {
    if (typeof drawnStep === "string") return { kind: drawnStep };
    if (typeof drawnStep === "number") {
      hour += drawnStep;
      return { kind: "trim", hours: hour };
    }
    if ("names" in drawnStep) {
      const { names, hosts, offsetsMs } = drawnStep;
      const matchers = [
        { label: "__name__", type: "=~", value: names },
        { label: "__host__", type: "=~", value: hosts },
      ] as const;
      const endsMs = offsetsMs?.map((offsetMs) => t0 + hour * hourMs + offsetMs);
      const range = endsMs ? { startMs: Math.min(...endsMs), endMs: Math.max(...endsMs) } : allTime;
      return { kind: "delete", deletion: { selectors: [matchers], range } };
    }
    const fragments = drawnStep.map(({ hostId, offsetMs, values }) =>
      report(hostId, t0 + hour * hourMs + offsetMs, values),
    );
    return { kind: "write", fragments };
  });
}

it("equals a store in memory after any steps of writing, upgrading, merging, trimming, deleting, closing and crashing (P9)", () =>
  compareWithModel(undefined, 40));

it("equals a store in memory while its series retire at once", () =>
  compareWithModel(retireAtOnce, seededCount(15, 150)));

it("equals a store in memory while its series retire at once, and its hosts are evicted", () =>
  compareWithModel({ ...retireAtOnce, hostBytesMax: 1 }, seededCount(10, 100)));

/** @param retiring - the options of a store whose series retire */
async function compareWithModel(retiring: LevelStoreOptions | undefined, numRuns: number): Promise<void> {
  await fc.assert(
    fc.asyncProperty(
      fc.array(step, { minLength: 1, maxLength: 14 }),
      // The number of steps before chunks are converted.
      fc.nat(8),
      async (drawn, stepsWithChunks) => {
        let steps = 0;
        let trimmedMs: number | undefined;
        const deps = {
          ...(retiring && { now: () => t0 + 1_000 * hourMs, options: retiring }),
        };
        const model = new MemoryStore();
        await model.open();
        let directory = await temporaryDirectory();
        let store = await openStore(directory, {
          ...deps,
          options: { ...retiring, maxSliceSamples: 5, maxBatchBytes: 300 },
        });
        for (const next of stepsOf(drawn)) {
          steps++;
          switch (next.kind) {
            case "write": {
              const fragments = retiring ? next.fragments.map(scraped) : next.fragments;
              await Promise.all(fragments.map((one) => store.write([one])));
              await model.write(fragments);
              if (!retiring) break;
              expect(await store.latest(hostIds)).toEqual(await model.latest(hostIds));
              expect(await store.metrics({})).toEqual(await model.metrics({}));
              if (fragments.length % 2 === 0) await store.pack(t0 + 1_000 * hourMs);
              break;
            }
            case "trim": {
              const beforeMs = t0 + next.hours * hourMs;
              // A resumed series counts twice until the next flush.
              if (retiring) await store.pack(t0 + 1_000 * hourMs);
              expect(await store.trim(beforeMs)).toEqual(await model.trim(beforeMs));
              trimmedMs = beforeMs;
              break;
            }
            case "delete":
              // A delete finds the chunks that were written until now.
              steps = Math.max(steps, stepsWithChunks);
              await store.deleteSamples(next.deletion);
              await model.deleteSamples(next.deletion);
              // A series may be left with an expired last value. It ends at the next trim, or earlier if it retires.
              if (retiring && trimmedMs !== undefined)
                for (const one of [store, model]) await one.trim(trimmedMs);
              break;
            case "pack":
              await store.pack(t0 + 1_000 * hourMs);
              break;
            case "crash": {
              const copy = await copyOf(directory);
              await store.close();
              directory = copy;
              store = await openStore(directory, deps, () => steps < stepsWithChunks);
              break;
            }
            case "reopen":
              await store.close();
              store = await openStore(directory, deps, () => steps < stepsWithChunks);
              break;
            default:
              next satisfies never;
          }
        }
        if (retiring) await store.pack(t0 + 1_000 * hourMs);
        const expected = await contentsOf(model, hostIds);
        if (stepsOf(drawn).some(({ kind }) => kind === "delete")) {
          // Partitions that a delete has emptied are listed until their segments are rewritten.
          expect(await contentsOf(store, hostIds)).toEqual({ ...expected, partitions: expect.anything() });
          await store.pack(t0);
        }
        expect(await contentsOf(store, hostIds)).toEqual(expected);
        expect((await store.stats()).damage).toEqual([]);
        await store.close();
      },
    ),
    { seed, numRuns },
  );
}
