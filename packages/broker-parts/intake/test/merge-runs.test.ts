import fc from "fast-check";
import { expect, it } from "vitest";
import { mergeRuns } from "../src/merge-runs.ts";

/**
 * Merges runs of keys.
 *
 * @returns the indexes of the keys in sorted order, and the pairs of indexes that were compared
 */
function merged(runs: readonly (readonly number[])[]) {
  const keys = runs.flat();
  const starts = runs.map((_, i) => runs.slice(0, i).flat().length);
  const compared: [number, number][] = [];
  const places = mergeRuns([...keys.keys()], starts, (a, b) => {
    compared.push([a, b]);
    return keys[a]! < keys[b]!;
  });
  return { keys, places, compared };
}

const run = fc.uniqueArray(fc.nat(60), { minLength: 1 }).map((keys) => keys.sort((a, b) => a - b));

it("sorts as a stable sort does, and compares two equal items whenever there are any", () => {
  fc.assert(
    fc.property(fc.array(run), (runs) => {
      const { keys, places, compared } = merged(runs);
      expect(places).toEqual([...keys.keys()].sort((a, b) => keys[a]! - keys[b]!));
      expect(compared.some(([a, b]) => keys[a] === keys[b])).toBe(new Set(keys).size < keys.length);
    }),
    { seed: Number(process.env.SEED ?? 23), numRuns: 1_000 },
  );
});

it("takes few comparisons for long runs that hardly overlap", () => {
  const from = (first: number, length: number) => Array.from({ length }, (_, i) => first + i);
  const { compared } = merged([from(0, 500), from(1_000, 500), from(600, 5)]);
  expect(compared.length).toBeLessThan(50);
});
