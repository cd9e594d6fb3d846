import { setImmediate as nextTurn } from "node:timers/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import type { FindChangesRequest } from "@mon/proto";
import { Kind } from "@mon/store";
import { HostSeriesSource } from "../prometheus-api/host-series-source.ts";
import { callError } from "../prometheus-api/long-call.ts";
import { parseSelectors, SeriesSelection } from "../prometheus-api/series-selection.ts";
import { completeness } from "../services/completeness.ts";
import type { QueryDeps } from "../services/query-deps.ts";
import { type ChangesResponse, rankedResponse } from "./change-response.ts";
import { Comparison } from "./comparison.ts";
import { type Descriptions, isCounter } from "./counters.ts";
import type { Periods } from "./profile.ts";
import { affordableSeries, sampledView, surveyOf } from "./survey.ts";

/** The dependencies of {@link findChanges}. */
export interface ChangeDeps
  extends Pick<
    QueryDeps,
    "source" | "limiter" | "samplesMax" | "timeoutMs" | "clock" | "clockProblem" | "draining"
  > {
  readonly descriptions: { read(signal: AbortSignal): Promise<Descriptions> };
}

const groupLimit = { default: 20, max: 100 } as const;
const seriesLimit = { default: 5, max: 20 } as const;
/** The shortest default baseline. It holds 12 samples of a series that is scraped every five minutes. */
const baselineMsMin = 3_600_000;
/** The number of samples that are examined before yielding to the event loop. They take a few milliseconds. */
const workPerTurn = 500_000;
/** The fixed cost of examining a series, expressed in samples. */
const workPerSeries = 1_000;
const reasonsMax = 20;

/** Answers `ChangeService.FindChanges`, within the limits of a query. */
export async function findChanges(
  deps: ChangeDeps,
  request: FindChangesRequest,
  gone: AbortSignal,
): Promise<ChangesResponse> {
  const { timeoutMs } = deps;
  const periods = periodsOf(request, Math.floor(deps.clock.now()));
  const limits = {
    groups: limitOf("limit", request.limit, groupLimit),
    series: limitOf("series_limit", request.seriesLimit, seriesLimit),
  };
  const timeout = AbortSignal.timeout(timeoutMs);
  const signal = AbortSignal.any([gone, deps.draining, timeout]);
  let leave: (() => void) | undefined;
  try {
    leave = await deps.limiter.wait(signal);
    return await compare(deps, request.selector, periods, limits, signal);
  } catch (error) {
    if (timeout.aborted)
      throw new ConnectError(
        `the comparison took longer than ${timeoutMs} ms: give a selector or a shorter window, or raise query.timeoutMs`,
        Code.DeadlineExceeded,
      );
    throw signal.aborted
      ? new ConnectError("the call was cancelled, or the broker is stopping", Code.Unavailable)
      : callError(error, timeoutMs);
  } finally {
    leave?.();
  }
}

async function compare(
  deps: ChangeDeps,
  selector: string,
  periods: Periods,
  limits: { readonly groups: number; readonly series: number },
  signal: AbortSignal,
): Promise<ChangesResponse> {
  const { samplesMax } = deps;
  const { baselineStartMs, startMs, endMs } = periods;
  const selectors = parseSelectors(selector.trim() === "" ? [] : [selector]);
  const view = deps.source.view();
  const scope = { range: { startMs: baselineStartMs, endMs }, signal };
  const survey = await surveyOf(view, new SeriesSelection(selectors), scope);
  const descriptions = await deps.descriptions.read(signal);
  const affordable = await affordableSeries(view, survey, samplesMax, scope);
  let sampled = affordable < survey.seriesCount;

  const missing = new Set<string>();
  const source = new HostSeriesSource(
    sampled ? sampledView(view, survey, affordable) : view,
    nextTurn,
    missing,
  );
  const read = {
    matchers: selectors[0] ?? [],
    afterMs: baselineStartMs - 1,
    untilMs: endMs,
    lastOnly: false,
    signal,
  };
  const comparison = new Comparison(periods, limits.series);
  const counters = new Map<string, boolean>();
  let samples = 0;
  let work = 0;
  reading: for await (const batch of source.select(read, survey.shared)) {
    for (const series of batch) {
      samples += series.values.length;
      if (samples > samplesMax) break reading;
      const name = series.labels.get("__name__");
      if (!counters.has(name))
        counters.set(name, isCounter(name, survey.kinds.get(name) ?? Kind.unspecified, descriptions));
      comparison.add(series, counters.get(name)!);
      work += workPerSeries + series.values.length;
      if (work < workPerTurn) continue;
      work = 0;
      await nextTurn();
      signal.throwIfAborted();
    }
  }

  const { examined, withBaseline } = comparison.counts;
  const reasons = [...missing, ...view.missing].slice(0, reasonsMax);
  if (samples > samplesMax) {
    sampled = true;
    reasons.push(`some hosts were not examined, because query.samplesMax (${samplesMax}) was reached`);
  }
  if (examined > 0 && withBaseline === 0)
    reasons.push("no series has samples in the period before the window");
  return Object.assign(rankedResponse(comparison, limits.groups), {
    baselineStartMs: BigInt(baselineStartMs),
    startMs: BigInt(startMs),
    endMs: BigInt(endMs),
    // The index may name series that have no samples in the range.
    seriesTotal: sampled ? Math.max(survey.seriesCount, examined) : examined,
    sampled,
    missing: completeness(deps, reasons).missing,
  });
}

function periodsOf(request: FindChangesRequest, nowMs: number): Periods {
  const startMs = Number(request.startMs);
  const endMs = request.endMs === 0n ? nowMs : Math.min(Number(request.endMs), nowMs);
  if (startMs <= 0 || startMs >= nowMs)
    throw invalid(`expected start_ms to be a time in the past, got ${startMs}`);
  if (endMs <= startMs) throw invalid(`expected end_ms to be after start_ms (${startMs}), got ${endMs}`);
  const baselineMs = Number(request.baselineMs);
  if (baselineMs < 0 || baselineMs > startMs)
    throw invalid(`expected baseline_ms to be from 0 to start_ms (${startMs}), got ${baselineMs}`);
  const baselineStartMs = Math.max(0, startMs - (baselineMs || Math.max(endMs - startMs, baselineMsMin)));
  return { baselineStartMs, startMs, endMs };
}

function limitOf(
  field: string,
  value: number,
  bounds: { readonly default: number; readonly max: number },
): number {
  if (value > bounds.max) throw invalid(`expected ${field} to be at most ${bounds.max}, got ${value}`);
  return value || bounds.default;
}

function invalid(message: string): ConnectError {
  return new ConnectError(message, Code.InvalidArgument);
}
