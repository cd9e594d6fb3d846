/**
 * Returns the value of `TEST_SCALE`, which multiplies the seeded counts and the time limits of `npm run test:full`. The runner
 * imports this file on Node 20, so it is plain JavaScript.
 *
 * @returns {number}
 */
export function testScale() {
  const value = process.env.TEST_SCALE || "1";
  const scale = Number(value);
  // With a larger factor, the time limit of a test would overflow Node's timers.
  if (Number.isInteger(scale) && scale >= 1 && scale <= 1_000) return scale;
  throw new RangeError(`expected TEST_SCALE to be an integer from 1 to 1000, got ${value}`);
}
