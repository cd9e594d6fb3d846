import { testScale } from "./test-scale.mjs";

/**
 * Returns how many random cases a test runs: `full` in `npm run test:full`, and otherwise `quick`. The variable `TEST_SCALE`
 * multiplies the full count.
 */
export function seededCount(quick: number, full: number): number {
  return process.env.MON_TEST === "full" ? full * testScale() : quick;
}
