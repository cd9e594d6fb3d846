import { ranged, twoDigits, whole } from "../figures.ts";
import { spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import { seriesPerHost } from "./fleet.ts";
import type { Load, WriteCost } from "./run.ts";

/** The runs of one kind of server with one load. */
export interface Row<Cost> {
  readonly title: string;
  readonly runs: readonly Cost[];
}

export type Column<Figure> = readonly [title: string, figure: Figure, format: (value: number) => string];

const columns: readonly Column<Exclude<keyof WriteCost, "failures">>[] = [
  ["CPU, µs", "cpuUs", twoDigits],
  ["main thread, µs", "mainUs", twoDigits],
  ["other traffic, bytes", "innerBytes", whole],
  ["private MiB", "privateMiB", whole],
  ["p50, ms", "p50Ms", whole],
  ["p99, ms", "p99Ms", whole],
  ["lag, s", "lagSeconds", twoDigits],
];

export function renderWrites(load: Omit<Load, "shards">, cases: readonly Row<WriteCost>[]): string {
  const runs = cases[0]?.runs.length ?? 0;
  return [
    `${whole(load.hosts)} node_exporters with ${seriesPerHost} series each are scraped every ${load.intervalMs / 1_000} s, and sent by remote write as Prometheus does: each
shard has its own series, and sends 2,000 samples at a time. Each server starts empty, and is measured for ${load.scrapes} scrapes after the first ${load.warmScrapes}.
${runs > 1 ? `The figures are medians of ${runs} runs, with their ranges.` : "The figures are from one run."}`,
    figuresTable(columns, cases),
    `CPU time and traffic are for each sample. They include all that a process does, and in a cluster the CPU time and the memory are those of
the busiest broker. Other traffic is all on the loopback interface but the bodies of the requests. The lag is the greatest age of a sample at
its acknowledgement. Only mon waits for the disk before it responds, and only its main thread limits its rate.`,
    retriedRequests(cases),
  ].join("\n\n");
}

/** Returns a table with the median and the range of each figure. */
export function figuresTable<Figure extends string>(
  figures: readonly Column<Figure>[],
  rows: readonly Row<Readonly<Record<NoInfer<Figure>, number>>>[],
): string {
  return markdownTable(
    ["", ...figures.map(([title]) => title)],
    rows.map(({ title, runs }) => [
      title,
      ...figures.map(([, figure, format]) => ranged(spread(runs.map((run) => run[figure])), format)),
    ]),
  );
}

export function retriedRequests(rows: readonly Row<Pick<WriteCost, "failures">>[]): string {
  const problems = rows.flatMap(({ title, runs }) => {
    const failures = runs.flatMap((run) => run.failures);
    return failures.length === 0 ? [] : [`- ${title}: ${failures.length}, such as "${failures[0]}"`];
  });
  return problems.length === 0
    ? "No request failed."
    : `Requests that had to be retried:\n\n${problems.join("\n")}`;
}
