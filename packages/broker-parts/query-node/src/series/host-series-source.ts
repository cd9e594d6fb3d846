import { nextQueryTurn } from "@mon/base/node";
import type { Labels, SelectRequest, SeriesSamples, SeriesSource } from "@mon/promql";
import {
  hostLabels,
  hostMatchers,
  type JoinedRun,
  joinParts,
  mixedWarning,
  type SelectEstimate,
  valueCountOf,
} from "@mon/promql/internal";
import type { OpenedShare, QueryView } from "@mon/query";
import { streamLatest } from "@mon/query";
import {
  compileMatchers,
  type HostRuns,
  type Matcher,
  type SampleSelector,
  type SeriesRun,
  type TimeRange,
} from "@mon/store";
import type { HostShare, RangeSelection } from "@mon/store/internal";
import {
  HeldMemory,
  type Inventory,
  isHistogramPart,
  isListed,
  type LatestSample,
  partLabel,
  type Querier,
  Slabs,
  type SnapshotRequest,
  type StoreSnapshot,
  samplesIn,
  wholeSeriesKey,
  wholeSeriesOf,
  withoutJoinedTargets,
} from "@mon/store/internal";
import type { ReplicaReads } from "./replica-reads.ts";
import {
  type Position,
  SeriesMerger,
  type SplitSeries,
  type StoredBatch,
  type UnmergedSeries,
} from "./series-merger.ts";
import { SharedInstances } from "./shared-instances.ts";
import {
  findSharedInstances,
  findSplitSeries,
  hasInstanceLabels,
  sharedInstancesOfTargets,
} from "./split-series.ts";

/** Maximum number of series per batch. The query yields to the event loop between batches. */
const seriesAtOnce = 1_000;
/** The engine reuses the arrays of this many series, which matters where each has only one value. */
const lastValuesAtOnce = 256;
/** The number of example series in an estimate, and the number of hosts that it samples. */
const examplesMax = 10;
const probesMax = 3;
/** Small batches are combined until they reach either of these sizes. */
const gatheredMin = { series: 250, samples: 20_000 } as const;
/**
 * Unless the store's targets show that no series needs merging, a selection up to this size, at most 16 MB of samples, is read
 * completely before it is merged. For a larger one the index is consulted to find those series, which costs little in comparison.
 */
const readAheadMax = { series: 20_000, samples: 1_000_000 } as const;
/** The number of samples read ahead before yielding to the event loop. */
const samplesPerTurn = 200_000;
/** The number of values of histograms that are reassembled before yielding to the event loop. */
const joinedPerTurn = 500_000;

/** At an older time, last values do not help: live series have newer ones, and those of ended series may have left memory. */
const lastValuesAgeMsMax = 3_600_000;

const onlyFloats: Matcher = { label: partLabel, type: "=", value: "" };

/** The samples that a consumer has borrowed. */
interface Loan {
  /** Returns the memory of all batches so far to the store. */
  release?: (() => void) | undefined;
}

/** One reader's view of the stored series. */
export interface StoredSeries {
  readonly source: SeriesSource;
  /** Returns readable descriptions of the data that could not be read so far. */
  readonly missing: () => readonly string[];
  /** Lets another thread read the same series from the store's files. It gives undefined if they must be read from `source`. */
  readonly snapshot?: (
    request: SelectRequest & Pick<SnapshotRequest, "instanceShard">,
  ) => Promise<StoreSnapshot | undefined>;
  /** The hosts to which `source` is limited, and to which the reader of a snapshot must limit itself. */
  readonly hostIds?: readonly string[] | undefined;
  /** Whether replicas may be read, here and by the brokers that get shares. By default they may not. */
  readonly replicas?: ReplicaReads | undefined;
  /** Assigns the hosts of some reads to the brokers that can evaluate them. It gives undefined if they must be read from `source`. */
  readonly shares?:
    | ((reads: readonly SelectRequest[], signal: AbortSignal) => Promise<readonly HostShare[] | undefined>)
    | undefined;
}

/** @param hostIds - the hosts to read, sorted; by default all */
export function storedSeriesOf(
  view: OpenedShare["view"],
  hostIds?: readonly string[],
  replicas?: ReplicaReads,
): StoredSeries & { readonly source: HostSeriesSource } {
  const missing = new Set<string>();
  const isDivisible = hostIds === undefined && "shares" in view;
  return {
    source: new HostSeriesSource(replicas?.viewOf(view) ?? view, nextQueryTurn, missing, hostIds, Date.now),
    replicas,
    missing: () => [...missing, ...view.missing],
    hostIds,
    shares: isDivisible
      ? async (reads, signal) => view.shares?.(reads.flatMap(selectionsOf), signal)
      : undefined,
    async snapshot(request) {
      const { afterMs, untilMs, lastOnly, instanceShard, memory, signal } = request;
      if (lastOnly || !("snapshot" in view)) return undefined;
      return await view.snapshot({
        selectors: alternativesOf(request),
        range: rangeOf(afterMs, untilMs),
        hostIds,
        instanceShard,
        memory,
        signal,
      });
    },
  };
}

function selectionsOf(request: SelectRequest): RangeSelection[] {
  const range = rangeOf(request.afterMs, request.untilMs);
  return alternativesOf(request).map((matchers) => ({ matchers, range }));
}

/**
 * The series of hosts, as PromQL sees them: with the metric's name as `__name__`, and the host's id as `instance` where a series has no
 * such label. Stored series whose labels are then equal are merged into one: those of a pod that has moved to another node, of a host
 * that has changed its protocol, and of rules, which continue under a new id every hour.
 */
export class HostSeriesSource implements SeriesSource {
  readonly #view: QueryView | Querier;
  readonly #breathe: (signal?: AbortSignal) => Promise<void>;
  readonly #missing: Set<string>;
  readonly #now: () => number;
  readonly #scope: Pick<SampleSelector, "hostIds">;

  /**
   * @param missing - collects readable reasons why the data may be incomplete
   * @param hostIds - the hosts to read, sorted; by default all
   * @param now - without it, the store's last values serve instant selectors of any age
   */
  constructor(
    view: QueryView | Querier,
    breathe: (signal?: AbortSignal) => Promise<void>,
    missing: Set<string>,
    hostIds?: readonly string[],
    now: () => number = () => Number.NEGATIVE_INFINITY,
  ) {
    this.#now = now;
    this.#scope = hostIds === undefined ? {} : { hostIds };
    this.#view = view;
    this.#breathe = breathe;
    this.#missing = missing;
  }

  /** @param known - the complete shared instances of the selection, from a caller that has already listed its series */
  select(request: SelectRequest, known?: SharedInstances): AsyncGenerator<readonly SeriesSamples[]> {
    return gathered(this.#merged(request, known));
  }

  lend(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    const loan: Loan = {};
    return gathered(this.#merged(request, undefined, loan), loan);
  }

  /** Series are counted in the index; samples are estimated from those of one metric of a few hosts. */
  async estimate(request: SelectRequest): Promise<SelectEstimate> {
    let series = 0;
    const examples: Labels[] = [];
    const probes: SampleSelector[] = [];
    for (const matchers of alternativesOf(request)) {
      const selector = this.#selectorOf(matchers, request);
      for await (const { hostId, series: stored } of this.#view.series(selector)) {
        const own = wholeSeriesOf(stored);
        series += own.length;
        for (const one of own.slice(0, examplesMax - examples.length)) examples.push(hostLabels(hostId, one));
        if (probes.length === probesMax || own.length === 0) continue;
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
      for await (const { runs } of this.#view.select(probe))
        for (const run of runs) if (isListed(run.series)) counts.push(samplesIn(run));
    const mean = counts.reduce((sum, count) => sum + count, 0) / Math.max(counts.length, 1);
    return { series, samples: Math.round(series * mean), examples };
  }

  async *#merged(
    request: SelectRequest,
    known: SharedInstances | undefined,
    loan: Loan = {},
  ): AsyncGenerator<readonly SeriesSamples[]> {
    using held = new HeldMemory(request.memory);
    const shared = known ?? new SharedInstances(held.hold);
    const ahead: StoredBatch[] = [];
    const size = { series: 0, samples: 0 };
    let samplesAtTurn = 0;
    let merger: SeriesMerger | undefined;
    using _ = { [Symbol.dispose]: () => merger?.close() };
    for await (const batch of this.#stored(request, shared)) {
      if (shared.isComplete && shared.values.size === 0) {
        loan.release = batch.release;
        yield batch.series;
        continue;
      }
      if (merger !== undefined) {
        for (const series of merger.add(batch)) yield series;
        continue;
      }
      ahead.push(batch);
      size.series += batch.series.length;
      for (const series of batch.series) size.samples += valueCountOf(series);
      if (size.samples - samplesAtTurn > samplesPerTurn) {
        samplesAtTurn = size.samples;
        await this.#breathe(request.signal);
      }
      if (size.series <= readAheadMax.series && size.samples <= readAheadMax.samples) continue;
      merger = new SeriesMerger(await this.#splitSeries(request, shared), request.memory);
      // The merger knows all shared instances, so no more are collected.
      shared.stop();
      yield* mergedBy(merger, ahead.splice(0));
    }
    merger ??= new SeriesMerger({ instances: shared.values }, request.memory);
    yield* mergedBy(merger, ahead);
    yield* merger.finish();
    if (merger.unmerged.ends.size > 0) yield* this.#unreduced(request, merger.unmerged);
  }

  /** @param soFar - has at least the series that were already read */
  async #splitSeries(request: SelectRequest, soFar: SharedInstances): Promise<SplitSeries> {
    const known = soFar.isComplete ? soFar : undefined;
    const selectors = alternativesOf(request).map((matchers) => this.#selectorOf(matchers, request));
    const view = this.#view;
    using held = new HeldMemory(request.memory);
    const isForLatest = this.#usesLastValues(request);
    const ofTargets = selectors.map((selector) => ({ ...selector, isForLatest }));
    const found =
      known ?? ("targets" in view ? await sharedInstancesOfTargets(view, ofTargets, held.hold) : undefined);
    // Series that all take their `instance` from their host's id differ from each other.
    if (found === undefined && !soFar.hasLabels && !(await hasInstanceLabels(this.#view, selectors)))
      return { instances: new Set() };
    const breathe = (): Promise<void> => this.#breathe(request.signal);
    const shared = found ?? (await findSharedInstances(this.#view, selectors, breathe, held.hold));
    return await findSplitSeries(this.#view, selectors, shared, breathe, held.hold);
  }

  #usesLastValues({ lastOnly, untilMs }: SelectRequest): boolean {
    return (
      lastOnly &&
      untilMs > this.#now() - lastValuesAgeMsMax &&
      "latest" in this.#view &&
      !this.#view.isLatestCostly(untilMs, this.#scope.hostIds)
    );
  }

  /** Reads some series again, with all their samples. */
  async *#unreduced(request: SelectRequest, split: UnmergedSeries): AsyncGenerator<readonly SeriesSamples[]> {
    const merger = new SeriesMerger(split, request.memory);
    using _ = { [Symbol.dispose]: () => merger.close() };
    const isSplit = ({ labels }: SeriesSamples): boolean =>
      split.instances.has(labels.get("instance")) && split.ends.has(labels.key);
    const whole = { ...request, reduction: undefined };
    for await (const { position, series } of this.#stored(whole, new SharedInstances().stop(), split.hostIds))
      yield* merger.add({ position, series: series.filter(isSplit) });
    yield* merger.finish();
  }

  /**
   * Yields the series as they are stored, without merging.
   *
   * @param shared - each series is added to it
   */
  async *#stored(
    request: SelectRequest,
    shared: SharedInstances,
    hostIds?: ReadonlySet<string>,
  ): AsyncGenerator<StoredBatch> {
    const alternatives = alternativesOf(request);
    const usesLastValues = this.#usesLastValues(request);
    for (const [index, matchers] of alternatives.entries()) {
      if (usesLastValues && "latest" in this.#view) {
        yield* this.#selectLast(this.#view, matchers, request, shared);
        continue;
      }
      const selector = {
        ...this.#selectorOf(matchers, request),
        ...(hostIds && { hostIds: [...hostIds].sort() }),
      };
      let plain: SeriesSamples[] = [];
      let samples = 0;
      for await (const host of this.#view.select(selector)) {
        const needsTargets = alternatives.length === 1 && !shared.isStopped && !shared.isComplete;
        const listed = needsTargets ? (host.sharedTargets ?? host.targets) : undefined;
        const targets = listed && withoutJoinedTargets(listed);
        if (targets !== undefined) shared.addTargets(targets).complete();
        const { hostId, runs, release } = host;
        const hasParts = runs.some(isPartRun);
        // Where no series needs merging, small hosts are gathered here, before any further generator.
        if (shared.isComplete && shared.values.size === 0 && !hasParts && runs.length < gatheredMin.series) {
          for (const reason of host.missing) this.#missing.add(reason);
          for (const { series, timestampsMs, values, skipped } of runs) {
            plain.push({
              labels: hostLabels(hostId, series),
              timestampsMs,
              values,
              skipped,
              histograms: undefined,
            });
            samples += values.length;
          }
          // A batch should end where the store can reuse its memory.
          const factor = release === undefined ? 2 : 1;
          if (plain.length < factor * gatheredMin.series && samples < factor * gatheredMin.samples) continue;
          yield { position: undefined, series: plain, release };
          [plain, samples] = [[], 0];
          continue;
        }
        if (plain.length > 0) yield { position: undefined, series: plain };
        [plain, samples] = [[], 0];
        const position = { selector: index, hostId };
        if (hasParts) yield* this.#joined(host, selector, request, { shared, position });
        else for (const batch of this.#samplesOf(host, shared, position)) yield batch;
      }
      if (plain.length > 0) yield { position: undefined, series: plain };
    }
  }

  /**
   * Selects the last sample of each series from the store's latest values. Samples are read only for hosts with a selected value
   * that is newer than `untilMs`, and for hosts with histograms, whose parts may have latest values of different times.
   */
  async *#selectLast(
    view: Inventory,
    matchers: readonly Matcher[],
    request: SelectRequest,
    shared: SharedInstances,
  ): AsyncGenerator<StoredBatch> {
    const { afterMs, untilMs, memory, signal } = request;
    const control = { breathe: () => this.#breathe(signal), memory, ...(signal && { signal }) };
    const { startMs, endMs } = rangeOf(afterMs, untilMs);
    if ("noteLosses" in this.#view) this.#view.noteLosses({ startMs, endMs });
    const unreadIds: string[] = [];
    const needsSamples = (sample: LatestSample): boolean =>
      sample.timestampMs > untilMs || (sample.timestampMs > afterMs && isHistogramPart(sample));
    const slabs = new Slabs();
    // Consecutive series share their arrays where they have the same timestamp or value.
    let timestampsMs = slabs.allocate(1);
    let values = slabs.allocate(1);
    for await (const hosts of streamLatest(view, { ...this.#scope, matchers, sinceMs: startMs }, control)) {
      let found: SeriesSamples[] = [];
      for (const { hostId, samples } of hosts) {
        if (samples.some(needsSamples)) {
          unreadIds.push(hostId);
          continue;
        }
        for (const sample of samples) {
          if (sample.timestampMs <= afterMs) continue;
          if (timestampsMs[0] !== sample.timestampMs) timestampsMs = arrayOf(sample.timestampMs, slabs);
          if (Number.isNaN(sample.value) || !Object.is(values[0], sample.value))
            values = lastValueOf(sample, slabs);
          shared.add(hostId, sample);
          found.push({ labels: hostLabels(hostId, sample), timestampsMs, values });
          if (found.length < lastValuesAtOnce) continue;
          yield { position: undefined, series: found };
          found = [];
        }
      }
      if (found.length > 0) yield { position: undefined, series: found };
    }
    if (unreadIds.length === 0) return;
    const selector = this.#selectorOf(matchers, { afterMs, untilMs, memory, ...(signal && { signal }) });
    for await (const host of this.#view.select({ ...selector, hostIds: unreadIds })) {
      if (host.runs.some(isPartRun))
        yield* this.#joined(host, selector, request, { shared, position: undefined });
      else yield* this.#samplesOf(host, shared, undefined);
    }
  }

  /** Yields a result that has parts of histograms, with these reassembled. */
  async *#joined(
    host: HostRuns,
    selector: SampleSelector,
    { memory, warn, signal }: SelectRequest,
    { shared, position }: Pick<StoredBatch, "position"> & { readonly shared: SharedInstances },
  ): AsyncGenerator<StoredBatch> {
    using held = new HeldMemory(memory);
    const runs: JoinedRun[] = [];
    let work = 0;
    for (const run of joinParts(await this.#withUnreducedFloats(host, selector), held)) {
      if (run.mixed) warn?.(mixedWarning(run));
      const values = valueCountOf(run);
      if (values > 0) runs.push(run);
      work += values;
      if (work < joinedPerTurn) continue;
      work = 0;
      await this.#breathe(signal);
    }
    yield* this.#samplesOf({ ...host, runs }, shared, position);
  }

  /** Reads the floats of series that also have histograms again, if the store has reduced them. */
  async #withUnreducedFloats(
    { hostId, runs }: HostRuns,
    selector: SampleSelector,
  ): Promise<readonly SeriesRun[]> {
    if (runs.every(({ skipped }) => skipped === undefined)) return runs;
    const keyOf = ({ series }: SeriesRun): string => wholeSeriesKey(series);
    const ofHistograms = new Set(runs.filter((run) => isPartRun(run) && isListed(run.series)).map(keyOf));
    const whole: SeriesRun[] = [];
    const reduced = new Set<string>();
    for (const run of runs) {
      const { series, timestampsMs, values, skipped } = run;
      if (skipped === undefined || !ofHistograms.has(keyOf(run))) whole.push(run);
      // Usually the floats are only stale markers, which a reduction leaves unchanged.
      else if (values.every(Number.isNaN) && samplesIn(run) === values.length)
        whole.push({ series, timestampsMs, values });
      else reduced.add(keyOf(run));
    }
    if (reduced.size === 0) return whole;
    const matchers = [...(selector.matchers ?? []), onlyFloats];
    for await (const again of this.#view.select({
      ...selector,
      matchers,
      hostIds: [hostId],
      reduction: undefined,
    })) {
      for (const reason of again.missing) this.#missing.add(reason);
      for (const run of again.runs) if (reduced.has(keyOf(run))) whole.push(run);
    }
    return whole;
  }

  #selectorOf(
    matchers: readonly Matcher[],
    { afterMs, untilMs, reduction, memory, signal }: Omit<SelectRequest, "matchers" | "lastOnly">,
  ): SampleSelector {
    return {
      ...this.#scope,
      matchers,
      memory,
      range: rangeOf(afterMs, untilMs),
      reduction,
      splitsHosts: true,
      ...(signal && { signal }),
    };
  }

  *#samplesOf(
    { hostId, runs, missing, release }: Omit<HostRuns, "runs"> & { readonly runs: readonly JoinedRun[] },
    shared: SharedInstances,
    position: Position | undefined,
  ): Generator<StoredBatch> {
    for (const reason of missing) this.#missing.add(reason);
    for (let begin = 0; begin < runs.length; begin += seriesAtOnce) {
      const batch = runs
        .slice(begin, begin + seriesAtOnce)
        .map(({ series, timestampsMs, values, skipped, histograms }) => {
          shared.add(hostId, series);
          return { labels: hostLabels(hostId, series), timestampsMs, values, skipped, histograms };
        });
      yield { position, series: batch, release: begin + seriesAtOnce < runs.length ? undefined : release };
    }
  }
}

/**
 * Returns the sets of store matchers that can select something. No host id has a colon, so an `instance` with a port needs no search by
 * host id, which in a cluster would be another call to each member.
 */
function alternativesOf({ matchers, floatsOnly }: SelectRequest): (readonly Matcher[])[] {
  const alternatives = hostMatchers(matchers).map((some) => (floatsOnly ? [...some, onlyFloats] : some));
  return alternatives.filter((alternative) =>
    compileMatchers(alternative.filter(({ label }) => label === "__host__")).onHost.every(
      ({ literals, isNegated }) =>
        isNegated || literals === undefined || [...literals].some((id) => !id.includes(":")),
    ),
  );
}

function isPartRun({ series }: SeriesRun): boolean {
  return isHistogramPart(series);
}

/** Passes batches that are in memory through a merger, and joins the small ones: each step of an asynchronous generator has a cost. */
function* mergedBy(
  merger: SeriesMerger,
  batches: readonly StoredBatch[],
): Generator<readonly SeriesSamples[]> {
  let all: SeriesSamples[] = [];
  for (const batch of batches) {
    for (const series of merger.add(batch)) all.push(...series);
    if (all.length < gatheredMin.series) continue;
    yield all;
    all = [];
  }
  yield all;
}

/** Joins the small batches of single hosts: each batch costs the engine as much as a thousand samples. */
async function* gathered(
  batches: AsyncIterable<readonly SeriesSamples[]>,
  loan?: Loan,
): AsyncGenerator<readonly SeriesSamples[]> {
  let all: SeriesSamples[] = [];
  let samples = 0;
  for await (const batch of batches) {
    for (const series of batch) {
      all.push(series);
      samples += valueCountOf(series);
    }
    if (all.length < gatheredMin.series && samples < gatheredMin.samples) continue;
    yield all;
    loan?.release?.();
    [all, samples] = [[], 0];
  }
  if (all.length > 0) yield all;
}

/** Returns a sample's value as an array. A NaN keeps its exact bits, because Prometheus's stale marker is a NaN. */
function lastValueOf({ value, nan }: LatestSample, slabs: Slabs): Float64Array {
  return nan === undefined
    ? arrayOf(value, slabs)
    : new Float64Array(Uint32Array.of(nan.low, nan.high).buffer);
}

/** A view of a slab takes half the memory of an array with its own buffer. */
function arrayOf(value: number, slabs: Slabs): Float64Array {
  const array = slabs.allocate(1);
  array[0] = value;
  return array;
}

/** Converts a left-open range to a store's range, which is inclusive at both ends and in whole milliseconds. */
function rangeOf(afterMs: number, untilMs: number): TimeRange {
  return { startMs: Math.floor(afterMs) + 1, endMs: Math.floor(untilMs) };
}
