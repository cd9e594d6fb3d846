/** A seeded generator of numbers from 0 to 1 (mulberry32): the same seed gives the same corpus on every machine. */
export function createRandom(seed: number): () => number {
  // V8 stores a signed 32-bit integer without allocating, but not an unsigned one.
  let state = seed | 0;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
