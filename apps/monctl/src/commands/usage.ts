import { type GetUsageResponse, type Usage, type UsageCount, UsageOrder } from "@mon/proto";
import { type Command, Option } from "commander";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { parseInstant } from "../instant.ts";
import { selectedMetrics, withSuggestions } from "../metric-suggestions.ts";
import type { Style } from "../output.ts";
import { forecastDocument, forecastText } from "../retention-view.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatInstant } from "../time.ts";
import { counted, formatBytes, formatNumber } from "../units.ts";
import type { View } from "../view.ts";

const orders = { series: UsageOrder.SERIES, rate: UsageOrder.RATE, bytes: UsageOrder.BYTES } as const;
const dimensions = ["metric", "label", "host", "job"] as const;

type Dimension = (typeof dimensions)[number];

interface UsageOptions {
  by?: Dimension;
  sort: keyof typeof orders;
  limit: string;
  since?: string;
  until?: string;
}

const limitMax = 10_000;
/** Counting may take longer than other calls. The broker ends it after `query.timeoutMs`. */
const timeoutMsMin = 120_000;

/** Adds `usage`: shows which series use the most storage. */
export function addUsage(program: Command, choose: Choose): void {
  program
    .command("usage")
    .summary("which metrics, labels, hosts and jobs take the space")
    .description(
      "Shows series, samples a second and estimated bytes by metric, label, host and job, and which have grown most: the last 24 hours " +
        "are compared with the 24 hours before, unless you give --since. Copies on several brokers count once. It also forecasts the space that each retention rule will need.",
    )
    .argument("[selector]", 'only series like these: name{label="value"}')
    .addOption(new Option("--by <what>", "only this list").choices(dimensions))
    .addOption(
      new Option("--sort <figure>", "the order of the lists").choices(Object.keys(orders)).default("series"),
    )
    .option("--limit <n>", "rows in each list", "10")
    .option("--since <time>", "show what has grown since this time, such as 8h or 2026-01-31T23:00")
    .option("--until <time>", "with --since: the later time (default: now)")
    .addHelpText(
      "after",
      examples(
        "monctl usage",
        "monctl usage --by metric --sort bytes --limit 30",
        "monctl usage http_requests_total --by label",
        "monctl usage --by job --since 12h --until 6h",
        "monctl usage --json | jq .grown.metrics",
      ),
    )
    .action((selector: string | undefined, options: UsageOptions) =>
      choose(commonFormats, (context) =>
        showOnce(context, () => fetchUsage(context, selector ?? "", options)),
      ),
    );
}

async function fetchUsage(context: Context, selector: string, options: UsageOptions): Promise<View> {
  const limit = Number(options.limit);
  if (!/^\d+$/.test(options.limit) || limit < 1 || limit > limitMax)
    throw new MonctlError("MONCTL_USAGE", `expected --limit from 1 to ${limitMax}, got "${options.limit}"`);
  const times = timesOf(context, options);
  const broker = await context.broker();
  const timeoutMs = Math.max(context.settings.timeoutMs, timeoutMsMin);
  const answer = await broker.usage.getUsage(
    {
      selector,
      limit,
      order: orders[options.sort],
      beforeMs: BigInt(times?.[0] ?? 0),
      afterMs: BigInt(times?.[1] ?? 0),
    },
    { ...broker.call, timeoutMs },
  );
  if (
    (times !== undefined && answer.compared === undefined) ||
    (options.by === "job" && answer.jobs === undefined)
  )
    throw new MonctlError("MONCTL_FAILURE", "--since and --by job need a broker of 0.5 or newer");
  const all = dimensions.filter((by) => by !== "job" || answer.jobs !== undefined);
  const view = usageView(answer, options.by === undefined ? all : [options.by], times);
  return await withSuggestions(context, selectedMetrics([selector]), view);
}

type Times = readonly [beforeMs: number, afterMs: number];

function timesOf({ now, output }: Context, { since, until }: UsageOptions): Times | undefined {
  if (since === undefined && until !== undefined)
    throw new MonctlError("MONCTL_USAGE", "--until needs --since");
  if (since === undefined) return undefined;
  const parse = (text: string, field: string): number =>
    Math.round(parseInstant(text, now(), field, (note) => output.note(note)));
  const times = [parse(since, "--since"), parse(until ?? "now", "--until")] as const;
  if (times[0] < times[1]) return times;
  throw new MonctlError(
    "MONCTL_USAGE",
    `expected --since before --until, got ${times.map(formatInstant).join(" and ")}`,
  );
}

function usageView(answer: GetUsageResponse, shown: readonly Dimension[], times: Times | undefined): View {
  const { total, missing } = answer;
  const lists = shown.map((by) => ({ by, largest: [], grown: [], count: 0, ...answer[`${by}s`] }));
  const documentOf = (list: "largest" | "grown") =>
    Object.fromEntries(lists.map((one) => [`${one.by}s`, one[list].map(usageDocument)]));
  const isEmpty = (total?.series?.stored ?? 0) === 0;
  return {
    document: {
      total: { ...usageDocument(total), name: undefined },
      ...documentOf("largest"),
      grown: documentOf("grown"),
      ...(times && {
        compared: {
          sinceMs: times[0],
          untilMs: times[1],
          seriesBefore: answer.compared?.yesterday,
          seriesAfter: answer.compared?.today,
        },
      }),
      forecast: forecastDocument(answer),
      bytesAreEstimated: true,
      partial: missing.length > 0,
      missing,
    },
    rows: lists.flatMap(({ by, largest }) => largest.map((usage) => ({ by, ...usageDocument(usage) }))),
    ids: lists[0]!.largest.map(({ name }) => printable(name)),
    notes: [
      ...missing.map((reason) => `the figures may be too low: ${printable(reason)}`),
      ...(isEmpty ? ["no series matches"] : []),
    ],
    table: (options) =>
      isEmpty
        ? ""
        : [
            summaryText(answer),
            ...lists.map(({ by, largest }) => largestTable(by, largest, options)),
            grownText(answer, lists, options, times),
            shown.length > 1 ? forecastText(answer, options) : "",
          ]
            .filter((part) => part !== "")
            .join("\n"),
  };
}

interface TableOptions {
  readonly headers: boolean;
  readonly style: Style;
}

function usageDocument(usage: Usage | undefined): Record<string, unknown> {
  const { series, values } = usage ?? {};
  return {
    name: usage?.name,
    series: series?.stored ?? 0,
    seriesToday: series?.today ?? 0,
    seriesYesterday: series?.yesterday ?? 0,
    ...(values && { values: values.stored, valuesToday: values.today, valuesYesterday: values.yesterday }),
    growth: growthOf(values ?? series),
    samplesPerSecond: Number((usage?.samplesPerSecond ?? 0).toPrecision(6)),
    bytes: Math.round(usage?.bytes ?? 0),
  };
}

function growthOf(count: UsageCount | undefined): number {
  return count === undefined ? 0 : count.today - count.yesterday;
}

function summaryText({ total, metrics, hosts }: GetUsageResponse): string {
  return (
    `${total?.series?.stored} series of ${counted(metrics?.count ?? 0, "metric")} on ${counted(hosts?.count ?? 0, "host")}: ` +
    `${formatNumber(total?.samplesPerSecond ?? 0)} samples/s, about ${formatBytes(total?.bytes ?? 0)}. Sizes are estimates for one copy.\n`
  );
}

function largestTable(by: Dimension, rows: readonly Usage[], { headers, style }: TableOptions): string {
  const figures = [...(by === "label" ? ["VALUES"] : []), "SERIES", "SAMPLES/S", "SIZE"];
  return formatTable(
    [{ title: by.toUpperCase() }, ...figures.map((title) => ({ title, align: "right" as const }))],
    rows.map(({ name, series, values, samplesPerSecond, bytes }) => [
      printable(name) || "(none)",
      ...(by === "label" ? [String(values?.stored)] : []),
      String(series?.stored),
      formatNumber(samplesPerSecond),
      formatBytes(bytes),
    ]),
    { headers, styleHeader: (line) => style("dim", line) },
  );
}

function grownText(
  { total, compared }: GetUsageResponse,
  lists: readonly { readonly by: Dimension; readonly grown: readonly Usage[] }[],
  { headers, style }: TableOptions,
  times: Times | undefined,
): string {
  const rows = lists.flatMap(({ by, grown }) =>
    grown.map(({ name, series, values }) => {
      const count = values ?? series;
      const change = `+${growthOf(count)} ${by === "label" ? "values" : "series"}`;
      return [`${by} ${printable(name) || "(none)"}`, String(count?.yesterday), String(count?.today), change];
    }),
  );
  const [before, after] = times?.map(formatInstant) ?? [];
  const totals =
    times === undefined
      ? ""
      : `${compared?.yesterday} series were being written at ${before}, and ${compared?.today} at ${after}.\n`;
  if (rows.length === 0)
    return times === undefined ? "Nothing has grown since yesterday.\n" : `${totals}Nothing has grown.\n`;
  if (times === undefined && total?.series?.yesterday === 0)
    return "All of these series are new since yesterday.\n";
  return (
    totals +
    formatTable(
      [
        { title: times === undefined ? "GROWN SINCE YESTERDAY" : "GROWN" },
        { title: times === undefined ? "YESTERDAY" : "BEFORE", align: "right" },
        { title: times === undefined ? "TODAY" : "AFTER", align: "right" },
        { title: "GROWTH" },
      ],
      rows,
      { headers, styleHeader: (line) => style("dim", line) },
    )
  );
}
