import { readFileSync } from "node:fs";

/**
 * Preloaded into a broker: offsets its wall clock by the milliseconds in the file `CLOCK_FILE`, as if an operator had set the
 * clock. It also makes the broker remove expired data right after startup instead of ten seconds later.
 */
const now = Date.now;
Date.now = () => now() + Number(readFileSync(process.env.CLOCK_FILE!, "utf8"));

const { setTimeout: later } = globalThis;
globalThis.setTimeout = ((callback: () => void, ms: number, ...args: []) => {
  const isFirstTrim = ms === 10_000 && new Error().stack!.includes("Upkeep.start");
  return later(callback, isFirstTrim ? 0 : ms, ...args);
}) as typeof setTimeout;
