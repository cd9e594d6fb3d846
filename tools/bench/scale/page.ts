import { twoDigits, whole } from "../figures.ts";
import { seriesPerHost } from "../queries/fleet/workload.ts";
import { markdownTable } from "../table.ts";
import type { RunResult } from "./run.ts";

/** Returns the results as Markdown. */
export function renderScale(results: readonly RunResult[]): string {
  return [
    `Every number of brokers gets the same work, and result caches are off. Writes go to the brokers in turn, and all queries go to one of
them. Figures are those of the busiest broker, unless a row says otherwise. Brackets hold the ratio to a standalone broker.`,
    sectionOf(results),
  ].join("\n\n");
}

function sectionOf(runs: readonly RunResult[]): string {
  const { sizes, queries, history } = runs[0]!;
  const standalone = runs.find(({ brokers }) => brokers === 1);
  const row = (title: string, pick: (run: RunResult) => number | undefined, factor = 1): string[] => [
    title,
    ...runs.map((run) => {
      const value = pick(run);
      if (value === undefined) return "";
      const base = standalone && run !== standalone && pick(standalone);
      return figure(value * factor) + (base ? ` [${twoDigits(value / base)}]` : "");
    }),
  ];
  const rows = [
    row("history: CPU s", (run) => run.history.busiest),
    row("idle: % of a core", ({ idle }) => idle.busiest / idle.wallS, 100),
    row("live writes: CPU s", ({ live }) => live.busiest),
    row("live writes: private MiB", ({ live }) => live.peakMB),
    row("live writes: p99 ms", ({ live }) => live.p99Ms),
    row(
      "live writes: bytes between all servers a sample",
      ({ live, brokers }) => (brokers === 1 ? undefined : live.innerKB / live.samples),
      1_024,
    ),
    ...Object.keys(queries).map((title) =>
      row(`${title}: CPU ms`, (run) => run.queries[title]!.busiest, 1_000),
    ),
    row("queries, geometric mean: CPU ms", ({ queryMean }) => queryMean.busiest, 1_000),
    row("the same, all brokers together", ({ queryMean }) => queryMean.all, 1_000),
    row("one broker dead, queries: CPU ms", ({ dead }) => dead?.queryMean.busiest, 1_000),
    row("the same, all survivors together", ({ dead }) => dead?.queryMean.all, 1_000),
    row("one broker dead, live writes: CPU s", ({ dead }) => dead?.live.busiest),
    row("segments: MiB", ({ segmentsMB }) => segmentsMB),
    ["failures", ...runs.map(({ failures }) => whole(failures))],
  ];
  return `## Embedded stores

${whole(sizes.hosts)} hosts have ${whole(history.samples)} samples in ${sizes.hours} hours. Each then writes ${seriesPerHost} series every ${sizes.scrapeS} s for ${sizes.liveS} s.

${markdownTable(
  ["brokers", ...runs.map(({ brokers }) => `${brokers}`)],
  rows.filter((cells) => cells.slice(1).some(Boolean)),
)}`;
}

function figure(value: number): string {
  return value.toLocaleString("en", { maximumSignificantDigits: 3 });
}
