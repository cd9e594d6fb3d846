import { ranged, twoDigits, whole } from "../figures.ts";
import { spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import { seriesPerHost } from "./fleet.ts";
import { type Column, figuresTable, retriedRequests } from "./page.ts";
import type { Load } from "./run.ts";
import type { SaturationCost } from "./saturate.ts";

/** The runs of one kind of server with one size of requests. A cluster's control has as many runs, or none. */
export interface SaturationCase {
  readonly title: string;
  readonly runs: SaturationCost[];
  readonly controlRuns: SaturationCost[];
}

type Figure = Exclude<keyof SaturationCost, "failures">;

const columns: readonly Column<Figure>[] = [
  ["main thread, ns", "mainNs", whole],
  ["CPU, ns", "cpuNs", whole],
  ["first scrapes, CPU ns", "firstCpuNs", whole],
  ["private MiB", "privateMiB", whole],
  ["other traffic, bytes", "innerBytes", whole],
  ["samples a second", "samplesPerSecond", whole],
  ["alone, ms", "loneMs", twoDigits],
  ["in real time, ms", "pacedMs", twoDigits],
  ["saturated, ms", "saturatedMs", whole],
];

const compared: readonly (readonly [title: string, figure: Figure])[] = [
  ["main thread", "mainNs"],
  ["CPU of the first scrapes", "firstCpuNs"],
  ["private memory", "privateMiB"],
];

export function renderSaturation(load: Omit<Load, "shards">, cases: readonly SaturationCase[]): string {
  const rows = cases
    .flatMap(({ title, runs, controlRuns }) => [
      { title, runs },
      { title: `${title}: the control`, runs: controlRuns },
    ])
    .filter(({ runs }) => runs.length > 0);
  const ratios = cases
    .filter(({ controlRuns }) => controlRuns.length > 0)
    .map(({ title, runs, controlRuns }) => [
      title,
      ...compared.map(([, figure]) =>
        ranged(spread(runs.map((run, index) => run[figure] / controlRuns[index]![figure])), twoDigits),
      ),
    ]);
  return [
    `${whole(load.hosts)} node_exporters with ${seriesPerHost} series each are sent by remote write as fast as the servers take them: ${load.warmScrapes} first scrapes, and then
${load.scrapes} more. The control of a cluster is as many standalone brokers, and its senders give each host to two of them.`,
    figuresTable(columns, rows),
    `The figures are those of the busiest broker, for each sample of the fleet. The last three are median times until an acknowledgement: of one
host's scrape on idle servers, of the fleet at one scrape every ${load.intervalMs / 1_000} s, and at the highest rate.`,
    ...(ratios.length === 0
      ? []
      : [markdownTable(["against the control", ...compared.map(([title]) => title)], ratios)]),
    retriedRequests(rows),
  ].join("\n\n");
}
