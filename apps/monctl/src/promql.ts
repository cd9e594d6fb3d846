import { create } from "@bufbuild/protobuf";
import {
  hostLabels,
  hostMatchers,
  type Labels,
  PromqlError,
  queryInstant,
  queryRange,
  type SelectRequest,
  type SeriesSamples,
  type SeriesSource,
} from "@mon/promql";
import { Kind, type Label, MatchType, type QuerySummary, QuerySummarySchema } from "@mon/proto";
import type { Matcher } from "@mon/store";
import { type Broker, eachMessageWithin } from "./broker.ts";
import type { QueryOptions } from "./commands/query.ts";
import { type Context, showOnce } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { latestView } from "./latest.ts";
import { type Range, resolveRange } from "./range.ts";
import { rangeView } from "./range-view.ts";
import type { SampleRow } from "./sample.ts";
import { SeriesCollector } from "./series-collector.ts";
import type { View } from "./view.ts";

const matchTypes: Readonly<Record<Matcher["type"], MatchType>> = {
  "=": MatchType.EQUAL,
  "!=": MatchType.NOT_EQUAL,
  "=~": MatchType.REGEXP,
  "!~": MatchType.NOT_REGEXP,
};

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
  const source = new BrokerSource(await context.broker(), context);
  const control = { signal: context.stop };
  return await showOnce(context, async () => {
    try {
      return range === undefined
        ? await instantView(source, query, context.now(), control)
        : await overRange(source, query, range, options.points ?? false, control);
    } catch (error) {
      if (!(error instanceof PromqlError) || error.code === "PROMQL_CANCELLED") throw error;
      const code = error.code === "PROMQL_INVALID" ? "MONCTL_USAGE" : "MONCTL_FAILURE";
      throw new MonctlError(code, error.message, { cause: error });
    }
  });
}

interface Control {
  readonly signal: AbortSignal;
}

async function instantView(
  source: BrokerSource,
  query: string,
  timeMs: number,
  control: Control,
): Promise<View> {
  const result = await queryInstant(source, query, timeMs, control);
  const { partial, missing } = source.summary;
  switch (result.type) {
    case "scalar": {
      const row = { host: "", name: "", labels: [], kind: Kind.UNSPECIFIED, timeMs, value: result.value };
      return latestView([row], partial, missing, timeMs);
    }
    case "vector": {
      const isCount = isCounting(query);
      const rows = result.samples.map(
        ({ labels, value }): SampleRow => ({ ...seriesOf(labels), timeMs, value, isCount }),
      );
      return latestView(rows, partial, missing, timeMs);
    }
    default:
      throw new MonctlError(
        "MONCTL_USAGE",
        `the query gives a ${result.type === "string" ? "text" : "range vector"}, not values`,
        {
          hint: "for the samples of a series write its selector, and --start",
        },
      );
  }
}

async function overRange(
  source: BrokerSource,
  query: string,
  range: Range,
  points: boolean,
  control: Control,
): Promise<View> {
  const { series } = await queryRange(source, query, range, control);
  const collected = series.map(({ labels, timestampsMs, values }) => ({
    ...seriesOf(labels),
    timesMs: [...timestampsMs],
    values: [...values],
    isCount: isCounting(query),
  }));
  return rangeView(collected, { ...source.summary, series: series.length }, range, points);
}

/** Whether a query counts series or samples. `count by (__name__)` keeps the name of a metric, but not its unit. */
function isCounting(query: string): boolean {
  const withoutStrings = query.replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/g, "");
  return /(?<![\w:])(?:count|count_values|count_over_time|group|changes|resets)\s*(?:\(|by\b|without\b)/i.test(
    withoutStrings,
  );
}

/** A result's labels as monctl shows a series: the host apart. */
function seriesOf(labels: Labels): { host: string; name: string; labels: Label[]; kind: Kind } {
  const others = [...labels].filter(([name]) => name !== "__name__" && name !== "instance");
  return {
    host: labels.get("instance"),
    name: labels.get("__name__"),
    // Formatting and JSON take nothing else of a label.
    labels: others.map(([name, value]) => ({ name, value }) as Label),
    kind: Kind.UNSPECIFIED,
  };
}

/** Reads series from a broker. */
export class BrokerSource implements SeriesSource {
  readonly #broker: Broker;
  readonly #context: Context;
  /** What the answers said of themselves, together. */
  summary: QuerySummary = create(QuerySummarySchema);

  constructor(broker: Broker, context: Context) {
    this.#broker = broker;
    this.#context = context;
  }

  async *select({ matchers, afterMs, untilMs }: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    for (const conditions of hostMatchers(matchers)) {
      const request = {
        matchers: conditions.map(({ label, type, value }) => ({ label, type: matchTypes[type], value })),
        startMs: BigInt(Math.floor(afterMs) + 1),
        endMs: BigInt(Math.floor(untilMs)),
      };
      const collector = new SeriesCollector(Number.POSITIVE_INFINITY);
      for await (const message of eachMessageWithin(this.#context.settings.timeoutMs, (silence) =>
        this.#broker.query.queryRange(request, { signal: AbortSignal.any([this.#context.stop, silence]) }),
      )) {
        collector.add(message);
        if (message.summary !== undefined) this.#note(message.summary);
      }
      yield collector.series.map(({ host, name, labels, timesMs, values }) => ({
        labels: hostLabels(host, { name, labels }),
        timestampsMs: Float64Array.from(timesMs),
        values: Float64Array.from(values),
      }));
    }
  }

  #note({ samplesRead, partial, missing, ageMs }: QuerySummary): void {
    this.summary = create(QuerySummarySchema, {
      samplesRead: this.summary.samplesRead + samplesRead,
      partial: this.summary.partial || partial,
      missing: [...new Set([...this.summary.missing, ...missing])],
      ageMs: Math.max(this.summary.ageMs, ageMs),
    });
  }
}
