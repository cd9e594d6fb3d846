import type { SimulationOptions, SimulationResult } from "@mon/raft/testing";
import { minimise } from "../../../packages/raft/src/testing/minimise.ts";
import { keepRegression } from "./regressions.ts";

/**
 * Prints a run that violated an invariant, minimises its faults, and saves it as a regression test.
 *
 * @param regressions - the file of saved runs
 */
export async function reportFailure(
  options: SimulationOptions & { readonly steps: number; readonly nodes: number },
  result: SimulationResult,
  regressions: string,
  print: (line: string) => void,
): Promise<void> {
  const { nodes, seed, steps } = options;
  const { invariant, message } = result.violation!;
  print(`\nseed ${seed}: ${invariant}\n  ${message}`);
  print(`  after ${result.steps} steps; repeat with --seed ${seed} --steps ${steps} --nodes ${nodes}`);
  const least = await minimise(options, result);
  const { faults } = least.options;
  print(`  needs ${faults?.length ?? result.faults.length} faults:`);
  for (const fault of faults ?? result.faults) print(`    ${JSON.stringify(fault)}`);
  keepRegression(regressions, {
    seed,
    steps,
    nodes,
    invariant,
    profile: result.profile,
    faults: faults ?? result.faults,
  });
}
