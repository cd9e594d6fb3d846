import type { HostLatest } from "../store.ts";
import type { HostState } from "./host-state.ts";
import { inTurns, StepBudget } from "./turns.ts";

/**
 * The last values of hosts, in their order; those that are not known, or have no data, are left out. Lets others run each few
 * milliseconds.
 *
 * @param breathe - resolves when others have run
 */
export async function latestInTurns(
  hosts: Iterable<HostState | undefined>,
  breathe: () => Promise<void>,
): Promise<HostLatest[]> {
  const budget = new StepBudget();
  const latest: HostLatest[] = [];
  for (const host of hosts) {
    if (host !== undefined && host.series.size > 0)
      latest.push(await inTurns(host.latestInTurns(budget), breathe));
  }
  return latest;
}
