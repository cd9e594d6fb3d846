import {
  Labels,
  PromqlError,
  type QueryResult,
  queryInstant,
  queryRange,
  type SeriesSource,
  type SeriesValues,
  type VectorSample,
} from "@mon/promql";
import { histogramSamples } from "@mon/promql/histograms";
import { areEqualHistograms, formatHistogram } from "@mon/promql/internal";
import { withCustomBuckets } from "./custom-buckets.ts";
import {
  type Evaluation,
  type Expectation,
  type Load,
  readScript,
  type SeriesLine,
  type Value,
} from "./script.ts";

export interface ScriptSample {
  readonly labels: Labels;
  readonly timestampMs: number;
  readonly value: NonNullable<Value>;
}

/** Returns a source of exactly these samples. The previous source is no longer used. */
export type OpenSource = (samples: readonly ScriptSample[]) => Promise<SeriesSource>;

/** A query that did not give what its script expects. */
export interface Failure {
  readonly line: number;
  readonly query: string;
  readonly reason: string;
  /** The unsupported feature that the query needs, or undefined when it should have passed. */
  readonly needs: string | undefined;
}

/** Runs a script. @returns the number of its queries, and those that failed */
export async function runScript(
  text: string,
  open: OpenSource,
): Promise<{ readonly count: number; readonly failures: Failure[] }> {
  const samples = new Map<string, ScriptSample>();
  let source: SeriesSource | undefined;
  let count = 0;
  const failures: Failure[] = [];
  for (const command of readScript(text)) {
    if (command.kind !== "eval") source = undefined;
    if (command.kind === "clear") samples.clear();
    else if (command.kind === "load") {
      for (const sample of samplesOf(command))
        samples.set(`${sample.timestampMs} ${sample.labels.key}`, sample);
    } else {
      count++;
      source ??= await open([...samples.values()]);
      const reason = await check(source, command);
      if (reason === undefined) continue;
      const needs = /(\S+) is not supported/.exec(reason)?.[1];
      failures.push({ line: command.line, query: command.query, reason, needs });
    }
  }
  return { count, failures };
}

function samplesOf({ series, asNative, intervalMs }: Load): ScriptSample[] {
  return [...series, ...(asNative ? withCustomBuckets(series) : [])].flatMap(({ labels, values }) =>
    values.flatMap((value, i) =>
      value === undefined ? [] : [{ labels, timestampMs: i * intervalMs, value }],
    ),
  );
}

/** @returns what is wrong; undefined when nothing is */
async function check(source: SeriesSource, command: Evaluation): Promise<string | undefined> {
  const { query, startMs, endMs, stepMs, expectations } = command;
  let result: QueryResult;
  try {
    result =
      stepMs === 0
        ? await queryInstant(source, query, startMs)
        : await queryRange(source, query, { startMs, endMs, stepMs });
  } catch (error) {
    if (!(error instanceof PromqlError)) throw error;
    const wanted = expectations.filter(({ type }) => type === "fail");
    if (wanted.length === 0) return `failed: ${error.message}`;
    const wrong = wanted.find(
      ({ match, text }) =>
        (match === "msg" && !error.message.includes(text)) ||
        (match === "regex" && !new RegExp(text).test(error.message)),
    );
    return wrong === undefined ? undefined : `expected the error ${wrong.text}, got ${error.message}`;
  }
  if (expectations.some(({ type }) => type === "fail")) return "expected an error";
  return (
    wrongNotes(result, command) ??
    wrongValues(result, command) ??
    (await wrongInRange(source, result, command))
  );
}

/** An instant query gives the same as the middle of a range query around it. */
async function wrongInRange(
  source: SeriesSource,
  result: QueryResult,
  { query, startMs }: Evaluation,
): Promise<string | undefined> {
  if (result.type !== "vector" || /\b(?:range|step|start|end)\(/.test(query)) return undefined;
  const range = { startMs: startMs - 60_000, endMs: startMs + 60_000, stepMs: 60_000 };
  let series: readonly SeriesValues[];
  try {
    ({ series } = await queryRange(source, query, range));
  } catch (error) {
    // Vector matching may fail at the neighbouring steps.
    if (error instanceof PromqlError && error.code === "PROMQL_FAILED") return undefined;
    throw error;
  }
  const middle = series
    .map(pointsOf)
    .map(({ labels, points }) => ({ labels, points: points.filter(([timeMs]) => timeMs === startMs) }))
    .filter(({ points }) => points.length > 0);
  const reason = difference(
    result.samples.map((sample) => pointOf(sample, startMs)),
    middle,
    false,
  );
  return reason === undefined ? undefined : `as a range query: ${reason}`;
}

function wrongNotes({ warnings, infos }: QueryResult, { expectations }: Evaluation): string | undefined {
  for (const { type, match, text } of expectations) {
    const notes = type.endsWith("warn") ? warnings : type.endsWith("info") ? infos : undefined;
    if (notes === undefined) continue;
    const isFound = notes.some((note) => matches(note, { match, text }));
    const ofType = expectations.filter((other) => other.type === type);
    const unexpected = notes.find((note) => !ofType.some((other) => matches(note, other)));
    if (unexpected !== undefined) return `unexpected ${unexpected}`;
    if (isFound === type.startsWith("no_")) return `expected ${type} ${text}, got ${JSON.stringify(notes)}`;
  }
  return undefined;
}

function matches(note: string, { match, text }: Pick<Expectation, "match" | "text">): boolean {
  return match === "any" || (match === "msg" ? note === text : new RegExp(text).test(note));
}

function wrongValues(result: QueryResult, command: Evaluation): string | undefined {
  const { startMs, endMs, stepMs, expectations, series, scalar } = command;
  const text = expectations.find(({ type }) => type === "string");
  if (text !== undefined) {
    return result.type === "string" && result.value === text.text ? undefined : `expected ${text.text}`;
  }
  if (result.type === "string") return "expected no text";
  if (result.type === "scalar") {
    return scalar !== undefined && isClose(result.value, scalar)
      ? undefined
      : `expected ${scalar}, got ${result.value}`;
  }
  const range = expectations.find(({ type }) => type === "range vector")?.text;
  const [, from, step] = /from (\S+) to \S+ step (\S+)/.exec(range ?? "") ?? [];
  const expected = valuesOf(
    series,
    from === undefined ? { startMs, stepMs } : { startMs: ms(from), stepMs: ms(step!) },
    from === undefined ? Math.floor((endMs - startMs) / (stepMs || 1)) + 1 : undefined,
  );
  const got =
    result.type === "vector"
      ? result.samples.map((sample) => pointOf(sample, startMs))
      : result.series.map(pointsOf);
  return difference(
    expected,
    got,
    expectations.some(({ type }) => type === "ordered"),
  );
}

function ms(duration: string): number {
  const [, count, unit] = /^(\d+)(m|s)$/.exec(duration) ?? ["", "0", "s"];
  return Number(count) * (unit === "m" ? 60_000 : 1_000);
}

type Points = {
  readonly labels: Labels;
  readonly points: readonly (readonly [timeMs: number, value: NonNullable<Value>])[];
};

function pointOf({ labels, value, histogram }: VectorSample, timeMs: number): Points {
  return { labels, points: [[timeMs, histogram ?? value]] };
}

function pointsOf({ labels, timestampsMs, values, histograms }: SeriesValues): Points {
  const points = [
    ...Array.from(timestampsMs, (timeMs, i) => [timeMs, values[i]!] as const),
    ...Array.from(
      histogramSamples(histograms),
      ({ timestampMs, histogram }) => [timestampMs, histogram] as const,
    ),
  ];
  return { labels, points: points.sort(([a], [b]) => a - b) };
}

function valuesOf(
  series: readonly SeriesLine[],
  { startMs, stepMs }: { readonly startMs: number; readonly stepMs: number },
  most = Number.POSITIVE_INFINITY,
): Points[] {
  return series.flatMap(({ labels, values }) => {
    const points = values
      .slice(0, most)
      .flatMap((value, i) => (value === undefined ? [] : [[startMs + i * stepMs, value] as const]));
    return points.length === 0 ? [] : [{ labels, points }];
  });
}

function difference(
  expected: readonly Points[],
  got: readonly Points[],
  isOrdered: boolean,
): string | undefined {
  if (!isOrdered) {
    const byLabels = (a: Points, b: Points): number => Labels.compare(a.labels, b.labels);
    expected = expected.toSorted(byLabels);
    got = got.toSorted(byLabels);
  }
  const isEqual =
    expected.length === got.length &&
    expected.every(({ labels, points }, i) => {
      const other = got[i]!;
      return (
        labels.key === other.labels.key &&
        points.length === other.points.length &&
        points.every(
          ([timeMs, value], j) => timeMs === other.points[j]![0] && isExpected(value, other.points[j]![1]),
        )
      );
    });
  if (isEqual) return undefined;
  const shown = (all: readonly Points[]): string =>
    all
      .map(({ labels, points }) => `${labels} ${points.map(([, value]) => textOf(value)).join(" ")}`)
      .join("; ");
  return `expected ${shown(expected)}, got ${shown(got)}`;
}

function textOf(value: Value): string {
  return typeof value === "object"
    ? `${formatHistogram(value)} (schema ${value.layout.schema}, hint ${value.resetHint})`
    : String(value);
}

function isExpected(expected: Value, got: Value): boolean {
  if (typeof expected === "number" && typeof got === "number") return isClose(expected, got);
  if (typeof expected !== "object" || typeof got !== "object") return false;
  return (
    areEqualHistograms(expected, got, isClose) && (!expected.hasHint || expected.resetHint === got.resetHint)
  );
}

/** Compares with the same tolerance as Prometheus's own runner. */
function isClose(a: number, b: number): boolean {
  if (a === b || (Number.isNaN(a) && Number.isNaN(b))) return true;
  const distance = Math.abs(a - b);
  return distance < 1e-6 * Number.MIN_VALUE || distance / (Math.abs(a) + Math.abs(b)) < 1e-6;
}
