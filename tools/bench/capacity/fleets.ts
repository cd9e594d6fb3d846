import { type Target, targetsOf } from "../kubernetes/cluster.ts";
import { pathAt, queries } from "../kubernetes/queries.ts";
import { forever, SeriesGroup, shards } from "../kubernetes/series-group.ts";
import { counter, gauge, indexes, intervalMs, mix } from "../kubernetes/values.ts";
import { pathOf, questionsOf } from "../queries/fleet/questions.ts";
import { instanceOf, templates } from "../queries/fleet/workload.ts";

/** Targets that are scraped once a minute, and the dashboards about them. */
export interface Fleet {
  /** In the order of their scrapes. */
  readonly targets: readonly Target[];
  /** The queues of a Prometheus that sends them. */
  readonly shards: number;
  /** Returns the names and paths of the dashboards' requests, for the hour before a time. */
  readonly dashboards: (endMs: number) => (readonly [name: string, path: string])[];
}

/** Each kind of fleet by its size, which is a number of hosts or nodes. `firstSize` is where a search begins. */
export const fleets = {
  hosts: { create: hostFleet, firstSize: 1_000 },
  kubernetes: { create: kubernetesFleet, firstSize: 40 },
} as const;

function kubernetesFleet(nodes: number): Fleet {
  return {
    // Hardly any pod would be replaced in the few minutes of a trial.
    targets: targetsOf({ nodes, podsPerNode: 30, churnPercent: 0 }),
    shards,
    dashboards: (endMs) => queries.map((query) => [query.name, pathAt(query, endMs, 1)]),
  };
}

const hostShards = 8;
const regions = 5;

/** All instances have the same length, so that one can replace another in encoded labels. */
function instanceAt(host: number): string {
  const parts = [1e4, 100, 1].map((unit) => 100 + (Math.floor(host / unit) % 100));
  return `127.${parts.join(".")}:9100`;
}

/** Builds a host's series at each scrape, because millions of them would not fit into the sender's heap. */
function hostFleet(hosts: number): Fleet {
  const patterns = indexes(regions).map((region) =>
    exporterSeries(region).map((series) => ({ series, around: series.encodedLabels.split(instanceAt(0)) })),
  );
  const targets = indexes(hosts).map((host): Target => {
    const instance = instanceAt(host);
    return {
      offsetMs: Math.floor((host * intervalMs) / hosts),
      seriesIn: () =>
        patterns[host % regions]!.map(({ series, around }, index, { length }) => ({
          ...series,
          encodedLabels: around.join(instance),
          shard: (host * length + index) % hostShards,
          seed: mix(host, index),
        })),
    };
  });
  return { targets, shards: hostShards, dashboards: hostDashboards };
}

function exporterSeries(region: number): SeriesGroup["series"] {
  const target = { instance: instanceAt(0), job: "node-exporter", region: `r${region}` };
  const group = new SeriesGroup(region, forever, target);
  for (const { labels, behaviour, value, changeIn15s } of templates) {
    const scale = Number.isInteger(value) && Number.isInteger(changeIn15s) ? 1 : 100;
    const moving = behaviour === "counter" ? counter(changeIn15s / 15, scale) : gauge(value, 1 / scale);
    group.add(labels.get("__name__")!, Object.fromEntries(labels), behaviour === "constant" ? value : moving);
  }
  group.addScrapeSeries();
  return group.series;
}

function hostDashboards(endMs: number): ReturnType<Fleet["dashboards"]> {
  const range = { startMs: endMs - 3_600_000, endMs, stepMs: intervalMs };
  return questionsOf({ hosts: 1, scrapes: 60, intervalMs, endMs, prefix: "" }).flatMap(({ name, requests }) =>
    requests.map((request) => {
      const query = request.query.replaceAll(instanceOf(7), instanceAt(0));
      const { kind } = request;
      return [
        name,
        pathOf(kind === "instant" ? { kind, query, timeMs: endMs } : { kind, query, range }),
      ] as const;
    }),
  );
}
