import type { Random } from "@mon/base/internal";
import fc from "fast-check";
import { expect, test } from "vitest";
import { BrokerRotation } from "../src/backoff.ts";

const seed = Number(process.env.SEED ?? 20261123);
/** Gives the longest delays, and keeps the brokers in their configured order. */
const highest = { next: () => 1 - Number.EPSILON };

/** The generator of Numerical Recipes, chapter 7.1. */
function randomOf(state: number): Random {
  return {
    next: () => {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
      return state / 2 ** 32;
    },
  };
}

test("the bound of the wait doubles from 100 ms to 30 s, and is small again after success", () => {
  const rotation = new BrokerRotation(["a"], 100, 30_000, highest);
  const waits = Array.from({ length: 11 }, () => rotation.retry("failed"));
  expect(waits).toEqual([100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000, 30_000]);
  rotation.succeed();
  expect(rotation.retry("failed")).toBe(100);
});

test("the wait is drawn evenly from 0 to its bound", () => {
  const draws = [0, 0.25, 0.999];
  const rotation = new BrokerRotation(["a"], 1_000, 1_000, { next: () => draws.shift()! });
  expect([1, 2, 3].map(() => rotation.retry("failed"))).toEqual([0, 250, 999]);
});

test("a failure moves on to the next broker, round and round, and waits grow by the round", () => {
  const rotation = new BrokerRotation(["a", "b", "c"], 100, 30_000, highest);
  const tried: [string, number][] = [];
  for (let attempt = 0; attempt < 5; attempt += 1) tried.push([rotation.current, rotation.retry("failed")]);
  expect(tried).toEqual([
    ["a", 100],
    ["b", 100],
    ["c", 100],
    ["a", 200],
    ["b", 200],
  ]);
});

/** How many of the rotations are at each broker. */
function countsOf(rotations: readonly BrokerRotation[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { current } of rotations) counts[current] = (counts[current] ?? 0) + 1;
  return counts;
}

test("clients with the same list spread at start, after a broker failed, and over one that was added", () => {
  const random = randomOf(seed);
  const rotations = Array.from(
    { length: 9_000 },
    () => new BrokerRotation(["a", "b", "c"], 100, 30_000, random),
  );
  // Six standard deviations of a broker's share among two, which is slightly more than needed among more brokers.
  const tolerance = 6 * Math.sqrt(rotations.length / 4);
  const expectEven = (brokers: readonly string[]): void => {
    const counts = countsOf(rotations);
    expect(Object.keys(counts).sort()).toEqual(brokers);
    for (const count of Object.values(counts)) {
      expect(Math.abs(count - rotations.length / brokers.length)).toBeLessThan(tolerance);
    }
  };
  expectEven(["a", "b", "c"]);
  for (const rotation of rotations) if (rotation.current === "a") rotation.retry("failed");
  expectEven(["b", "c"]);
  // The learned names differ from the configured ones, and each broker still counts once.
  for (const rotation of rotations) rotation.learn(["a:1", "b:1", "c:1", "d:1"]);
  expectEven(["b", "c"]);
  for (const rotation of rotations) rotation.retry("released");
  expectEven(["a:1", "b:1", "c:1", "d:1"]);
});

test("a preferred broker comes next after a release, until it fails or is told of no more", () => {
  const rotation = new BrokerRotation(["a", "b", "c"], 100, 30_000, highest);
  expect(rotation.prefer("b")).toBe(true);
  expect(rotation.current).toBe("a");
  for (const _ of [1, 2]) {
    rotation.retry("released");
    expect(rotation.current).toBe("b");
  }
  rotation.retry("failed");
  expect(rotation.current).toBe("c");
  rotation.learn(["d", "e"]);
  expect(rotation.prefer("d")).toBe(true);
  rotation.learn(["a", "e"]);
  rotation.retry("released");
  expect(rotation.current).toBe("e");
  expect([rotation.prefer("z"), rotation.prefer(undefined)]).toEqual([false, false]);
});

test("a wait is never longer than the bound and never negative, however long it goes on", () => {
  fc.assert(
    fc.property(
      fc.array(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }), {
        minLength: 1,
        maxLength: 2_000,
      }),
      (draws) => {
        let index = 0;
        const rotation = new BrokerRotation(["a"], 100, 30_000, { next: () => draws[index++]! });
        for (const _ of draws) {
          const wait = rotation.retry("failed");
          expect(wait >= 0 && wait <= 30_000).toBe(true);
        }
      },
    ),
    { seed, numRuns: 50 },
  );
});

test("brokers that one tells of are tried, too, and are forgotten when none tells of them", () => {
  const rotation = new BrokerRotation(["a", "b"], 100, 30_000, highest);
  const round = (attempts: number): string[] =>
    Array.from({ length: attempts }, () => {
      const { current } = rotation;
      rotation.retry("failed");
      return current;
    });
  rotation.learn(["b", "c", "d"]);
  expect(round(5)).toEqual(["a", "b", "c", "d", "a"]);
  // The current broker stays selected although it is no longer in the learned list.
  round(2);
  expect(rotation.current).toBe("d");
  rotation.learn(["a"]);
  expect(rotation.current).toBe("d");
  expect(round(4)).toEqual(["d", "a", "b", "d"]);
  rotation.learn([]);
  expect(round(3)).toEqual(["a", "b", "a"]);
});
