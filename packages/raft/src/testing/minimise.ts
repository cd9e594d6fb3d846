import type { Fault } from "./fault.ts";
import { type SimulationOptions, type SimulationResult, simulate } from "./simulation.ts";

/**
 * Searches for a shorter list of faults that still violates the same invariant, by removing smaller and smaller parts (delta
 * debugging). Each attempt is a run.
 *
 * @param failing - the result of a run with `options` that violated an invariant
 * @param maxRuns - the limit of runs. Default 100
 * @returns options that reproduce the failure, and their result
 */
export async function minimise(
  options: SimulationOptions,
  failing: SimulationResult,
  maxRuns = 100,
): Promise<{ options: SimulationOptions; result: SimulationResult }> {
  const { violation } = failing;
  if (violation === undefined) {
    throw new TypeError("the run broke no invariant: there is nothing to minimise");
  }
  // What happens after the violation cannot matter.
  let faults: readonly Fault[] = failing.faults.filter(({ atMs }) => atMs <= failing.virtualMs);
  let best = { options, result: failing };
  let runs = 0;
  const stillFails = async (candidate: readonly Fault[]): Promise<boolean> => {
    runs++;
    const attempt = { ...options, faults: candidate };
    const result = await simulate(attempt);
    if (result.violation?.invariant !== violation.invariant) {
      return false;
    }
    best = { options: attempt, result };
    faults = candidate;
    return true;
  };
  for (let size = Math.ceil(faults.length / 2); size >= 1 && faults.length > 0; size = Math.floor(size / 2)) {
    for (let from = 0; from < faults.length && runs < maxRuns; ) {
      const rest = [...faults.slice(0, from), ...faults.slice(from + size)];
      if (!(await stillFails(rest))) {
        from += size;
      }
    }
  }
  return best;
}
