import { readFileSync } from "node:fs";

/**
 * Preloaded into a broker: its wall clock is off by as many milliseconds as the file says that `CLOCK_FILE` names, as if an operator
 * had set the clock. Old data is removed at once after the start, and not ten seconds later.
 */
const now = Date.now;
Date.now = () => now() + Number(readFileSync(process.env.CLOCK_FILE!, "utf8"));

const { setTimeout: later } = globalThis;
globalThis.setTimeout = ((callback: () => void, ms: number, ...args: []) => {
  const isFirstTrim = ms === 10_000 && new Error().stack!.includes("Upkeep.start");
  return later(callback, isFirstTrim ? 0 : ms, ...args);
}) as typeof setTimeout;
