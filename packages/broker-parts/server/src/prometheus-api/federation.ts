import type { IncomingMessage, ServerResponse } from "node:http";
import { nextQueryTurn } from "@mon/base/internal";
import { formatNumber, isLabelName, Labels } from "@mon/promql";
import { ApiError, runnerOf } from "@mon/query-node/internal";
import { HostSeriesSource, parseSelectors } from "@mon/query-node/internal-engine";
import type { Caller } from "@mon/rpc";
import { bitsAt, staleBits } from "../export/format.ts";
import type { PrometheusRoutesDeps } from "./endpoint.ts";
import {
  classicNames,
  type Escaping,
  isClassicMetricName,
  metricNameText,
  seriesText,
} from "./exposition.ts";
import { Parameters } from "./parameters.ts";
import { refuseAsText, StreamedBody } from "./streamed-body.ts";

interface LastValue {
  readonly labels: Labels;
  readonly timestampMs: number;
  readonly value: number;
}

const lookBackMs = 300_000;
const pieceLength = 131_072;

/**
 * Answers `/federate`: the last value of each selected series, in Prometheus's text format. The format cannot say that an answer is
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
  const body = new StreamedBody(
    request,
    response,
    `text/plain; version=0.0.4; charset=utf-8; escaping=${escaping}`,
  );
  try {
    using parameters = await Parameters.of(request);
    using query = runnerOf(deps).begin({
      api: "/federate",
      text: parameters.texts("match[]").join(", "),
      caller,
      signal: body.closed,
      timeoutMs: deps.timeoutMs,
    });
    const values = await query.run(({ signal }) => lastValues(deps, parameters, signal));
    query.signal.addEventListener("abort", () => query.error !== undefined && response.destroy());
    for (const piece of textOf(values, escaping)) {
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

/** Returns the last values by metric name. Series that a stale marker has ended are left out, and so are native histograms. */
async function lastValues(
  deps: PrometheusRoutesDeps,
  parameters: Parameters,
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
      floatsOnly: true,
      signal,
    })) {
      for (const { labels, timestampsMs, values } of batch) {
        const value = values.at(-1);
        if (value === undefined || (Number.isNaN(value) && bitsAt(values, values.length - 1) === staleBits))
          continue;
        found.set(labels.key, { labels, timestampMs: timestampsMs.at(-1)!, value });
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

function* textOf(byName: ReadonlyMap<string, LastValue[]>, escaping: Escaping): Generator<string> {
  let text = "";
  const needsClassic = escaping === "underscores";
  const metricNames = classicNames(needsClassic ? byName.keys() : [], isClassicMetricName);
  for (const storedName of [...byName.keys()].sort()) {
    const series = byName.get(storedName)!.sort((a, b) => Labels.compare(a.labels, b.labels));
    const name = metricNames.get(storedName) ?? storedName;
    const labelNames = classicNames(needsClassic ? labelNamesOf(series) : [], isLabelName);
    text += `# TYPE ${metricNameText(name, escaping)} untyped\n`;
    for (const { labels, timestampMs, value } of series) {
      const all = Array.from(labels, ([label, text]) => [labelNames.get(label) ?? label, text] as const);
      // With `honor_labels`, the empty label keeps the scraper from adding this broker's address.
      if (labels.get("instance") === "") all.push(["instance", ""]);
      text += `${seriesText(name, all, escaping)} ${formatNumber(value)} ${timestampMs}\n`;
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
