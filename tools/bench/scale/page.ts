import { ranged, twoDigits, whole } from "../figures.ts";
import { seriesPerHost } from "../queries/fleet/workload.ts";
import { spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import type { RunResult } from "./run.ts";

/** Returns the results as Markdown. */
export function renderScale(results: readonly RunResult[]): string {
  const columns = Map.groupBy(results, ({ brokers }) => brokers);
  const runs = results.length / columns.size;
  return [
    `Every number of brokers gets the same work, and result caches are off. Writes go to the brokers in turn, and all queries go to one of
them. Figures are those of the busiest broker, unless a row says otherwise. A ratio compares it with a standalone broker in the same run.
${runs > 1 ? `Figures and ratios are medians of ${runs} runs, and brackets hold the range of a ratio.` : "The figures are from one run."}`,
    sectionOf(columns),
  ].join("\n\n");
}

/** @param columns - the runs of each number of brokers, in their order */
function sectionOf(columns: ReadonlyMap<number, readonly RunResult[]>): string {
  const allRuns = [...columns.values()];
  const { sizes, queries, history } = allRuns[0]![0]!;
  const standalone = columns.get(1);
  const row = (title: string, pick: (run: RunResult) => number | undefined, factor = 1): string[] => [
    title,
    ...allRuns.map((runs) => {
      const values = runs.flatMap((run) => pick(run) ?? []);
      if (values.length === 0) return "";
      const median = figure(spread(values).median * factor);
      const bases = runs === standalone ? undefined : standalone?.map(pick);
      if (!bases?.every(Boolean)) return median;
      return `${median}, ratio ${ranged(spread(values.map((value, i) => value / bases[i]!)), twoDigits)}`;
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
    ["failures", ...allRuns.map((runs) => whole(runs.reduce((sum, { failures }) => sum + failures, 0)))],
  ];
  return `## Results

${whole(sizes.hosts)} hosts have ${whole(history.samples)} samples in ${sizes.hours} hours. Each then writes ${seriesPerHost} series every ${sizes.scrapeS} s for ${sizes.liveS} s.

${markdownTable(
  ["brokers", ...[...columns.keys()].map(String)],
  rows.filter((cells) => cells.slice(1).some(Boolean)),
)}`;
}

function figure(value: number): string {
  return value.toLocaleString("en", { maximumSignificantDigits: 3 });
}
