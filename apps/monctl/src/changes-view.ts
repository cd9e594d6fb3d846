import { type ChangedSeries, type ChangeGroup, ChangeKind, type FindChangesResponse } from "@mon/proto";
import { enumWord, jsonNumber } from "./json.ts";
import { labelsDocument } from "./sample.ts";
import { formatSeries } from "./selector.ts";
import { sparkline } from "./sparkline.ts";
import { type Column, formatTable } from "./table.ts";
import { printable } from "./text.ts";
import { formatDuration, formatInstant } from "./time.ts";
import { counted, formatValue, unitFromName } from "./units.ts";
import type { View } from "./view.ts";

/** The values of `changes --by`. */
export const changeGroupings = ["host", "metric"] as const;

export type ChangeGrouping = (typeof changeGroupings)[number];

/** Maximum width of a sparkline, in characters. */
const trendWidthMax = 20;

/** Builds the view of `changes`. The JSON document has both rankings; the other formats have only the one that `by` selects. */
export function changesView(response: FindChangesResponse, by: ChangeGrouping): View {
  const groups = response[`${by}s`];
  const groupDocument = (group: ChangeGroup) => {
    const { name, score, changed, examined } = group;
    return { name, score, changed, examined, series: seriesOf(response, group).map(seriesDocument) };
  };
  const { seriesTotal, seriesExamined, seriesSparse, seriesChanged, sampled, missing } = response;
  return {
    document: {
      baselineStartMs: Number(response.baselineStartMs),
      startMs: Number(response.startMs),
      endMs: Number(response.endMs),
      seriesTotal,
      seriesExamined,
      seriesSparse,
      seriesChanged,
      hostsChanged: response.hostsChanged,
      metricsChanged: response.metricsChanged,
      sampled,
      partial: missing.length > 0,
      missing,
      hosts: response.hosts.map(groupDocument),
      metrics: response.metrics.map(groupDocument),
    },
    rows: groups.map((group) => ({ by, ...groupDocument(group) })),
    ids: groups.map(({ name }) => printable(name)),
    notes: notesOf(response),
    table: ({ headers, style }) => {
      const table = formatTable(columnsOf(by), tableRows(response, groups, by), {
        headers,
        styleHeader: (line) => style("dim", line),
      });
      const summary = headers && seriesExamined > 0 ? summaryText(response) : "";
      return [summary, table].filter((part) => part !== "").join("\n");
    },
  };
}

function seriesOf({ series }: FindChangesResponse, group: ChangeGroup): ChangedSeries[] {
  return group.series.map((index) => series[index]!);
}

function seriesDocument(series: ChangedSeries): Record<string, unknown> {
  return {
    host: series.host,
    name: series.metric,
    labels: labelsDocument(series.labels),
    expression: series.expression,
    isRate: series.isRate,
    change: enumWord(ChangeKind, series.kind),
    score: series.score,
    before: series.before ?? null,
    during: series.during ?? null,
    sinceMs: Number(series.sinceMs),
    points: pointTimesMs(series).map((timeMs, index) => [timeMs, jsonNumber(series.points[index]!)]),
  };
}

function pointTimesMs({ points, pointsStartMs, stepMs }: ChangedSeries): number[] {
  return points.map((_, index) => Number(pointsStartMs) + index * Number(stepMs));
}

function notesOf({
  seriesTotal,
  seriesExamined,
  seriesSparse,
  sampled,
  missing,
}: FindChangesResponse): string[] {
  const notes = missing.map((reason) => `the answer is partial: ${printable(reason)}`);
  if (sampled)
    notes.push(
      `only a sample of ${seriesExamined} of about ${seriesTotal} series was examined: give a selector or a shorter window`,
    );
  else if (seriesExamined === 0) notes.push("no series matches in the window or the baseline");
  if (2 * seriesSparse > seriesExamined)
    notes.push(
      `${seriesSparse} series have too few samples to compare: start later or give a shorter --baseline if they are new, or a longer window or --baseline if they report rarely`,
    );
  return notes;
}

function summaryText(response: FindChangesResponse): string {
  const { seriesChanged, seriesExamined, seriesSparse, hostsChanged } = response;
  const [startMs, endMs] = [Number(response.startMs), Number(response.endMs)];
  if (seriesExamined > 0 && seriesSparse === seriesExamined)
    return `None of ${seriesExamined} series could be compared from ${formatInstant(startMs)} to ${formatInstant(endMs)}.\n`;
  const found =
    seriesChanged === 0
      ? `None of ${seriesExamined} series changed`
      : `${seriesChanged} of ${seriesExamined} series on ${counted(hostsChanged, "host")} changed`;
  const baseline = formatDuration(startMs - Number(response.baselineStartMs));
  return `${found} from ${formatInstant(startMs)} to ${formatInstant(endMs)}, compared with the ${baseline} before.\n`;
}

function columnsOf(by: ChangeGrouping): Column[] {
  const right = (title: string): Column => ({ title, align: "right" });
  return [
    // The broker groups by the label `instance`, which for a scraped host is its id with a port.
    { title: by === "host" ? "INSTANCE" : "METRIC" },
    right("SCORE"),
    right("CHANGED"),
    { title: "TREND" },
    right("BEFORE"),
    right("DURING"),
    right("ONSET"),
    { title: "SERIES" },
  ];
}

/** Returns a row for each series. Only the first row of a group has the group's name and score. */
function tableRows(
  response: FindChangesResponse,
  groups: readonly ChangeGroup[],
  by: ChangeGrouping,
): string[][] {
  const startMs = Number(response.startMs);
  // All sparklines have the same width, so that their bars line up. The shortest series sets it, so that only real gaps are blank.
  const width = Math.min(
    trendWidthMax,
    ...groups.flatMap((group) => seriesOf(response, group).map(({ points }) => points.length - 2)),
  );
  return groups.flatMap((group) =>
    seriesOf(response, group).map((series, index) => {
      const { metric, isRate, before, during } = series;
      const write = (value: number): string => formatValue(value, unitFromName(metric), isRate);
      const onsetMs = Number(series.sinceMs) - startMs;
      const heading = [
        printable(group.name) || "-",
        group.score.toFixed(2),
        `${group.changed}/${group.examined}`,
      ];
      return [
        ...(index === 0 ? heading : ["", "", ""]),
        trendOf(response, series, Math.max(2, width)),
        before === undefined ? "absent" : write(before),
        during === undefined ? "stopped" : write(during),
        formatOnset(onsetMs),
        nameOf(series, by),
      ];
    }),
  );
}

/** Formats a series without the host or metric name that its group already shows. */
function nameOf({ host, metric, labels }: ChangedSeries, by: ChangeGrouping): string {
  if (by === "host") return formatSeries(metric, labels);
  return labels.length === 0 ? printable(host) : `${printable(host)} ${formatSeries("", labels)}`;
}

/** Draws the baseline and the window on one scale, with a bar between them. */
function trendOf(response: FindChangesResponse, series: ChangedSeries, width: number): string {
  const [fromMs, startMs, endMs] = [
    Number(response.baselineStartMs),
    Number(response.startMs),
    Number(response.endMs),
  ];
  const baselineWidth = Math.min(
    width - 1,
    Math.max(1, Math.round((width * (startMs - fromMs)) / (endMs - fromMs))),
  );
  // Points are scaled within their own period, baseline or window, so that the bar is exactly at the window's start.
  const timesMs = pointTimesMs(series);
  const baselinePoints = timesMs.filter((timeMs) => timeMs < startMs).length;
  const places = timesMs.map((_, index) =>
    index < baselinePoints
      ? (baselineWidth * (index + 0.5)) / baselinePoints
      : baselineWidth +
        ((width - baselineWidth) * (index - baselinePoints + 0.5)) / (timesMs.length - baselinePoints),
  );
  const line = sparkline({ timesMs: places, values: series.points }, 0, width, width);
  return `${line.slice(0, baselineWidth)}│${line.slice(baselineWidth)}`;
}

/** Formats the onset of a change. It is only as precise as the points, so from one minute on it is rounded to minutes. */
function formatOnset(onsetMs: number): string {
  const unitMs = Math.abs(onsetMs) < 60_000 ? 1_000 : 60_000;
  const sizeMs = Math.round(Math.abs(onsetMs) / unitMs) * unitMs;
  return sizeMs === 0 ? "0s" : `${onsetMs < 0 ? "-" : "+"}${formatDuration(sizeMs)}`;
}
