import { Labels, type SelectRequest, type SeriesSamples } from "@mon/promql";
import { compileMatchers } from "@mon/store";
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
    return selectPresent(states, request);
  };
  return { source: { select }, missing };
}

/** All series share their arrays, because a typed array takes more memory than the labels of a host. */
async function* selectPresent(
  states: HostStates,
  { matchers, untilMs }: SelectRequest,
): AsyncGenerator<readonly SeriesSamples[]> {
  const compiled = compileMatchers(matchers);
  const named = Labels.empty.with("__name__", hostUpName);
  const timestampsMs = Float64Array.of(untilMs);
  const [down, up] = [Float64Array.of(0), Float64Array.of(1)];
  const found: SeriesSamples[] = [];
  for (const [instance, isUp] of states()) {
    if (compiled.matchesSeries({ name: hostUpName, labels: [{ name: "instance", value: instance }] }))
      found.push({ labels: named.with("instance", instance), timestampsMs, values: isUp ? up : down });
  }
  if (found.length > 0) yield found;
}
