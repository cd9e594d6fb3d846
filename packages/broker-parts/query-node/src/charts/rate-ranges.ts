/**
 * Gives the rates of each host a range that suits its own sample interval. With one range for all, a single host that reports rarely
 * would flatten the peaks of the others.
 */

import { type Expression, format, PromqlError, parse } from "@mon/promql";
import type { Call, QueryTimes, VectorSelector } from "@mon/promql/internal";
import { matcherLimits } from "@mon/store/internal";
import type { Sampling } from "./sampling.ts";

/** Hosts with similar sample intervals. */
interface HostGroup {
  /** The longest of their intervals. */
  readonly intervalMs: number;
  readonly matchers: VectorSelector["matchers"];
}

/** The intervals within a group differ by at most this factor. */
const spreadMax = 2;

/**
 * Replaces each rate whose range depends on the sample interval by a union of one rate for each group of hosts.
 *
 * @param query - the query for the longest sample interval
 * @param queryFor - returns the same query for another interval
 */
export function withRangesByHost(
  query: string,
  queryFor: (sampleIntervalMs: number) => string,
  sampling: Sampling,
  times: QueryTimes,
): string {
  const groups = groupsOf(sampling);
  if (groups.length === 0) return query;
  const rates = ratesIn(parse(query, times));
  const byGroup = groups.map(({ intervalMs }) => ratesIn(parse(queryFor(intervalMs), times)));
  if (byGroup.some(({ length }) => length !== rates.length)) return query;
  const rewritten = rates.reduceRight((text, rate, index) => {
    const calls = byGroup.map((all) => all[index]!);
    if (calls.every((call) => format(call) === format(rate))) return text;
    const terms = calls.map((call, group) => format(restricted(call, groups[group]!)));
    return `${text.slice(0, rate.start)}(${terms.join(" or ")})${text.slice(rate.end)}`;
  }, query);
  try {
    parse(rewritten, times);
    return rewritten;
  } catch (error) {
    // If the lists of hosts exceed the limits of a query, all hosts share the longest range.
    if (error instanceof PromqlError) return query;
    throw error;
  }
}

/** Returns the groups by ascending interval, or none if all hosts share one range. */
function groupsOf({ intervalMsByInstance, intervalMsMax, width }: Sampling): HostGroup[] {
  const hosts = Array.from(intervalMsByInstance, ([instance, intervalMs]) => ({
    instance,
    intervalMs: intervalMs || intervalMsMax,
  })).sort((a, b) => b.intervalMs - a.intervalMs);
  const groups: { intervalMs: number; instances: string[] }[] = [];
  for (const { instance, intervalMs } of hosts) {
    if (groups.length === 0 || spreadMax * intervalMs < groups[0]!.intervalMs)
      groups.unshift({ intervalMs, instances: [] });
    groups[0]!.instances.push(instance);
  }
  if (groups.length < 2) return [];
  // The largest group is selected by excluding the others.
  const largest = groups.reduce((a, b) => (b.instances.length > a.instances.length ? b : a));
  const others = patternOf(groups.flatMap((group) => (group === largest ? [] : group.instances)));
  // A matcher with a longer list would be invalid.
  if (others.length > matcherLimits.valueLength) return [];
  return groups.map((group): HostGroup => {
    const { intervalMs, instances } = group;
    // Hosts that were not measured may need the longest range too.
    if (group === groups.at(-1) && !Number.isFinite(width)) return { intervalMs, matchers: [] };
    if (group === largest)
      return { intervalMs, matchers: [{ label: "instance", type: "!~", value: others }] };
    return { intervalMs, matchers: [{ label: "instance", type: "=~", value: patternOf(instances) }] };
  });
}

function patternOf(values: readonly string[]): string {
  return values.map((value) => value.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");
}

/** Returns the calls of `rate` and `deriv` on selectors, in the order of the query's text. */
function ratesIn(node: Expression): Call[] {
  if (node.kind === "binary") return [...ratesIn(node.left), ...ratesIn(node.right)];
  if (node.kind !== "call") return "body" in node ? ratesIn(node.body) : [];
  const isRate = /^(?:rate|deriv)$/.test(node.name) && node.arguments[0]?.kind === "matrixSelector";
  return isRate ? [node] : node.arguments.flatMap(ratesIn);
}

function restricted(call: Call, { matchers }: HostGroup): Call {
  const [window] = call.arguments;
  if (window?.kind !== "matrixSelector") return call;
  const selector = { ...window.selector, matchers: [...window.selector.matchers, ...matchers] };
  return { ...call, arguments: [{ ...window, selector }] };
}
