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

/** The range of a generated `rate` expression, in sample intervals. It must contain two samples even if one is late. */
const intervalsPerRate = 2.5;

/** Returns the lists and counts of a response. @param limit - the maximum length of each ranking */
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

/** Formats a selector. A name that PromQL would misread before the braces, such as `a.b` or `inf`, becomes a `__name__` matcher. */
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
