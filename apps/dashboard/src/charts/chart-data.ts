import type { PromqlResult, ResultSeries, Statistics } from "../api/promql.ts";
import type { Notation } from "../i18n/unit.ts";
import type { Interval } from "../time/time-range.ts";
import { notableLines } from "./notable.ts";
import { type LineStyle, lineStyle } from "./palette.ts";
import type { Grid } from "./step.ts";

/** The value of a line at one timestamp. The line is interrupted at `null`, and drawn across `undefined`. */
export type ChartValue = number | null | undefined;

export interface ChartLine {
  readonly name: string;
  /** One value for each of the chart's timestamps. */
  readonly values: readonly ChartValue[];
  /** By default they are computed from the values. */
  readonly statistics?: Statistics | undefined;
  /** The name of the line with which this one is compared. It is drawn faint and dashed in that line's colour. */
  readonly comparedWith?: string;
  readonly notation?: Notation;
}

export interface ChartData {
  /** Ascending timestamps. */
  readonly timesMs: readonly number[];
  readonly lines: readonly ChartLine[];
  /** The extent of the time axis. The default is from the first to the last timestamp. */
  readonly interval?: Interval;
}

export interface StyledLine extends ChartLine {
  readonly style: LineStyle;
}

export function statisticsOf(values: readonly ChartValue[]): Statistics {
  const numbers = values.filter(
    (value): value is number => typeof value === "number" && !Number.isNaN(value),
  );
  if (numbers.length === 0) return { last: undefined, min: undefined, mean: undefined, max: undefined };
  return {
    last: numbers.at(-1),
    min: numbers.reduce((a, b) => Math.min(a, b)),
    mean: numbers.reduce((a, b) => a + b) / numbers.length,
    max: numbers.reduce((a, b) => Math.max(a, b)),
  };
}

/** Returns the figures of a line or a series, preferably those that the broker has computed. */
export function figuresOf({ values, statistics }: Pick<ChartLine, "values" | "statistics">): Statistics {
  return statistics ?? statisticsOf(values);
}

/** Returns the time of a line's last value if it ends before its chart. One empty step may only be a late sample. */
export function endOf({ values, comparedWith }: ChartLine, timesMs: readonly number[]): number | undefined {
  const last = values.findLastIndex((value) => typeof value === "number");
  const gaps = values.slice(last + 1).filter((value) => value === null).length;
  return gaps > 1 && comparedWith === undefined ? timesMs[last] : undefined;
}

/** Why a chart has no values. */
export type EmptyReason =
  | { readonly kind: "noSeries" | "notFinite" | "noResult" | "filtered" | "oneSample" | "notRead" }
  | { readonly kind: "ended"; readonly lastSampleMs: number }
  | { readonly kind: "shortRange"; readonly intervalMs: number };

/** Explains a result, for the case that its chart is empty. */
export function emptyReasonOf(
  result: (PromqlResult & { readonly interval?: Interval }) | undefined,
): EmptyReason | undefined {
  if (result === undefined) return undefined;
  const { query, series, sampling, interval } = result;
  if (series.length > 0)
    return { kind: series.some(({ values }) => values.some(Number.isFinite)) ? "filtered" : "notFinite" };
  if (sampling === undefined) return { kind: "noResult" };
  const { lastSampleMs, intervalMs } = sampling;
  if (lastSampleMs === 0) return { kind: "noSeries" };
  const rangesMs = Array.from(
    query.matchAll(/\[(\d+)([smh])\]/g),
    ([, count, unit]) => Number(count) * 1_000 * 60 ** "smh".indexOf(unit!),
  );
  if (lastSampleMs + intervalMs < (interval?.startMs ?? 0)) return { kind: "ended", lastSampleMs };
  if (rangesMs.some((rangeMs) => rangeMs < 2 * intervalMs)) return { kind: "shortRange", intervalMs };
  return { kind: intervalMs === 0 && rangesMs.length > 0 ? "oneSample" : "noResult" };
}

/** Gives each line a style. Of more than `linesMax` lines, the most notable remain, with their comparisons. */
export function styledLines(lines: readonly ChartLine[], linesMax: number): StyledLine[] {
  const all = lines.filter(({ comparedWith }) => comparedWith === undefined);
  const names = new Set(all.map(({ name }) => name));
  const own = notableLines(all, linesMax);
  const compared = (line: ChartLine, index: number): StyledLine => ({
    ...line,
    style: { ...lineStyle(index), dash: [4, 4] },
  });
  // A series that existed only in the earlier period has no line to follow.
  const orphans = lines.filter(({ comparedWith }) => comparedWith !== undefined && !names.has(comparedWith));
  return [
    ...own.flatMap((line, index) => [
      { ...line, style: lineStyle(index) },
      ...lines.filter(({ comparedWith }) => comparedWith === line.name).map((each) => compared(each, index)),
    ]),
    ...orphans.slice(0, linesMax - own.length).map((line, index) => compared(line, own.length + index)),
  ];
}

/** Returns the timestamps of a grid. */
export function timesOf({ startMs, endMs, stepMs }: Grid): number[] {
  return Array.from({ length: Math.ceil((endMs - startMs) / stepMs) + 1 }, (_, index) =>
    Math.min(endMs, startMs + index * stepMs),
  );
}

/** Places the samples of a series on a grid. Steps without a finite value are gaps. */
export function valuesOn(grid: Grid, { timesMs, values }: ResultSeries): ChartValue[] {
  const placed: ChartValue[] = timesOf(grid).map(() => null);
  for (const [at, timeMs] of timesMs.entries()) {
    const index = Math.ceil((timeMs - grid.startMs) / grid.stepMs);
    if (index >= 0 && index < placed.length && Number.isFinite(values[at])) placed[index] = values[at];
  }
  return placed;
}

export function lineOf(name: string, grid: Grid, series: ResultSeries): ChartLine {
  return { name, values: valuesOn(grid, series), statistics: series.statistics };
}

/** Returns a function that names a series by the values of the labels that tell it apart from the others. */
export function seriesNamer(
  all: readonly ResultSeries[],
  fallback: string,
): (labels: ResultSeries["labels"]) => string {
  const names = [...new Set(all.flatMap(({ labels }) => Object.keys(labels)))];
  const rank = (name: string): number => -["__name__", "instance", "__host__"].indexOf(name);
  const distinct = (chosen: readonly string[]): number =>
    new Set(all.map(({ labels }) => JSON.stringify(chosen.map((name) => labels[name])))).size;
  // A label is left out if it adds nothing to those before it, as a host's region adds nothing to its name.
  const telling: string[] = [];
  let groups = 1;
  for (const name of names.sort((a, b) => rank(a) - rank(b) || a.localeCompare(b))) {
    const next = distinct([...telling, name]);
    if (next > groups) telling.push(name);
    groups = next;
  }
  return (labels) => telling.flatMap((name) => labels[name] ?? []).join(" · ") || fallback;
}

/** Returns the index of the timestamp that is nearest to `atMs`. */
export function nearestIndex(timesMs: readonly number[], atMs: number): number {
  const after = timesMs.findIndex((timeMs) => timeMs >= atMs);
  if (after === -1) return timesMs.length - 1;
  return after > 0 && atMs - timesMs[after - 1]! < timesMs[after]! - atMs ? after - 1 : after;
}

/** Whether two values differ by more than a rounding error. uPlot loops forever on an axis that spans only such an error. */
export function varies(min: number, max: number): boolean {
  return max - min > 1e-11 * Math.abs(max);
}
