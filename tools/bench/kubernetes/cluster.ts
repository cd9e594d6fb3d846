/** A simulated Kubernetes cluster, with the jobs and target labels of kube-prometheus. All instances are loopback addresses. */
import { apiServerSeries, deploymentSeries } from "./control-plane.ts";
import { createNode } from "./nodes.ts";
import { createPod, type PodSeries, type Slot } from "./pods.ts";
import { forever, type Scrapes, type Series } from "./series-group.ts";
import { fraction, indexes, intervalMs, mix } from "./values.ts";

export interface Cluster {
  readonly nodes: number;
  readonly podsPerNode: number;
  /** The percentage of the pods that is replaced each hour. */
  readonly churnPercent: number;
}

export interface Target {
  /** The time of its scrape within the interval. */
  readonly offsetMs: number;
  /** Returns the series that have a sample or a stale marker in these scrapes. */
  readonly seriesIn: (scrapes: Scrapes) => readonly Series[];
}

export const scrapesPerHour = 3_600_000 / intervalMs;

/** Returns the targets in the order in which they are scraped. */
export function targetsOf({ nodes: nodeCount, podsPerNode, churnPercent }: Cluster): Target[] {
  const count = nodeCount * podsPerNode;
  const nodes = indexes(nodeCount).map((index) => createNode(index, podsPerNode));
  const slots = indexes(count).map((index) =>
    podsOf({ index, count, node: nodes[index % nodeCount]! }, churnPercent),
  );
  const podsOn = (node: number, scrapes: Scrapes, exporter: keyof PodSeries): Series[] =>
    indexes(podsPerNode).flatMap((i) =>
      slots[i * nodeCount + node]!(scrapes).flatMap((pod) => pod[exporter]),
    );
  const deployments = deploymentSeries(count);
  const targets: Target["seriesIn"][] = [
    (scrapes) =>
      deployments.concat(...nodes.map(({ state }, i) => state.concat(podsOn(i, scrapes, "state")))),
    ...indexes(3)
      .map(apiServerSeries)
      .map((series) => () => series),
    ...nodes.flatMap(({ cadvisor, kubelet, exporter }, i) => [
      (scrapes: Scrapes) => cadvisor.concat(podsOn(i, scrapes, "cadvisor")),
      () => kubelet,
      () => exporter,
    ]),
    ...slots.map((podsIn) => (scrapes: Scrapes) => podsIn(scrapes).flatMap((pod) => pod.application)),
  ];
  return targets
    .map((seriesIn, i) => ({ seriesIn, offsetMs: Math.floor(fraction(10, i) * intervalMs) }))
    .sort((a, b) => a.offsetMs - b.offsetMs);
}

/** Returns a function that lists the pods of a slot in a range of scrapes. It caches the pods of the last range. */
function podsOf(slot: Slot, churnPercent: number): (scrapes: Scrapes) => PodSeries[] {
  if (churnPercent === 0) {
    const pod = createPod(slot, 0, forever);
    return () => [pod];
  }
  const life = (100 * scrapesPerHour) / churnPercent;
  const phase = fraction(mix(4, slot.index), -4);
  const startOf = (generation: number): number => Math.ceil((generation - phase) * life);
  let cached = new Map<number, PodSeries>();
  return ({ first, end }) => {
    const pods = new Map<number, PodSeries>();
    for (let n = Math.floor((first - 1) / life + phase); startOf(n) < end; n++)
      pods.set(n, cached.get(n) ?? createPod(slot, n, { first: startOf(n), end: startOf(n + 1) }));
    cached = pods;
    return [...pods.values()];
  };
}
