import type { IncomingMessage, ServerResponse } from "node:http";
import { nextQueryTurn } from "@mon/base/node";
import { Labels, type SeriesSamples } from "@mon/promql";
import { histogramAt } from "@mon/promql/histograms";
import { formatNumber, isLabelName } from "@mon/promql/internal";
import { ApiError, HostSeriesSource, parseSelectors, runnerOf } from "@mon/query-node";
import type { Caller } from "@mon/rpc";
import { bitsAt, staleBits } from "../export/format.ts";
import type { PrometheusRoutesDeps } from "./endpoint.ts";
import {
  classicNames,
  type Escaping,
  isClassicMetricName,
  labelNameText,
  metricNameText,
  seriesText,
} from "./exposition.ts";
import { type ExposedSample, encodeFamilies, prefersProtobuf, protobufType } from "./metric-families.ts";
import { Parameters } from "./parameters.ts";
import { refuseAsText, StreamedBody } from "./streamed-body.ts";

interface LastValue {
  readonly labels: Labels;
  readonly timestampMs: number;
  readonly value: ExposedSample["value"];
}

const lookBackMs = 300_000;
const pieceLength = 131_072;
const familySeriesMax = 1_000;

/**
 * Answers `/federate`: the last value of each selected series, in Prometheus's text or Protobuf format. Neither can say that an answer is
 * incomplete, so the scrape fails when something is missing.
 *
 * @see https://prometheus.io/docs/prometheus/latest/federation/
 */
export async function answerFederation(
  deps: PrometheusRoutesDeps,
  request: IncomingMessage,
  response: ServerResponse,
  caller?: Caller,
): Promise<void> {
  const escaping = escapingOf(request.headers.accept ?? "");
  const isProtobuf = prefersProtobuf(request.headers.accept ?? "");
  const type = isProtobuf ? protobufType : "text/plain; version=0.0.4; charset=utf-8";
  const body = new StreamedBody(request, response, `${type}; escaping=${escaping}`);
  try {
    using parameters = await Parameters.of(request);
    using query = runnerOf(deps).begin({
      api: "/federate",
      text: parameters.texts("match[]").join(", "),
      caller,
      signal: body.closed,
      timeoutMs: deps.timeoutMs,
    });
    const values = await query.run(({ signal }) => lastValues(deps, parameters, isProtobuf, signal));
    query.signal.addEventListener("abort", () => query.error !== undefined && response.destroy());
    for (const piece of isProtobuf ? protobufOf(values, escaping) : textOf(values, escaping)) {
      if (body.closed.aborted) return;
      query.noteSending();
      await body.write(piece);
      await nextQueryTurn(query.signal);
    }
    body.end();
  } catch (error) {
    const refusal = ApiError.from(error, deps.timeoutMs);
    if (refusal === undefined || response.headersSent) throw error;
    refuseAsText(response, refusal);
  }
}

/** Returns the last values by metric name. Series that a stale marker has ended are left out. */
async function lastValues(
  deps: PrometheusRoutesDeps,
  parameters: Parameters,
  needsHistograms: boolean,
  signal: AbortSignal,
): Promise<Map<string, LastValue[]>> {
  const untilMs = deps.clock.now();
  const afterMs = untilMs - parameters.duration("max_lookback", lookBackMs);
  const view = deps.source.view();
  const missing = new Set<string>();
  const source = new HostSeriesSource(view, () => nextQueryTurn(signal), missing);
  const found = new Map<string, LastValue>();
  for (const matchers of parseSelectors(parameters.texts("match[]"))) {
    for await (const batch of source.select({
      matchers,
      afterMs,
      untilMs,
      lastOnly: true,
      warn: needsHistograms ? (omission) => void missing.add(omission) : undefined,
      signal,
    })) {
      for (const series of batch) {
        const last = lastValueOf(series);
        if (last !== undefined) found.set(series.labels.key, last);
      }
      if (found.size > deps.samplesMax)
        throw new ApiError("execution", `match[] selects more than ${deps.samplesMax} series: select fewer`);
      await nextQueryTurn(signal);
    }
  }
  const [reason] = [...missing, ...view.missing];
  if (reason !== undefined) throw new ApiError("unavailable", `some data cannot be read now: ${reason}`);
  return Map.groupBy(found.values(), ({ labels }) => labels.get("__name__"));
}

function lastValueOf({ labels, timestampsMs, values, histograms }: SeriesSamples): LastValue | undefined {
  const floatMs = timestampsMs.at(-1) ?? Number.NEGATIVE_INFINITY;
  const run = histograms?.at(-1);
  if (run !== undefined && run.timestampsMs.at(-1)! >= floatMs)
    return {
      labels,
      timestampMs: run.timestampsMs.at(-1)!,
      value: histogramAt(run, run.timestampsMs.length - 1),
    };
  const value = values.at(-1);
  if (value === undefined || (Number.isNaN(value) && bitsAt(values, values.length - 1) === staleBits))
    return undefined;
  return { labels, timestampMs: floatMs, value };
}

/** Yields the metrics in order, with the names that the scraper accepts. A large metric comes in several parts. */
function* metricsOf(
  byName: ReadonlyMap<string, LastValue[]>,
  escaping: Escaping,
): Generator<{ readonly name: string; readonly samples: ExposedSample[] }> {
  const needsClassic = escaping === "underscores";
  const metricNames = classicNames(needsClassic ? byName.keys() : [], isClassicMetricName);
  for (const storedName of [...byName.keys()].sort()) {
    const series = byName.get(storedName)!.sort((a, b) => Labels.compare(a.labels, b.labels));
    const labelNames = classicNames(needsClassic ? labelNamesOf(series) : [], isLabelName);
    for (let at = 0; at < series.length; at += familySeriesMax) {
      const samples = series.slice(at, at + familySeriesMax).map(({ labels, timestampMs, value }) => {
        const all = Array.from(labels, ([label, text]) => [labelNames.get(label) ?? label, text] as const);
        // With `honor_labels`, the empty label keeps the scraper from adding this broker's address.
        if (labels.get("instance") === "") all.push(["instance", ""]);
        return { labels: all, timestampMs, value };
      });
      yield { name: metricNames.get(storedName) ?? storedName, samples };
    }
  }
}

function* protobufOf(byName: ReadonlyMap<string, LastValue[]>, escaping: Escaping): Generator<Uint8Array> {
  // Protobuf needs no quotes, so only the scheme `values` still changes a name here.
  const isEscaped = escaping === "values";
  for (const { name, samples } of metricsOf(byName, escaping))
    yield isEscaped
      ? encodeFamilies(
          metricNameText(name, escaping),
          samples.map((one) => ({
            ...one,
            labels: one.labels.map(([label, text]) => [labelNameText(label, escaping), text]),
          })),
        )
      : encodeFamilies(name, samples);
  yield new Uint8Array(0);
}

function* textOf(byName: ReadonlyMap<string, LastValue[]>, escaping: Escaping): Generator<string> {
  let text = "";
  let [typedName, omittedName] = ["", ""];
  for (const { name, samples } of metricsOf(byName, escaping)) {
    for (const { labels, timestampMs, value } of samples) {
      if (typeof value === "number") {
        if (typedName !== name) text += `# TYPE ${metricNameText(name, escaping)} untyped\n`;
        typedName = name;
        text += `${seriesText(name, labels, escaping)} ${formatNumber(value)} ${timestampMs}\n`;
      } else if (omittedName !== name) {
        text += `# Native histograms of ${metricNameText(name, escaping)} are left out: scrape them in the Protobuf format.\n`;
        omittedName = name;
      }
      if (text.length < pieceLength) continue;
      yield text;
      text = "";
    }
  }
  yield text;
}

function labelNamesOf(series: readonly LastValue[]): Set<string> {
  const names = new Set<string>();
  for (const { labels } of series) for (const [name] of labels) names.add(name);
  return names;
}

function escapingOf(accept: string): Escaping {
  const [, scheme] = /\bescaping=([\w-]+)/.exec(accept) ?? [];
  return scheme === "allow-utf-8" || scheme === "values" ? scheme : "underscores";
}
