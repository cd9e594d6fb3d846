import { twoDigits, whole } from "../figures.ts";
import { geometricMean } from "../queries/fleet/page.ts";
import { markdownTable } from "../table.ts";
import { both, type Pair, type Results, type Run } from "./measure.ts";
import { broadQueryName } from "./queries.ts";
import { intervalMs } from "./values.ts";

export function renderKubernetes(run: Run, results: Results, peer: string): string {
  const { liveSeries, samples, queries, problems, endedSeries, redisMemory } = results;
  const costRows = queries.map(({ name, firstMs, medianMs, cpuSeconds }) => [
    name,
    firstMs.map(whole).join(" / "),
    medianMs.map(whole).join(" / "),
    ratioText(medianMs),
    cpuSeconds.map((seconds) => whole(seconds * 1_000)).join(" / "),
  ]);
  const agreement = run.comparesResults ? ` All results of PromQL equal those of ${peer}.` : "";
  return [
    `A simulated cluster has ${run.nodes} nodes with ${run.podsPerNode} pods each, and replaces ${run.churnPercent} % of the pods every hour. cAdvisor, kubelets,
node_exporters, kube-state-metrics, three API servers and the pods expose ${whole(liveSeries)} live series, which are scraped every ${intervalMs / 1_000} s.
Both servers get the same ${whole(samples)} samples by remote write at the same time: ${run.hours} h of history in blocks, and then ${run.liveMinutes} min of single
scrapes at full speed. They have their default limits and no cache of results, and mon's starter rules are off.`,
    ...((run.brokers ?? 1) > 1
      ? [
          `mon has ${run.brokers} brokers, of which the first gets all requests. Its figures are the sums for all of them.`,
        ]
      : []),
    ...(endedSeries > 0
      ? [`Before that, each server gets one sample of ${whole(endedSeries)} series of pods that have ended.`]
      : []),
    markdownTable(["", "mon", peer, "ratio"], summaryOf(run, results)),
    ...(redisMemory === undefined
      ? []
      : [
          `The costs of mon include those of Redis, which holds ${whole(redisMemory.usedBytes / 2 ** 20)} MiB in the end, and held ${whole(redisMemory.peakBytes / 2 ** 20)} MiB at its peak.`,
        ]),
    `${run.waits ? "The history and the single scrapes each include their background work, and the queries begin after it." : "The queries begin a few seconds after loading, without a restart or a wait for background work."} The mean and the worst leave out
"${broadQueryName}". ${run.rules ? "Each rule expression is evaluated once, after the queries, and the last peak includes them." : "The rule expressions were not measured, because their file was missing."}`,
    "## Each query",
    `Each cell has the figures of mon and of ${peer}. Each of ${run.rounds} rounds asks both servers in turn. The rounds after the first give
the median time and the mean CPU time.`,
    markdownTable(["", "first, ms", "median, ms", "ratio", "CPU, ms"], costRows),
    problems.length === 0
      ? `No request failed, and no response of mon was partial.${agreement}`
      : `## Problems\n\n${problems.map((problem) => `- ${problem}`).join("\n")}`,
  ].join("\n\n");
}

function summaryOf({ rules }: Run, results: Results): string[][] {
  const broad = results.queries.find(({ name }) => name === broadQueryName)!;
  const others = results.queries.filter((query) => query !== broad);
  const worst = others.reduce((a, b) => (ratioOf(b.medianMs) > ratioOf(a.medianMs) ? b : a));
  const means = both([0, 1], (side) => geometricMean(others.map(({ medianMs }) => medianMs[side]!)));
  const mebibytes = (bytes: number): string => whole(bytes / 2 ** 20);
  const row = (title: string, pair: Pair | undefined, format: (value: number) => string): string[][] =>
    pair === undefined ? [] : [[title, ...both(pair, format), ratioText(pair)]];
  return [
    ...row(`${others.length} queries: geometric mean, ms`, means, whole),
    ...row(`the worst of them (${worst.name}), ms`, worst.medianMs, whole),
    ...row("the first query after loading, ms", results.queries[0]!.firstMs, whole),
    ...row(`${rules?.length} rule expressions, CPU seconds`, results.rulesCpuSeconds, twoDigits),
    ...row(`"${broadQueryName}", CPU seconds`, broad.cpuSeconds, twoDigits),
    ...row("peak resident MiB while loading", results.loadPeakBytes, mebibytes),
    ...row("peak resident MiB after the queries", results.peakBytes, mebibytes),
    ...row("loading, CPU seconds", results.loadCpuSeconds, twoDigits),
    ...row("of these until the end of the history", results.historyCpuSeconds, twoDigits),
  ];
}

function ratioOf([mon, peer]: Pair): number {
  return mon / peer;
}

/** In a small run, the peer's CPU time may be below the resolution of the clock. */
function ratioText(pair: Pair): string {
  return pair[1] === 0 ? "" : twoDigits(ratioOf(pair));
}
