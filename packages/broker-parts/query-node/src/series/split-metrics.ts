/**
 * Series with equal labels have the same `instance` and the same metric. A cluster's targets show only the first, and nearly every host
 * shares its instance with `mon_host_up`, which is stored under the ids of rules. The names of the metrics rule out most such pairs, and
 * cost far less than a list of the series.
 */
import { compileMatchers, type Matcher, type SeriesSelector, StoreError } from "@mon/store";
import {
  escapeExpression,
  type Inventory,
  instanceLabelOf,
  isUnlistedHost,
  joinPlainTargets,
  type SeriesTarget,
  withoutJoinedTargets,
} from "@mon/store/internal";

/**
 * Narrows selectors to the metrics that may have series with equal labels.
 *
 * @param targets - those of the whole selection; they may be joined
 * @returns undefined if the selectors name their metric already, or would exceed the limits of matchers
 */
export async function narrowedToSplitMetrics(
  view: Pick<Inventory, "metrics">,
  selectors: readonly SeriesSelector[],
  targets: readonly SeriesTarget[],
): Promise<readonly SeriesSelector[] | undefined> {
  if (selectors.every(namesOneMetric)) return undefined;
  const joined = joinPlainTargets(targets);
  const hasBothForms = withoutJoinedTargets(joined) === undefined;
  const guestIds = guestsOf(withoutJoinedTargets(targets) ?? withoutJoinedTargets(joined.slice(1))!);
  // One of two equal series is on a guest, or else both are on one host, and one of them has no `instance` label.
  const suspects = [
    ...(guestIds.length > 0 ? selectors.map((selector) => ({ ...selector, hostIds: guestIds })) : []),
    ...(hasBothForms ? withMatcher(selectors, { label: "instance", type: "=", value: "" }) : []),
  ];
  const names = new Set<string>();
  for (const selector of suspects)
    for (const { name } of await view.metrics({ ...selector, isApproximate: true })) names.add(name);
  if (names.size === 0) return [];
  const value = Array.from(names, escapeExpression).join("|");
  const narrowed = withMatcher(selectors, { label: "__name__", type: "=~", value });
  return narrowed.every(isWithinLimits) ? narrowed : undefined;
}

function namesOneMetric({ matchers = [] }: SeriesSelector): boolean {
  return matchers.some(({ label, type }) => label === "__name__" && type === "=");
}

function isWithinLimits({ matchers = [] }: SeriesSelector): boolean {
  try {
    compileMatchers(matchers);
    return true;
  } catch (error) {
    if (error instanceof StoreError) return false;
    throw error;
  }
}

/** Lists, for each value of `instance`, all its hosts but one. The ids of rules are preferred, because they have few metrics. */
function guestsOf(targets: readonly SeriesTarget[]): string[] {
  const homes = new Map<string, string>();
  const guests = new Set<string>();
  for (const target of targets) {
    const { hostId } = target;
    const instance = instanceLabelOf(target) ?? hostId;
    const home = homes.get(instance) ?? hostId;
    const movesHome = home !== hostId && isUnlistedHost(home);
    if (home !== hostId) guests.add(movesHome ? home : hostId);
    homes.set(instance, movesHome ? hostId : home);
  }
  return [...guests].sort();
}

function withMatcher(selectors: readonly SeriesSelector[], matcher: Matcher): SeriesSelector[] {
  return selectors.map(({ matchers = [], ...selector }) => ({
    ...selector,
    matchers: [...matchers, matcher],
  }));
}
