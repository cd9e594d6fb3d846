import type { SelectRequest, SeriesSamples } from "@mon/promql";
import { hostIdOf } from "./host-id.ts";
import type { StoredSeries } from "./shared-reads.ts";
import { withVirtualMetric } from "./virtual-metric.ts";

const mutedName = "mon_target_muted";

/**
 * Provides rules with the virtual metric `mon_target_muted`, which is a copy of `up` for each target on a muted host. A
 * rule on `up` uses it to leave a dead machine to `HostDown`. PromQL alone cannot do this, because it cannot derive a host
 * id from the labels of a target.
 *
 * @param mutedHosts - returns the ids of the hosts that are down, suspect or in maintenance now
 */
export function withMutedTargets(stored: StoredSeries, mutedHosts: () => Iterable<string>): StoredSeries {
  async function* selectMuted(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    const muted = new Set(mutedHosts());
    if (muted.size === 0) return;
    const matchers = request.matchers.map((matcher) =>
      matcher.label === "__name__" ? { ...matcher, value: "up" } : matcher,
    );
    for await (const batch of stored.source.select({ ...request, matchers })) {
      yield batch
        .filter(({ labels }) => muted.has(hostIdOf(labels)))
        .map((series) => ({ ...series, labels: series.labels.with("__name__", mutedName) }));
    }
  }
  return withVirtualMetric(stored, mutedName, selectMuted);
}
