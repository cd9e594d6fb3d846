import { whole } from "../../figures.ts";
import { markdownTable } from "../../table.ts";
import { questionsOf } from "./questions.ts";
import {
  type FleetResults,
  type FleetRun,
  type LoadCost,
  liveIntervalMs,
  type Timing,
  type Timings,
} from "./run.ts";
import { seriesPerHost } from "./workload.ts";

const MiB = 1_048_576;
const peerNotes: Readonly<Record<string, string>> = {
  VictoriaMetrics: "VictoriaMetrics defines `rate` and the look-back differently from Prometheus.",
  Prometheus: "The engine follows Prometheus 3, which differs from Prometheus 2 at the edges of ranges.",
};

/** The results as Markdown. The first contender is mon, and the second is the one that it is compared with. */
export function renderFleet(run: FleetRun, { loads, redisMemory, phases }: FleetResults): string {
  const { fleet, unrelatedCopies, rounds, contenders } = run;
  const [mon, peer] = contenders.map(({ name }) => name) as [string, string];
  const series = seriesPerHost * (1 + unrelatedCopies);
  const hours = (fleet.scrapes * fleet.intervalMs) / 3_600_000;
  const columns: [string, Timings, "firstMs" | "medianMs"][] = [
    ["after loading", phases.loaded, "medianMs"],
    ["first after a restart", phases.restarted, "firstMs"],
    ["after a restart", phases.restarted, "medianMs"],
    ["while samples arrive", phases.receiving, "medianMs"],
  ];
  const rows = questionsOf(fleet).map(({ name }, i) => [
    name,
    ...columns.map(([, timings, field]) => {
      const [own, other] = timings[i]!.map((timing) => timing[field]) as [number, number];
      return `${whole(own)} / ${whole(other)} = ${(own / other).toFixed(1)}`;
    }),
  ]);
  const means = columns.map(([, timings, field]) => {
    const logs = timings.map(([own, other]) => Math.log(own![field] / other![field]));
    return Math.exp(logs.reduce((sum, log) => sum + log, 0) / logs.length).toFixed(1);
  });
  const loadRow = (title: string, pick: (cost: LoadCost) => number): string[] => {
    const [own, other] = loads.map(pick) as [number, number];
    return [title, whole(own), whole(other), (own / other).toFixed(1)];
  };
  const all = Object.values(phases).flat();
  const agreement = contenders.map(({ name, tolerance }, i) => {
    const sum = (field: keyof Timing["difference"]): number =>
      all.reduce((total, timings) => total + timings[i]!.difference[field], 0);
    return `${whole(sum("different"))} of ${whole(sum("values"))} values of ${name} differ by more than ${tolerance}`;
  });
  return [
    `${fleet.hosts} hosts have the ${series} series of a node_exporter, scraped every ${fleet.intervalMs / 1_000} s for ${hours} h:`,
    `${whole(fleet.hosts * series * fleet.scrapes)} samples. A quarter of the scrapes is up to 50 ms late. Each host replaces a network device`,
    "every six hours, and one host in twenty is replaced halfway. Both servers get this history by remote write, and their",
    "result caches are off.",
    "",
    markdownTable(
      [`ms of ${mon} / ${peer}`, ...columns.map(([title]) => title)],
      [...rows, ["geometric mean of the ratios", ...means]],
    ),
    "",
    `Times are medians of ${rounds} rounds, each of which asks both servers in turn. No host reports after the restart. In the last`,
    `column each host sends ${seriesPerHost} further series every ${liveIntervalMs / 1_000} s.`,
    "",
    markdownTable(
      ["loading, until merging has ended", mon, peer, "ratio"],
      [
        loadRow("CPU seconds", (cost) => cost.cpuSeconds),
        loadRow("peak resident MiB", (cost) => cost.residentBytesMax / MiB),
        loadRow("disk MiB", (cost) => cost.diskBytes / MiB),
      ],
    ),
    "",
    ...(redisMemory === undefined
      ? []
      : [
          `The costs of mon include those of Redis, which saves nothing to disk. Redis holds ${whole(redisMemory.usedBytes / MiB)} MiB in the end, and held`,
          `${whole(redisMemory.peakBytes / MiB)} MiB at its peak: ${(redisMemory.peakBytes / redisMemory.usedBytes).toFixed(1)} times as much.`,
          "",
        ]),
    "The responses are compared with those of the PromQL engine on the generated samples, without a store. Relative to these,",
    `${agreement.join(", and ")}.`,
    peerNotes[peer] ??
      "The cluster keeps two copies. One of its brokers gets all requests, and the costs of loading are sums over all of them.",
  ].join("\n");
}
