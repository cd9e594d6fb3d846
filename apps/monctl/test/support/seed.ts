/** The parameters of property tests. A failure prints its seed, and setting `SEED` to it reproduces the run. */
export const property: { seed?: number; numRuns: number } = {
  ...(process.env.SEED === undefined ? {} : { seed: Number(process.env.SEED) }),
  numRuns: 300,
};
