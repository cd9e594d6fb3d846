import { ranged, twoDigits, whole } from "../figures.ts";
import { spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import { seriesPerHost } from "./fleet.ts";
import type { Load, WriteCost } from "./run.ts";

/** The runs of one kind of server with one number of shards. */
export interface WriteCase {
  readonly server: string;
  readonly shards: number;
  readonly runs: WriteCost[];
}

type Figure = Exclude<keyof WriteCost, "failures">;

const columns: readonly (readonly [title: string, figure: Figure, format: (value: number) => string])[] = [
  ["CPU, µs", "cpuUs", twoDigits],
  ["main thread, µs", "mainUs", twoDigits],
  ["other traffic, bytes", "innerBytes", whole],
  ["private MiB", "privateMiB", whole],
  ["p50, ms", "p50Ms", whole],
  ["p99, ms", "p99Ms", whole],
  ["lag, s", "lagSeconds", twoDigits],
];

export function renderWrites(load: Omit<Load, "shards">, cases: readonly WriteCase[]): string {
  const rows = cases.map(({ server, shards, runs }) => [
    `${server}, ${shards} shards`,
    ...columns.map(([, figure, format]) => ranged(spread(runs.map((run) => run[figure])), format)),
  ]);
  const problems = cases.flatMap(({ server, shards, runs }) => {
    const failures = runs.flatMap((run) => run.failures);
    return failures.length === 0
      ? []
      : [`- ${server}, ${shards} shards: ${failures.length}, such as "${failures[0]}"`];
  });
  const runs = cases[0]?.runs.length ?? 0;
  return [
    `${whole(load.hosts)} node_exporters with ${seriesPerHost} series each are scraped every ${load.intervalMs / 1_000} s, and sent by remote write as Prometheus does: each
shard has its own series, and sends 2,000 samples at a time. Each server starts empty, and is measured for ${load.scrapes} scrapes after the first ${load.warmScrapes}.
${runs > 1 ? `The figures are medians of ${runs} runs, with their ranges.` : "The figures are from one run."}`,
    markdownTable(["", ...columns.map(([title]) => title)], rows),
    `CPU time and traffic are for each sample. They include all that a process does, and in a cluster the CPU time and the memory are those of
the busiest broker. Other traffic is all on the loopback interface but the bodies of the requests. The lag is the greatest age of a sample at
its acknowledgement. Only mon waits for the disk before it responds, and only its main thread limits its rate.`,
    problems.length === 0
      ? "No request failed."
      : `Requests that had to be retried:\n\n${problems.join("\n")}`,
  ].join("\n\n");
}
