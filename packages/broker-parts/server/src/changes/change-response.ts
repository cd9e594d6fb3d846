import type { MessageInitShape } from "@bufbuild/protobuf";
import { Labels, parse } from "@mon/promql";
import { type ChangedSeriesSchema, ChangeKind, type FindChangesResponseSchema } from "@mon/proto";
import type { Comparison } from "./comparison.ts";
import type { ChangedSeries, RankedGroup } from "./ranking.ts";

export type ChangesResponse = MessageInitShape<typeof FindChangesResponseSchema>;

const kinds: Readonly<Record<ChangedSeries["kind"], ChangeKind>> = {
  rose: ChangeKind.ROSE,
  fell: ChangeKind.FELL,
  appeared: ChangeKind.APPEARED,
  stopped: ChangeKind.STOPPED,
};

/** The sample intervals in the range of a `rate`. It needs two samples, also when one is late. */
const intervalsPerRate = 2.5;

/** Returns the lists and counts of a response. @param limit - the number of hosts and of metrics */
export function rankedResponse({ hosts, metrics, counts }: Comparison, limit: number): ChangesResponse {
  const [topHosts, topMetrics] = [hosts.top(limit), metrics.top(limit)];
  const listed = [...new Set([...topHosts, ...topMetrics].flatMap(({ series }) => series))].sort(
    (a, b) => b.score - a.score || Labels.compare(a.labels, b.labels),
  );
  const indexes = new Map(listed.map((series, index) => [series, index]));
  const groupMessage = (group: RankedGroup) => ({
    ...group,
    series: group.series.map((one) => indexes.get(one)!),
  });
  return {
    hosts: topHosts.map(groupMessage),
    metrics: topMetrics.map(groupMessage),
    series: listed.map(seriesMessage),
    seriesExamined: counts.examined,
    seriesSparse: counts.sparse,
    seriesChanged: counts.changed,
    hostsChanged: hosts.changedCount,
    metricsChanged: metrics.changedCount,
  };
}

function seriesMessage(series: ChangedSeries): MessageInitShape<typeof ChangedSeriesSchema> {
  const { labels, isRate, score, before, during, chart } = series;
  const selector = selectorOf(labels);
  const rateMinutes = Math.max(1, Math.round((intervalsPerRate * chart.intervalMs) / 60_000 + 0.25));
  return {
    host: labels.get("instance"),
    metric: labels.get("__name__"),
    labels: Array.from(labels.nameless.with("instance", ""), ([name, value]) => ({ name, value })),
    expression: isRate ? `rate(${selector}[${rateMinutes}m])` : selector,
    isRate,
    kind: kinds[series.kind],
    score,
    ...(before !== undefined && { before }),
    ...(during !== undefined && { during }),
    sinceMs: BigInt(series.sinceMs),
    points: [...chart.points],
    pointsStartMs: BigInt(chart.startMs),
    stepMs: BigInt(chart.stepMs),
  };
}

/** Writes the name before the braces unless PromQL would read it as something else, as it would `a.b` or `inf`. */
function selectorOf(labels: Labels): string {
  const name = labels.get("__name__");
  const selector = `${name}${labels.nameless}`;
  try {
    if (/^[\w:]+$/.test(name) && parse(selector)) return selector;
  } catch {
    // The name is a keyword or a number.
  }
  return labels.toString();
}
