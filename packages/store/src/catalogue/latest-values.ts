import type { HostLatest } from "../store.ts";
import type { HostState } from "./host-state.ts";
import { inTurns, StepBudget } from "./turns.ts";

/**
 * Returns the last values of hosts, in the given order, and omits unknown hosts and hosts without data. It yields to the event
 * loop every few milliseconds.
 *
 * @param breathe - yields to the event loop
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
