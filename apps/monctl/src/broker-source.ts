import { create } from "@bufbuild/protobuf";
import { mergeSeries, type SelectRequest, type SeriesSamples, type SeriesSource } from "@mon/promql";
import { hostLabels, hostMatchers } from "@mon/promql/internal";
import { ExportFormat, MatchType, type QuerySummary, QuerySummarySchema } from "@mon/proto";
import type { Matcher } from "@mon/store";
import { type Broker, eachMessageWithin } from "./broker.ts";
import type { Context } from "./context.ts";
import { exportedHistograms } from "./exported-histograms.ts";
import { ofHistograms } from "./matchers.ts";
import { SeriesCollector } from "./series-collector.ts";

const matchTypes: Readonly<Record<Matcher["type"], MatchType>> = {
  "=": MatchType.EQUAL,
  "!=": MatchType.NOT_EQUAL,
  "=~": MatchType.REGEXP,
  "!~": MatchType.NOT_REGEXP,
};

/** Reads series from a broker, for queries that monctl evaluates itself. It buffers all series of a selector in memory. */
export class BrokerSource implements SeriesSource {
  readonly #broker: Broker;
  readonly #context: Context;
  /** The combined summaries of all responses so far. */
  summary: QuerySummary = create(QuerySummarySchema);

  constructor(broker: Broker, context: Context) {
    this.#broker = broker;
    this.#context = context;
  }

  async *select({ matchers, afterMs, untilMs }: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    const range = { startMs: BigInt(Math.floor(afterMs) + 1), endMs: BigInt(Math.floor(untilMs)) };
    let hasHistograms = false;
    const pieces: SeriesSamples[] = [];
    for (const conditions of hostMatchers(matchers)) {
      const request = {
        matchers: conditions.map(({ label, type, value }) => ({ label, type: matchTypes[type], value })),
        ...range,
      };
      const { metrics } = await this.#broker.query.listMetrics(
        { matchers: [...request.matchers, ofHistograms] },
        this.#broker.call,
      );
      hasHistograms ||= metrics.some(({ hasNativeHistograms }) => hasNativeHistograms);
      const collector = new SeriesCollector(Number.POSITIVE_INFINITY);
      for await (const message of eachMessageWithin(this.#context.settings.timeoutMs, (silence) =>
        this.#broker.query.queryRange(request, { signal: AbortSignal.any([this.#context.stop, silence]) }),
      )) {
        collector.add(message);
        if (message.summary !== undefined) this.#note(message.summary);
      }
      for (const { host, name, labels, timesMs, values } of collector.series) {
        pieces.push({
          labels: hostLabels(host, { name, labels }),
          timestampsMs: Float64Array.from(timesMs),
          values: Float64Array.from(values),
        });
      }
    }
    if (hasHistograms) for await (const piece of this.#histograms(matchers, range)) pieces.push(piece);
    yield Array.from(Map.groupBy(pieces, ({ labels }) => labels.key).values(), mergeSeries);
  }

  /** `QueryRange` returns only floats, so histograms come from an export. The former has already reported what is missing. */
  #histograms(
    matchers: readonly Matcher[],
    range: { readonly startMs: bigint; readonly endMs: bigint },
  ): AsyncIterable<SeriesSamples> {
    const conditions = matchers.map(
      ({ label, type, value }) => JSON.stringify(label) + type + JSON.stringify(value),
    );
    const request = {
      selectors: [`{${conditions}}`],
      ...range,
      format: ExportFormat.JSON_LINES,
      allowPartial: true,
    };
    const { settings, stop } = this.#context;
    return exportedHistograms(
      eachMessageWithin(settings.timeoutMs, (silence) =>
        this.#broker.export.export(request, { signal: AbortSignal.any([stop, silence]) }),
      ),
    );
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
