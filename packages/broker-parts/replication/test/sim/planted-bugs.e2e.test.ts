import { expect, it } from "vitest";
import { plantedBugs } from "./planted-bugs.ts";
import { type SimulationResult, simulate } from "./simulation.ts";

const isFull = process.env.MON_TEST === "full";

/** Tries seeds until one finds a violation. A fixed seed could stop working when a code change alters the random sequence. */
async function firstFound(
  from: number,
  run: (seed: number) => Promise<SimulationResult>,
): Promise<number | undefined> {
  for (let seed = from; seed < from + 40; seed++) {
    if ((await run(seed)).violations.length > 0) return seed;
  }
  return undefined;
}

it.runIf(isFull).each(plantedBugs)(
  "$rule: the simulation notices when $name (P3, R21)",
  async ({ seed: from, plant, options, sound }) => {
    const unplant = plant?.();
    let seed: number | undefined;
    try {
      seed = await firstFound(from, (each) => simulate({ seed: each, ...options }));
    } finally {
      unplant?.();
    }
    expect(seed).toBeDefined();
    // The same run without the bug has no violations, which shows that the bug caused them.
    const { violations } = await simulate({ seed: seed!, ...options, ...sound });
    expect(violations).toEqual([]);
  },
);
