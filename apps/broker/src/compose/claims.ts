import { externalLabelsOf } from "@mon/alert-node";
import { commonCommandVersion, safeDefaultsSince } from "@mon/cluster";
import { ClaimNode, SiteLabels } from "@mon/host-watch";
import { isSendersOwn } from "@mon/prometheus";
import { evaluateRule, openSeries } from "@mon/query-node";
import { externalLabelsPart } from "@mon/shared-state";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import type { Queries } from "./queries.ts";

interface ClaimsDeps extends Core {
  readonly queries: Queries;
  /** Returns the `external_labels` of the broker's `prometheus.yml`. */
  readonly fileLabels: () => ReadonlyMap<string, string>;
}

/** Creates the part that keeps two agents from writing the same series. */
export function composeClaims({ cluster, log, inForce }: Context, deps: ClaimsDeps): ClaimNode {
  const { time, storage, hosts, queries, fileLabels } = deps;
  const { now, monotonicNow } = time.correctedClock;
  const part = log.open(externalLabelsPart);
  const siteLabels = new SiteLabels({
    part,
    brokerSets: () => {
      const configured = externalLabelsOf(inForce.config.alerts);
      return [fileLabels(), configured, [...fileLabels(), ...configured]];
    },
    isReplicaLabel: (name) => isSendersOwn(name) || name === inForce.config.ha.replicaLabel,
  });
  return new ClaimNode({
    cluster: cluster?.peers,
    isSupported: () => {
      if (cluster === undefined || commonCommandVersion(cluster.state) >= safeDefaultsSince) return true;
      return part.isCurrent ? false : undefined;
    },
    siteLabels,
    groups: hosts.scrapeGroups.table,
    findSeries: async (selector) => {
      const { samples } = await evaluateRule(queries.deps, await openSeries(storage.source), selector, now());
      return samples.map(({ labels }) =>
        Object.fromEntries([...labels].filter(([name]) => name !== "__name__")),
      );
    },
    monotonicNow,
    wallNow: now,
  });
}
