import { type Expression, Labels, parse, type SelectRequest, type SeriesSamples } from "@mon/promql";
import { operandsOf } from "@mon/promql/internal";
import { compileMatchers } from "@mon/store";
import type { StoredSeries } from "./shared-reads.ts";
import { withVirtualMetric } from "./virtual-metric.ts";

/** Lists each host whose health is known: its id, whether it is up, and the name of its state, such as `suspect`. */
export type HostStates = () => Iterable<readonly [instance: string, isUp: boolean, state: string]>;

export const hostUpName = "mon_host_up";
/** A query for a time at most this long ago is answered with the current states. */
const presentMs = 60_000;

/**
 * Serves the current values of `mon_host_up` from the host states in memory, so that alerts about hosts neither wait for
 * the store nor depend on it. They replace any stored values, including those that a Prometheus has scraped.
 */
export function withHostStates(stored: StoredSeries, states: HostStates, nowMs: number): StoredSeries {
  return withVirtualMetric(stored, hostUpName, (request) =>
    request.lastOnly && request.untilMs >= nowMs - presentMs
      ? selectPresent(states, request)
      : stored.source.select(request),
  );
}

/** Returns whether a valid query reads the current states of hosts and nothing else. */
export function readsOnlyHostStates(query: string): boolean {
  const needsStore = (part: Expression): boolean =>
    part.kind === "vectorSelector"
      ? part.name !== hostUpName
      : part.kind === "matrixSelector" || part.kind === "subquery" || operandsOf(part).some(needsStore);
  return query.includes(hostUpName) && !needsStore(parse(query));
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
