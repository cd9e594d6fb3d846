import {
  Labels,
  PromqlError,
  type QueryResult,
  queryInstant,
  queryRange,
  type SelectRequest,
  type SeriesSamples,
  type SeriesSource,
  type SeriesValues,
} from "../../src/index.ts";
import { MemorySource } from "./memory-source.ts";
import { type Evaluation, type Load, OtherValue, readScript, type SeriesLine } from "./script.ts";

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
): Promise<{ readonly count: number; readonly failures: Failure[] }> {
  let source = new ScriptSource();
  let count = 0;
  const failures: Failure[] = [];
  for (const command of readScript(text)) {
    if (command.kind === "clear") source = new ScriptSource();
    else if (command.kind === "load") source.load(command);
    else {
      count++;
      source.readsOthers = false;
      const reason = await check(source, command);
      if (reason === undefined) continue;
      failures.push({ line: command.line, query: command.query, reason, needs: needOf(source, reason) });
    }
  }
  return { count, failures };
}

/** Returns the unsupported feature that explains a query's failure, if there is one. */
function needOf({ readsOthers }: ScriptSource, reason: string): string | undefined {
  if (readsOthers || reason.includes("native histograms")) return "native histograms";
  const [, newer] = /(\S+) is not supported: it is newer/.exec(reason) ?? [];
  return newer === undefined ? undefined : `${newer}, newer than Prometheus 2.42`;
}

/** The series of a script. Non-float values are not returned, but the source records when a query selects them. */
class ScriptSource implements SeriesSource {
  readonly #numbers = new MemorySource();
  readonly #others = new MemorySource();
  readsOthers = false;

  load({ intervalMs, series, asNative }: Load): void {
    for (const { labels, values } of series) {
      const name = labels.get("__name__");
      const native = labels.with("le", "").with("__name__", name.replace(/_bucket$/, ""));
      for (const [index, value] of values.entries()) {
        if (value === undefined) continue;
        if (value instanceof OtherValue) this.#others.add(labels, index * intervalMs, 0);
        else this.#numbers.add(labels, index * intervalMs, value);
        if (asNative && name.endsWith("_bucket")) this.#others.add(native, index * intervalMs, 0);
      }
    }
  }

  async *select(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    for await (const _ of this.#others.select(request)) this.readsOthers = true;
    yield* this.#numbers.select(request);
  }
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
  const middle = series.flatMap(({ labels, timestampsMs, values }) => {
    const index = timestampsMs.indexOf(startMs);
    return index < 0 ? [] : [{ labels, points: [[startMs, values[index]!] as const] }];
  });
  const instant = result.samples.map(({ labels, value }) => ({
    labels,
    points: [[startMs, value] as const],
  }));
  const reason = difference(instant, middle, false);
  return reason === undefined ? undefined : `as a range query: ${reason}`;
}

function wrongNotes({ warnings, infos }: QueryResult, { expectations }: Evaluation): string | undefined {
  for (const { type, match, text } of expectations) {
    const notes = type.endsWith("warn") ? warnings : type.endsWith("info") ? infos : undefined;
    if (notes === undefined) continue;
    const isFound =
      match === "any"
        ? notes.length > 0
        : notes.some((note) => (match === "msg" ? note === text : new RegExp(text).test(note)));
    if (isFound === type.startsWith("no_")) return `expected ${type} ${text}, got ${JSON.stringify(notes)}`;
  }
  return undefined;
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
      ? result.samples.map(({ labels, value }) => ({ labels, points: [[startMs, value] as const] }))
      : result.series.map(({ labels, timestampsMs, values }) => ({
          labels,
          points: [...timestampsMs].map((timestampMs, i) => [timestampMs, values[i]!] as const),
        }));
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
  readonly points: readonly (readonly [timeMs: number, value: number])[];
};

function valuesOf(
  series: readonly SeriesLine[],
  { startMs, stepMs }: { readonly startMs: number; readonly stepMs: number },
  most = Number.POSITIVE_INFINITY,
): Points[] {
  return series.flatMap(({ labels, values }) => {
    const points = values
      .slice(0, most)
      .flatMap((value, i) =>
        value === undefined
          ? []
          : [[startMs + i * stepMs, value instanceof OtherValue ? Number.MIN_VALUE : value] as const],
      );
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
          ([timeMs, value], j) => timeMs === other.points[j]![0] && isClose(value, other.points[j]![1]),
        )
      );
    });
  if (isEqual) return undefined;
  const shown = (all: readonly Points[]): string =>
    all.map(({ labels, points }) => `${labels} ${points.map(([, value]) => value).join(" ")}`).join("; ");
  return `expected ${shown(expected)}, got ${shown(got)}`;
}

/** Compares with the same tolerance as Prometheus's own runner. */
function isClose(a: number, b: number): boolean {
  if (a === b || (Number.isNaN(a) && Number.isNaN(b))) return true;
  const distance = Math.abs(a - b);
  return distance < 1e-6 * Number.MIN_VALUE || distance / (Math.abs(a) + Math.abs(b)) < 1e-6;
}
