import fc from "fast-check";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";

/** Returns the number of runs for a slow property: all of them in the full mode, and otherwise a quarter. */
export function nightly(numRuns: number): number {
  return seededCount(Math.ceil(numRuns / 4), numRuns);
}

/** Checks a property. A failure prints its seed; `SEED=… vitest run` repeats it. */
export function check<T>(property: fc.IProperty<T>, numRuns: number = nightly(300)): void {
  const { SEED } = process.env;
  fc.assert(property, { numRuns, ...(SEED === undefined ? {} : { seed: Number(SEED) }) });
}
