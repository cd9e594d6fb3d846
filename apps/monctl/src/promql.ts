import { type Expression, type Labels, PromqlError, parse } from "@mon/promql";
import { typeOf } from "@mon/promql/internal";
import { Kind, type Label } from "@mon/proto";
import { type Context, showOnce } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { type Evaluation, evaluate, type Times } from "./evaluation.ts";
import { latestView } from "./latest.ts";
import { metricSuggestions } from "./metric-suggestions.ts";
import type { QueryOptions } from "./query-options.ts";
import { type Range, resolveRange } from "./range.ts";
import { rangeView, summaryDocument, summaryNotes } from "./range-view.ts";
import { type SampleRow, sampleCsv, sampleCsvHeader, sampleDocument } from "./sample.ts";
import { printable } from "./text.ts";
import type { View } from "./view.ts";

/** Evaluates PromQL: now, or over a range of time when one is given. */
export async function queryPromql(context: Context, query: string, options: QueryOptions): Promise<number> {
  const ofSelectors = {
    "--host": options.host,
    "--agg": options.agg,
    "--max-age": options.maxAge,
    "--latest": options.latest,
  };
  const unused = Object.entries(ofSelectors).find(([, value]) => value !== undefined)?.[0];
  if (unused !== undefined) {
    throw new MonctlError(
      "MONCTL_USAGE",
      `${unused} is for a selector such as up{job="api"}, and the query is an expression`,
      {
        hint: `say it in the query: 'sum(rate(requests_total{instance="web-1"}[5m]))'`,
      },
    );
  }
  const hasRange = [options.start, options.end, options.step, options.points].some(
    (value) => value !== undefined,
  );
  const range = hasRange
    ? resolveRange({ ...options, step: options.step ?? "auto" }, context.now(), (message) =>
        context.output.note(message),
      )
    : undefined;
  const nowMs = context.now();
  const times = range ?? { startMs: nowMs, endMs: nowMs, stepMs: 0 };
  const result = await checkedEvaluation(context, query, times);
  for (const warning of result.warnings) context.output.note(printable(warning));
  const isCount = isCounting(query);
  const { format, quiet } = context.settings;
  const { warnings } = result;
  const show = (view: View): Promise<number> =>
    showOnce(context, async () =>
      warnings.length === 0 ? view : { ...view, document: { ...(view.document as object), warnings } },
    );
  if (range === undefined) await show(instantView(result, nowMs, isCount));
  else if (!quiet && (format === "jsonl" || format === "csv")) await writeLines(context, result);
  else await show(overRange(result, range, options.points ?? false, isCount));
  if (result.series.length === 0)
    for (const note of await metricSuggestions(context, metricsIn(parsed(query, times))))
      context.output.note(note);
  return 0;
}

function parsed(query: string, { startMs, endMs, stepMs }: Times): Expression {
  return parse(query, { stepMs, rangeMs: endMs - startMs });
}

/** Returns the names of the metrics that an expression selects. */
function metricsIn(expression: Expression): string[] {
  switch (expression.kind) {
    case "vectorSelector":
      return expression.matchers
        .filter(({ label, type }) => label === "__name__" && type === "=")
        .map(({ value }) => value);
    case "matrixSelector":
      return metricsIn(expression.selector);
    case "aggregation":
    case "parentheses":
    case "subquery":
    case "unary":
      return metricsIn(expression.body);
    case "binary":
      return [expression.left, expression.right].flatMap(metricsIn);
    case "call":
      return expression.arguments.flatMap(metricsIn);
    default:
      return [];
  }
}

/** Validates a query locally and then evaluates it, so that a mistake has the same message with every broker version. */
async function checkedEvaluation(context: Context, query: string, times: Times): Promise<Evaluation> {
  try {
    const type = typeOf(parsed(query, times));
    if (type === "scalar" || type === "vector") return await evaluate(context, query, times);
    throw new MonctlError(
      "MONCTL_USAGE",
      `the query gives a ${type === "string" ? "string" : "range vector"}, not values`,
      {
        hint: "for the samples of a series write its selector, and --start",
      },
    );
  } catch (error) {
    if (!(error instanceof PromqlError) || error.code === "PROMQL_CANCELLED") throw error;
    const code = error.code === "PROMQL_INVALID" ? "MONCTL_USAGE" : "MONCTL_FAILURE";
    throw new MonctlError(code, error.message, { cause: error });
  }
}

function instantView({ series, summary }: Evaluation, timeMs: number, isCount: boolean): View {
  const rows = series.map(
    ({ labels, values }): SampleRow => ({ ...seriesOf(labels), timeMs, value: values[0]!, isCount }),
  );
  return latestView(rows, summary.partial, summary.missing, timeMs);
}

function overRange({ series, summary }: Evaluation, range: Range, points: boolean, isCount: boolean): View {
  const collected = series.map(({ labels, timestampsMs, values }) => ({
    ...seriesOf(labels),
    timesMs: [...timestampsMs],
    values: [...values],
    isCount,
  }));
  return rangeView(collected, summary, range, points);
}

/** Writes a line for each value, in the same format as the samples of a plain selector. */
async function writeLines({ settings, output }: Context, { series, summary }: Evaluation): Promise<void> {
  const csv = settings.format === "csv";
  if (csv && settings.headers) await output.write(sampleCsvHeader);
  for (const { labels, timestampsMs, values } of series) {
    const identity = seriesOf(labels);
    const lines = Array.from(values, (value, index) => {
      const row = { ...identity, timeMs: timestampsMs[index]!, value };
      return csv ? sampleCsv(row) : `${JSON.stringify(sampleDocument(row))}\n`;
    });
    await output.write(lines.join(""));
  }
  if (!csv) await output.write(`${JSON.stringify({ summary: summaryDocument(summary) })}\n`);
  for (const note of summaryNotes(summary)) output.note(note);
}

/** Whether a query counts series or samples. `count by (__name__)` keeps the name of a metric, but not its unit. */
function isCounting(query: string): boolean {
  const withoutStrings = query.replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/g, "");
  return /(?<![\w:])(?:count|count_values|count_over_time|group|changes|resets)\s*(?:\(|by\b|without\b)/i.test(
    withoutStrings,
  );
}

/** Splits a result's labels into the host, the metric name and the remaining labels. */
function seriesOf(labels: Labels): { host: string; name: string; labels: Label[]; kind: Kind } {
  const others = [...labels].filter(([name]) => name !== "__name__" && name !== "instance");
  return {
    host: labels.get("instance"),
    name: labels.get("__name__"),
    // The cast is safe, because formatting and JSON use only a label's name and value.
    labels: others.map(([name, value]) => ({ name, value }) as Label),
    kind: Kind.UNSPECIFIED,
  };
}
