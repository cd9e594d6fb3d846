import { type Expression, Labels, parse, type SelectRequest, type SeriesSamples } from "@mon/promql";
import { operandsOf } from "@mon/promql/internal";
import { compileMatchers } from "@mon/store";
import type { StoredSeries } from "./shared-reads.ts";
import { withVirtualMetric } from "./virtual-metric.ts";

/** Lists each host whose health is known: its id, whether it is up, the name of its state, and its sender if that is late. */
export type HostStates = () => Iterable<
  readonly [instance: string, isUp: boolean, state: string, lateSender?: string | undefined]
>;

export const hostUpName = "mon_host_up";
const lateHostsName = "mon_sender_late_hosts";
/** The metrics that rules get from the host states, for the whole cluster. */
export const hostStateNames: readonly string[] = [hostUpName, lateHostsName];
/** A query for a time at most this long ago is answered with the current states. */
const presentMs = 60_000;
const seriesPerBatch = 1_000;

/** The series of `mon_host_up` that are 0, and one other, so that a query still has data while no host is down. */
const downName = "__hosts_down__";
const countName = "__hosts_count__";
const isDown = `${hostUpName} == 0`;
const manyDown = (down: string, all: string): string =>
  `count(${down}) > 5 and count(${down}) > 0.2 * ${all}`;
/** The queries of the starter rules, and equivalents that do not build a series for each healthy host. */
const cheaperQueries: ReadonlyMap<string, string> = new Map([
  [isDown, `${downName} == 0`],
  [manyDown(isDown, `count(${hostUpName})`), manyDown(`${downName} == 0`, `sum(${countName})`)],
]);

/** Returns a query that has the same result on {@link withHostStates}, and costs less if it is that of a starter rule. */
export function cheaperHostQuery(query: string, atMs: number, nowMs: number): string {
  return (atMs >= nowMs - presentMs ? cheaperQueries.get(query) : undefined) ?? query;
}

/**
 * Serves the current values of {@link hostStateNames} from the host states in memory, so that alerts about hosts neither wait for
 * the store nor depend on it. They replace any stored values, including those that a Prometheus has scraped.
 */
export function withHostStates(stored: StoredSeries, states: HostStates, nowMs: number): StoredSeries {
  const serve = (series: StoredSeries, name: string, select: typeof selectLateSenders): StoredSeries =>
    withVirtualMetric(series, name, (request) =>
      request.lastOnly && request.untilMs >= nowMs - presentMs
        ? select(states, request)
        : stored.source.select(request),
    );
  const named = serve(serve(stored, hostUpName, selectPresent), lateHostsName, selectLateSenders);
  const withDown = withVirtualMetric(named, downName, ({ untilMs }) =>
    selectPresent(() => downAndOneUp(states), { matchers: [], untilMs }),
  );
  return withVirtualMetric(withDown, countName, (request) => selectCount(states, request));
}

/** Returns whether a valid query reads the current states of hosts and nothing else. */
export function readsOnlyHostStates(query: string): boolean {
  const needsStore = (part: Expression): boolean =>
    part.kind === "vectorSelector"
      ? !hostStateNames.includes(part.name ?? "")
      : part.kind === "matrixSelector" || part.kind === "subquery" || operandsOf(part).some(needsStore);
  return hostStateNames.some((name) => query.includes(name)) && !needsStore(parse(query));
}

/** All series share their arrays, because a typed array takes more memory than the labels of a host. */
async function* selectPresent(
  states: HostStates,
  { matchers, untilMs }: Pick<SelectRequest, "matchers" | "untilMs">,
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
  for (let at = 0; at < found.length; at += seriesPerBatch) yield found.slice(at, at + seriesPerBatch);
}

function* downAndOneUp(states: HostStates): ReturnType<HostStates> {
  let hasUp = false;
  for (const host of states()) {
    if (!host[1] || !hasUp) yield host;
    hasUp ||= host[1];
  }
}

async function* selectCount(
  states: HostStates,
  { untilMs }: SelectRequest,
): AsyncGenerator<readonly SeriesSamples[]> {
  let count = 0;
  for (const _ of states()) count++;
  if (count > 0)
    yield [{ labels: Labels.empty, timestampsMs: Float64Array.of(untilMs), values: Float64Array.of(count) }];
}

async function* selectLateSenders(
  states: HostStates,
  { matchers, untilMs }: SelectRequest,
): AsyncGenerator<readonly SeriesSamples[]> {
  const counts = new Map<string, number>();
  for (const [, , , sender] of states())
    if (sender !== undefined) counts.set(sender, (counts.get(sender) ?? 0) + 1);
  const compiled = compileMatchers(matchers);
  const named = Labels.empty.with("__name__", lateHostsName);
  const timestampsMs = Float64Array.of(untilMs);
  const found = [...counts]
    .filter(([value]) => compiled.matchesSeries({ name: lateHostsName, labels: [{ name: "sender", value }] }))
    .map(([sender, count]) => ({
      labels: named.with("sender", sender),
      timestampsMs,
      values: Float64Array.of(count),
    }));
  if (found.length > 0) yield found;
}
