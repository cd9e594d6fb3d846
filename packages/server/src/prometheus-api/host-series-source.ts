import {
  hostLabels,
  hostMatchers,
  type Labels,
  type SelectEstimate,
  type SelectRequest,
  type SeriesSamples,
  type SeriesSource,
} from "@mon/promql";
import { type QueryView, queryLatest } from "@mon/query";
import {
  baseRuleHostId,
  type HostRuns,
  type LatestSample,
  type Matcher,
  type SampleSelector,
  samplesIn,
  selectSamples,
  seriesKey,
  type TimeRange,
} from "@mon/store";
import { ContinuedSeries } from "./continued-series.ts";

/** Series that are handed on at once: the query lets others run in between. */
const seriesAtOnce = 1_000;
/** Series that an estimate names, and hosts that it reads. */
const examplesMax = 10;
const probesMax = 3;
/** A batch with either is large enough. */
const gatheredMin = { series: 250, samples: 20_000 } as const;

/**
 * The series of hosts, as PromQL sees them: with the metric's name as `__name__`, and the host's id as `instance` where a series has no
 * such label.
 */
export class HostSeriesSource implements SeriesSource {
  readonly #view: QueryView;
  readonly #breathe: () => Promise<void>;
  readonly #missing: Set<string>;

  /** @param missing - gets what may be missing of what was read, for people */
  constructor(view: QueryView, breathe: () => Promise<void>, missing: Set<string>) {
    this.#view = view;
    this.#breathe = breathe;
    this.#missing = missing;
  }

  async *select(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    for (const matchers of hostMatchers(request.matchers)) {
      yield* gathered(
        request.lastOnly ? this.#selectLast(matchers, request) : this.#selectRange(matchers, request),
      );
    }
  }

  /** Series are counted in the index; samples are estimated from those of one metric of a few hosts. */
  async estimate(request: SelectRequest): Promise<SelectEstimate> {
    let series = 0;
    const examples: Labels[] = [];
    const probes: SampleSelector[] = [];
    for (const matchers of hostMatchers(request.matchers)) {
      const selector = this.#selectorOf(matchers, request);
      for await (const { hostId, series: own } of this.#view.series(selector)) {
        series += own.length;
        for (const one of own.slice(0, examplesMax - examples.length)) examples.push(hostLabels(hostId, one));
        if (probes.length === probesMax) continue;
        const named = [...matchers, { label: "__name__", type: "=", value: own[0]!.name } as const];
        const reduction = {
          keep: "ends",
          endMs: 0,
          stepMs: 0,
          rangeMs: selector.range.endMs - selector.range.startMs + 1,
        } as const;
        probes.push({ ...selector, matchers: named, hostIds: [hostId], reduction });
      }
    }
    const counts: number[] = [];
    for (const probe of probes)
      for await (const { runs } of selectSamples(this.#view, probe))
        for (const run of runs) counts.push(samplesIn(run));
    const mean = counts.reduce((sum, count) => sum + count, 0) / Math.max(counts.length, 1);
    return { series, samples: Math.round(series * mean), examples };
  }

  /** Hosts come in the order of their ids, so the pieces of only one base id of rules are held at a time. */
  async *#selectRange(
    matchers: readonly Matcher[],
    request: SelectRequest,
  ): AsyncGenerator<readonly SeriesSamples[]> {
    const continued = new ContinuedSeries();
    let heldId: string | undefined;
    for await (const host of selectSamples(this.#view, this.#selectorOf(matchers, request))) {
      const baseId = baseRuleHostId(host.hostId);
      if (baseId !== heldId) yield* continued.take(seriesAtOnce);
      heldId = baseId;
      yield* this.#samplesOf(host, continued);
    }
    yield* continued.take(seriesAtOnce);
  }

  /** Newest values are kept ready; only series that went on after the instant asked for are read. */
  async *#selectLast(
    matchers: readonly Matcher[],
    { afterMs, untilMs, signal }: SelectRequest,
  ): AsyncGenerator<readonly SeriesSamples[]> {
    const control = { breathe: this.#breathe, ...(signal && { signal }) };
    const newer = new Map<string, Set<string>>();
    const continued = new ContinuedSeries();
    for (let after: string | undefined; ; ) {
      const { hosts, next } = await queryLatest(
        this.#view,
        { matchers, seenSinceMs: rangeOf(afterMs, untilMs).startMs, ...(after !== undefined && { after }) },
        control,
      );
      let found: SeriesSamples[] = [];
      for (const { hostId, samples } of hosts) {
        const isContinued = baseRuleHostId(hostId) !== undefined;
        for (const sample of samples) {
          if (sample.timestampMs > untilMs) {
            const keys = newer.get(hostId) ?? new Set();
            newer.set(hostId, keys.add(seriesKey(sample)));
          } else if (sample.timestampMs > afterMs) {
            const timestampsMs = arrayOf(sample.timestampMs);
            const series = { labels: hostLabels(hostId, sample), timestampsMs, values: lastValueOf(sample) };
            if (isContinued) continued.add(series);
            else found.push(series);
          }
          if (found.length < seriesAtOnce) continue;
          yield found;
          found = [];
        }
      }
      yield found;
      if (next === undefined) break;
      after = next;
    }
    if (newer.size > 0) {
      const selector = this.#selectorOf(matchers, { afterMs, untilMs, ...(signal && { signal }) });
      for await (const host of selectSamples(this.#view, { ...selector, hostIds: [...newer.keys()] })) {
        const keys = newer.get(host.hostId);
        const runs = host.runs.filter(({ series }) => keys?.has(seriesKey(series)));
        yield* this.#samplesOf({ ...host, runs }, continued);
      }
    }
    yield* continued.take(seriesAtOnce);
  }

  #selectorOf(
    matchers: readonly Matcher[],
    { afterMs, untilMs, reduction, signal }: Omit<SelectRequest, "matchers" | "lastOnly">,
  ): SampleSelector {
    return { matchers, range: rangeOf(afterMs, untilMs), reduction, ...(signal && { signal }) };
  }

  /** @param continued - gets the series of rules instead, which may go on under another id */
  *#samplesOf({ hostId, runs, missing }: HostRuns, continued: ContinuedSeries): Generator<SeriesSamples[]> {
    for (const reason of missing) this.#missing.add(reason);
    for (let begin = 0; begin < runs.length; begin += seriesAtOnce) {
      const batch = runs
        .slice(begin, begin + seriesAtOnce)
        .map(({ series, timestampsMs, values, skipped }) => ({
          labels: hostLabels(hostId, series),
          ...{ timestampsMs, values, skipped },
        }));
      if (baseRuleHostId(hostId) === undefined) yield batch;
      else for (const piece of batch) continued.add(piece);
    }
  }
}

/** Joins the small batches of single hosts: each batch costs the engine as much as a thousand samples. */
async function* gathered(
  batches: AsyncIterable<readonly SeriesSamples[]>,
): AsyncGenerator<readonly SeriesSamples[]> {
  let all: SeriesSamples[] = [];
  let samples = 0;
  for await (const batch of batches) {
    for (const series of batch) {
      all.push(series);
      samples += series.values.length;
    }
    if (all.length < gatheredMin.series && samples < gatheredMin.samples) continue;
    yield all;
    [all, samples] = [[], 0];
  }
  if (all.length > 0) yield all;
}

/** The value of a sample: of a NaN all bits, since Prometheus's stale marker is one. */
function lastValueOf({ value, nan }: LatestSample): Float64Array {
  return nan === undefined ? arrayOf(value) : new Float64Array(Uint32Array.of(nan.low, nan.high).buffer);
}

/** Several times as fast as `Float64Array.of`. */
function arrayOf(value: number): Float64Array {
  const array = new Float64Array(1);
  array[0] = value;
  return array;
}

/** Stores have both ends in a range; times are whole milliseconds. */
function rangeOf(afterMs: number, untilMs: number): TimeRange {
  return { startMs: Math.floor(afterMs) + 1, endMs: Math.floor(untilMs) };
}
