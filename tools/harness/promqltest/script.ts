import { Labels, parse } from "@mon/promql";
import type { Histogram } from "@mon/promql/histograms";
import { parseDuration, parseHistogramSequence, parseNumber, parseString } from "@mon/promql/internal";

/** The value of a series at one step, or undefined for a gap. */
export type Value = number | ScriptHistogram | "stale" | undefined;

export interface ScriptHistogram extends Histogram {
  /** Whether the script gives the reset hint. Otherwise a result may have any. */
  readonly hasHint?: boolean;
}

export interface SeriesLine {
  readonly labels: Labels;
  readonly values: readonly Value[];
}

export interface Load {
  readonly kind: "load";
  readonly intervalMs: number;
  readonly series: readonly SeriesLine[];
  /** Whether classic histograms are to be loaded as native ones as well. */
  readonly asNative: boolean;
}

/** An expectation about a query other than its values, such as a warning or an error. */
export interface Expectation {
  readonly type: "fail" | "warn" | "info" | "no_warn" | "no_info" | "ordered" | "string" | "range vector";
  readonly match: "any" | "msg" | "regex";
  readonly text: string;
}

export interface Evaluation {
  readonly kind: "eval";
  /** One-based line number. */
  readonly line: number;
  readonly query: string;
  readonly startMs: number;
  readonly endMs: number;
  /** 0 for an instant query. */
  readonly stepMs: number;
  readonly expectations: readonly Expectation[];
  readonly series: readonly SeriesLine[];
  /** The expected value of a scalar. */
  readonly scalar: number | undefined;
}

export type Command = Load | Evaluation | { readonly kind: "clear" };

/** Reads a script in the language of Prometheus's `promqltest`. */
export function readScript(text: string): Command[] {
  const lines = text.split("\n").map((line) => (line.trim().startsWith("#") ? "" : line.trim()));
  const commands: Command[] = [];
  for (let i = 0; i < lines.length; i++) {
    const head = lines[i]!;
    if (head === "") continue;
    const start = i;
    while (i + 1 < lines.length && lines[i + 1] !== "") i++;
    // An empty line may be missing between two commands.
    const next = lines
      .slice(start + 1, i + 1)
      .findIndex((line) => /^(?:clear$|eval[ _]|load[ _])/.test(line));
    if (next >= 0) i = start + next;
    const body = lines.slice(start + 1, i + 1);
    if (head === "clear") commands.push({ kind: "clear" });
    else if (head.startsWith("load")) commands.push(readLoad(head, body));
    else commands.push(readEvaluation(head, body, start + 1));
  }
  return commands;
}

function readLoad(head: string, body: readonly string[]): Load {
  const [command, interval] = head.split(/\s+/);
  return {
    kind: "load",
    intervalMs: durationOf(interval!),
    series: body.map(readSeries),
    asNative: command === "load_with_nhcb",
  };
}

const evaluationPattern =
  /^eval(?:_(fail|warn|info|ordered))?\s+(?:instant\s+(?:at\s+(\S+))?|range\s+from\s+(\S+)\s+to\s+(\S+)\s+step\s+(\S+))\s+(.*)$/;

function readEvaluation(head: string, body: readonly string[], line: number): Evaluation {
  const match = evaluationPattern.exec(head);
  if (match === null) throw new Error(`line ${line}: expected a command, got ${head}`);
  const [, deprecated, at, from, to, step, query] = match;
  const expectations: Expectation[] = [];
  if (deprecated !== undefined) {
    expectations.push({ type: deprecated as Expectation["type"], match: "any", text: "" });
  }
  const series: SeriesLine[] = [];
  let scalar: number | undefined;
  for (const entry of body) {
    if (entry.startsWith("expect ")) expectations.push(readExpectation(entry));
    else if (entry.startsWith("expected_fail")) {
      const [, kind, text] = /^expected_fail_(message|regexp)\s+(.*)$/.exec(entry)!;
      expectations.push({ type: "fail", match: kind === "message" ? "msg" : "regex", text: text! });
    } else if (/^[-+]?(?:[\d.]|inf|nan)/i.test(entry) && !entry.includes("{")) scalar = parseNumber(entry);
    else series.push(readSeries(entry));
  }
  return {
    kind: "eval",
    line,
    query: query!,
    startMs: durationOf(at ?? from ?? "0"),
    endMs: durationOf(at ?? to ?? "0"),
    stepMs: step === undefined ? 0 : durationOf(step),
    expectations,
    series,
    scalar,
  };
}

function readExpectation(entry: string): Expectation {
  const [, type, rest = ""] = /^expect\s+(range vector|\w+)\s*(.*)$/.exec(entry)!;
  const match = /^(msg|regex):\s*(.*)$/.exec(rest);
  const text = match?.[2] ?? rest;
  return {
    type: type as Expectation["type"],
    match: (match?.[1] as "msg" | "regex" | undefined) ?? "any",
    text: /^["`]/.test(text) ? parseString(text) : text,
  };
}

function durationOf(text: string): number {
  return parseDuration(text) ?? Number(text) * 1_000;
}

const seriesPattern = /^([\w:]*)\s*(\{(?!\{)(?:"(?:[^"\\]|\\.)*"|[^"}])*\})?\s*(.*)$/;

function readSeries(entry: string): SeriesLine {
  const [, name = "", braces = "{}", values = ""] = seriesPattern.exec(entry)!;
  const selector = /^\{\s*\}$/.test(braces) ? name : name + braces;
  return {
    labels: labelsOf(selector),
    values: [...values.matchAll(valuePattern)].flatMap(([value]) => readValues(value)),
  };
}

function labelsOf(selector: string): Labels {
  if (selector === "") return Labels.empty;
  const expression = parse(selector);
  if (expression.kind !== "vectorSelector") throw new Error(`expected a series, got ${selector}`);
  return Labels.from(expression.matchers.map(({ label, value }) => [label, value]));
}

const valuePattern = /\{\{.*?\}\}(?:[+-]\{\{.*?\}\})?(?:x\d+)?|\S+/g;
const number = String.raw`[+-]?(?:inf|nan|(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)`;
const numbersPattern = new RegExp(
  String.raw`^(${number})(?:([+-])(${number.replace("[+-]?", "")}))?(?:x(\d+))?$`,
  "i",
);

/** `_`, `stale`, `1`, `1x3` (4 values), `1+2x3` (1 3 5 7), `{{…}}`. */
function readValues(text: string): Value[] {
  if (text.startsWith("{{"))
    return Array.from(parseHistogramSequence(text), (one) => ({
      ...one,
      hasHint: text.includes("counter_reset_hint"),
    }));
  const repeated = /^(_|stale)(?:x(\d+))?$/.exec(text);
  if (repeated !== null) {
    const [, kind, times] = repeated;
    const value = kind === "_" ? undefined : "stale";
    const count = times === undefined ? 1 : Number(times) + (kind === "_" ? 0 : 1);
    return new Array<Value>(count).fill(value);
  }
  const match = numbersPattern.exec(text);
  // Newer scripts have notations for experimental features, such as start timestamps.
  if (match === null) return [undefined];
  const [, first, sign, step = "0", times = "0"] = match;
  const difference = parseNumber(step) * (sign === "-" ? -1 : 1);
  return Array.from(
    { length: Number(times) + 1 },
    (_, i) => parseNumber(first!) + (i === 0 ? 0 : i * difference),
  );
}
