import { ranged, whole } from "../../figures.ts";
import { spread } from "../../results.ts";
import { markdownTable } from "../../table.ts";
import { questionsOf } from "./questions.ts";
import {
  allTimings,
  type FleetResults,
  type FleetRun,
  type LoadCost,
  type LoadResults,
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

/** A figure of mon, and the same figure of its peer. */
type Pair = readonly number[];

/** The results as Markdown. The first contender is mon, and the second is the one that it is compared with. */
export function renderFleet(run: FleetRun, results: readonly FleetResults[]): string {
  const { fleet, unrelatedCopies, rounds, contenders } = run;
  const [mon, peer] = contenders.map(({ name }) => name) as [string, string];
  const series = seriesPerHost * (1 + unrelatedCopies);
  const hours = (fleet.scrapes * fleet.intervalMs) / 3_600_000;
  const { loaded } = results[0]!;
  // Each column has a pair for each run and question.
  const column = (title: string, of: (result: FleetResults) => Timings, field: "firstMs" | "medianMs") => ({
    title,
    runs: results.map((result) => of(result).map((timings): Pair => timings.map((timing) => timing[field]))),
  });
  const first = column("first after a restart", ({ restarted }) => restarted, "firstMs");
  const columns = [
    ...(loaded === undefined
      ? []
      : [column("after loading", (result) => result.loaded!.timings, "medianMs")]),
    first,
    column("after a restart", ({ restarted }) => restarted, "medianMs"),
    column("while samples arrive", ({ receiving }) => receiving, "medianMs"),
  ];
  const rows = questionsOf(fleet).map(({ name }, i) => [
    name,
    ...columns.map(({ runs }) => {
      const pair = medianPair(runs.map((pairs) => pairs[i]!));
      return `${pair.map(whole).join(" / ")} = ${ratioOf(pair).toFixed(1)}`;
    }),
  ]);
  const means = columns.map(({ runs }) => ratioText(runs.map((pairs) => geometricMean(pairs.map(ratioOf)))));
  const [monStart, peerStart] = medianPair(results.map(({ startsMs }) => startsMs)).map(whole);
  const all = results.flatMap(allTimings);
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
      [`ms of ${mon} / ${peer}`, ...columns.map(({ title }) => title)],
      [...rows, ["geometric mean of the ratios", ...means]],
    ),
    "",
    `Times are medians of ${rounds} rounds, each of which asks both servers in turn. No host reports after the restart. In the last`,
    `column each host sends ${seriesPerHost} further series every ${liveIntervalMs / 1_000} s.`,
    ...(results.length > 1
      ? [
          `Of ${results.length} runs, each cell shows the one with the median ratio. Brackets hold the range over the runs.`,
        ]
      : []),
    "",
    `The very first query after a restart takes ${ratioText(first.runs.map((pairs) => ratioOf(pairs[0]!)))} times as long in ${mon}. It is sent as soon as ${mon} is ready, which takes`,
    `${monStart} ms from its TypeScript sources, against ${peerStart} ms for ${peer}.`,
    "",
    ...(loaded === undefined
      ? []
      : loadLines(
          [mon, peer],
          results.map((result) => result.loaded!),
        )),
    "The responses are compared with those of the PromQL engine on the generated samples, without a store. Relative to these,",
    `${agreement.join(", and ")}.`,
    peerNotes[peer],
  ].join("\n");
}

function loadLines(names: readonly string[], runs: readonly LoadResults[]): string[] {
  const row = (title: string, pick: (cost: LoadCost) => number): string[] => {
    const pairs = runs.map(({ costs }): Pair => costs.map(pick));
    return [title, ...medianPair(pairs).map(whole), ratioText(pairs.map(ratioOf))];
  };
  const memories = runs.flatMap(({ redisMemory }) => redisMemory ?? []);
  const table = markdownTable(
    ["loading, until merging has ended", ...names, "ratio"],
    [
      row("CPU seconds", (cost) => cost.cpuSeconds),
      row("peak resident MiB", (cost) => cost.residentBytesMax / MiB),
      ...(memories.length === 0 ? [row("disk MiB", (cost) => cost.diskBytes / MiB)] : []),
    ],
  );
  if (memories.length === 0) return [table, ""];
  const usedBytes = spread(memories.map((memory) => memory.usedBytes)).median;
  const peakBytes = spread(memories.map((memory) => memory.peakBytes)).median;
  return [
    table,
    "",
    `The costs of mon include those of Redis, which saves nothing to disk. Redis holds ${whole(usedBytes / MiB)} MiB in the end, and held`,
    `${whole(peakBytes / MiB)} MiB at its peak: ${(peakBytes / usedBytes).toFixed(1)} times as much.`,
    "",
  ];
}

function ratioOf([own, other]: Pair): number {
  return own! / other!;
}

function medianPair(pairs: readonly Pair[]): Pair {
  return pairs.toSorted((a, b) => ratioOf(a) - ratioOf(b))[pairs.length >> 1]!;
}

export function geometricMean(ratios: readonly number[]): number {
  return Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length);
}

function ratioText(ratios: readonly number[]): string {
  return ranged(spread(ratios), (ratio) => ratio.toFixed(1));
}
