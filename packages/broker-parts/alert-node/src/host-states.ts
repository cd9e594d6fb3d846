import { MemoryRuleStore } from "@mon/alerts";
import { Labels, type SelectRequest } from "@mon/promql";
import type { StoredSeries } from "./shared-reads.ts";

/** Whether each host is up whose health is known, by its id; with the name of its state, such as `suspect`. */
export type HostStates = () => Iterable<readonly [instance: string, isUp: boolean, state: string]>;

export const hostUpName = "mon_host_up";
/** What a query reads of this time or later is the present. */
const presentMs = 60_000;

/**
 * Gives the present values of `mon_host_up` from memory, where brokers have them of all hosts: an alert about a host does not wait for
 * the store, nor need it. They replace what is stored, also what a Prometheus may have scraped.
 */
export function withHostStates(
  { source, missing }: StoredSeries,
  states: HostStates,
  nowMs: number,
): StoredSeries {
  const select = (request: SelectRequest): ReturnType<typeof source.select> => {
    const { matchers, untilMs, lastOnly } = request;
    const isAsked = matchers.some(
      ({ label, type, value }) => label === "__name__" && type === "=" && value === hostUpName,
    );
    if (!isAsked || !lastOnly || untilMs < nowMs - presentMs) return source.select(request);
    const present = new MemoryRuleStore();
    for (const [instance, isUp] of states()) {
      const labels = Labels.from([
        ["__name__", hostUpName],
        ["instance", instance],
      ]);
      present.add(labels, untilMs, isUp ? 1 : 0);
    }
    return present.select(request);
  };
  return { source: { select }, missing };
}
