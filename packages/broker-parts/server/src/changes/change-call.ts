import { Code, ConnectError } from "@connectrpc/connect";
import type { SelectRequest } from "@mon/promql";
import type { FindChangesRequest } from "@mon/proto";
import {
  type Attempt,
  affordableSeries,
  type ChangesResponse,
  type Compared,
  type CompareInput,
  evaluateTask,
  outlineOf,
  type Periods,
  parseSelectors,
  runnerOf,
  SeriesSelection,
  type StoredSeries,
  sampledView,
  storedSeriesOf,
  surveyOf,
  timedOut,
} from "@mon/query-node";
import type { Caller } from "@mon/rpc";
import type { Kind } from "@mon/store";
import { type Descriptions, isCounter } from "../metric-metadata/kinds.ts";
import { callError } from "../prometheus-api/long-call.ts";
import { completeness } from "../services/completeness.ts";
import type { QueryDeps } from "../services/query-deps.ts";

/** The dependencies of {@link findChanges}. */
export interface ChangeDeps
  extends Pick<
    QueryDeps,
    "source" | "limiter" | "samplesMax" | "timeoutMs" | "clock" | "clockProblem" | "draining" | "runner"
  > {
  readonly descriptions: { read(signal: AbortSignal): Promise<Descriptions> };
}

const groupLimit = { default: 20, max: 100 } as const;
const seriesLimit = { default: 5, max: 20 } as const;
/** The shortest default baseline. It holds 12 samples of a series that is scraped every five minutes. */
const baselineMsMin = 3_600_000;
const reasonsMax = 20;

/** Answers `ChangeService.FindChanges`, within the limits of a query. */
export async function findChanges(
  deps: ChangeDeps,
  request: FindChangesRequest,
  signal: AbortSignal,
  caller?: Caller,
): Promise<ChangesResponse> {
  const { timeoutMs } = deps;
  const periods = periodsOf(request, Math.floor(deps.clock.now()));
  const limits = {
    groups: limitOf("limit", request.limit, groupLimit),
    series: limitOf("series_limit", request.seriesLimit, seriesLimit),
  };
  using query = runnerOf(deps).begin({
    api: "FindChanges",
    text: request.selector,
    caller,
    signal,
    timeoutMs,
  });
  try {
    return await query.run((attempt) => compare(deps, request, periods, limits, attempt));
  } catch (error) {
    if (query.signal.reason === timedOut)
      throw new ConnectError(
        `the comparison took longer than ${timeoutMs} ms: give a selector or a shorter window, or raise query.timeoutMs`,
        Code.DeadlineExceeded,
      );
    throw signal.aborted || deps.draining.aborted
      ? new ConnectError("the call was cancelled, or the broker is stopping", Code.Unavailable)
      : callError(error, timeoutMs);
  }
}

async function compare(
  deps: ChangeDeps,
  { selector, baselineMs }: FindChangesRequest,
  periods: Periods,
  limits: { readonly groups: number; readonly series: number },
  attempt: Attempt,
): Promise<ChangesResponse> {
  const { samplesMax } = deps;
  const { startMs, endMs } = periods;
  const selectors = parseSelectors(selector.trim() === "" ? [] : [selector]);
  const input = { matchers: selectors[0] ?? [], periods, mayShorten: baselineMs === 0n, limits, samplesMax };
  const { value, missing, sampledFrom } = await examine(deps, new SeriesSelection(selectors), input, attempt);

  const { examined, withBaseline } = value.counts;
  const reasons = missing.slice(0, reasonsMax);
  if (value.isCutShort)
    reasons.push(`some hosts were not examined, because query.samplesMax (${samplesMax}) was reached`);
  if (examined > 0 && withBaseline === 0)
    reasons.push("no series has samples in the period before the window");
  if (value.periods.startMs > startMs)
    reasons.push(
      "there is too little data before the window, so the start of the data is the baseline, and was not examined",
    );
  return Object.assign(value.response, {
    baselineStartMs: BigInt(value.periods.baselineStartMs),
    startMs: BigInt(value.periods.startMs),
    endMs: BigInt(endMs),
    // The index may name series that have no samples in the range.
    seriesTotal: Math.max(sampledFrom ?? 0, examined),
    sampled: sampledFrom !== undefined,
    missing: completeness(deps, reasons).missing,
  });
}

interface Examined {
  readonly value: Compared;
  readonly missing: readonly string[];
  /** The number of selected series, if only some of them were examined. */
  readonly sampledFrom?: number | undefined;
}

/** Listing all series costs nearly as much as comparing them, so they are surveyed only if they do not fit or have ended long ago. */
async function examine(
  deps: ChangeDeps,
  selection: SeriesSelection,
  input: Omit<CompareInput, "counters">,
  attempt: Attempt,
): Promise<Examined> {
  const { signal } = attempt;
  const descriptions = await deps.descriptions.read(signal);
  const evaluate = (
    stored: StoredSeries,
    kinds: ReadonlyMap<string, Kind>,
    expectedSeries?: number,
  ): Promise<Examined> => {
    const counters = new Map(
      Array.from(kinds, ([name, kind]) => [name, isCounter(name, kind, descriptions)]),
    );
    const task = { name: "changes", input: { ...input, counters, expectedSeries } } as const;
    return evaluateTask(runnerOf(deps), attempt, task, stored);
  };
  const view = deps.source.view();
  const outline = await outlineOf(view, selection, signal);
  const whole = outline && (await evaluate(storedSeriesOf(view), outline.kinds, outline.seriesCount));
  if (whole?.value.isCutShort === false) return whole;

  const scope = { range: { startMs: input.periods.baselineStartMs, endMs: input.periods.endMs }, signal };
  const survey = await surveyOf(view, selection, scope);
  const affordable = await affordableSeries(view, survey, input.samplesMax, scope);
  const isSampled = affordable < survey.seriesCount;
  const stored = storedSeriesOf(isSampled ? sampledView(view, survey, affordable) : view);
  const source = { select: (read: SelectRequest) => stored.source.select(read, survey.shared) };
  const { value, missing } = await evaluate({ ...stored, source }, survey.kinds);
  return { value, missing, sampledFrom: isSampled || value.isCutShort ? survey.seriesCount : undefined };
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
