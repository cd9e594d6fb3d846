import type { RuleAnswer, RuleSample, RuleStore } from "@mon/alerts";
import { alertSeriesNames, queryVector } from "@mon/alerts/internal";
import { nextQueryTurn } from "@mon/base/node";
import type { Outcome, PlainReport, PlainSample, ProtocolIntake } from "@mon/intake";
import type { Expression, Labels, SelectRequest, SeriesSamples } from "@mon/promql";
import { StoreError } from "@mon/store";
import { hourlyRuleHostId, noInstance, ruleHostId } from "@mon/store/internal";
import { QueryQueue } from "./query-queue.ts";
import { SharedReads, type StoredSeries } from "./shared-reads.ts";
import { originalLabels, storedLabels } from "./stored-names.ts";

/** The dependencies of a {@link StoredRuleStore}. */
export interface StoredRuleStoreDeps {
  readonly series: () => Promise<StoredSeries>;
  /** The last samples that rules wrote, from which their state is restored. By default all of `series` is searched. */
  readonly ruleSeries?: (() => Promise<StoredSeries>) | undefined;
  /** Evaluates an expression within its own limits. By default this thread does, within `samplesMax` and `timeoutMs`. */
  readonly evaluate?:
    | ((stored: StoredSeries, query: string, atMs: number, parsed?: Expression) => Promise<RuleAnswer>)
    | undefined;
  /** Returns an equivalent query to evaluate instead. */
  readonly rewrite?: (query: string, atMs: number) => string;
  /** Stores reports without filtering out NaN or infinite values. */
  readonly submit: (reports: readonly PlainReport[]) => Promise<Outcome>;
  readonly submitHistograms: ProtocolIntake["submitHistograms"];
  /** Whether names are stored as the rules give them. Otherwise they are translated. */
  readonly keepsNames: () => boolean;
  /** Awaited before a partial result is returned. */
  readonly onPartialResult?: () => Promise<void>;
  /** Which component is writing. Each has its own host ids, so that recorded host series cannot use up the quota for alerts. */
  readonly writer: "rules" | "recorder";
  readonly samplesMax: number;
  readonly timeoutMs: number;
  /** Aborts queries in progress. */
  readonly signal: AbortSignal;
}

/**
 * After this many series have ended, the rest move to new host ids, so that the store can evict the ended ones from memory. Moving costs
 * as much as creating them, so it also waits until as many have ended as one evaluation has written.
 */
const endedSeriesMax = 4_096;
const samplesPerBatch = 1_000;
const recentMax = 64;
/** Prometheus's stale marker. */
const stale = { high: 0x7ff0_0000, low: 2 };

/**
 * The {@link RuleStore} on the cluster's data. Results are stored under internal host ids. These are the same on every
 * broker, so that two brokers that evaluate the same rule write the same series.
 */
export class StoredRuleStore implements RuleStore {
  readonly #deps: StoredRuleStoreDeps;
  readonly #reads: SharedReads;
  readonly #queue = new QueryQueue();
  /** When the host ids were last rotated, and how many series have ended since. */
  #ids = { begunMs: 0, endedSeries: 0, liveSeries: 0 };
  /** The number of samples at each of the last timestamps. A large result comes in several writes, between those of other groups. */
  readonly #recent = new Map<number, number>();

  constructor(deps: StoredRuleStoreDeps) {
    this.#deps = deps;
    this.#reads = new SharedReads(deps.series, deps.signal);
  }

  async query(query: string, atMs: number, parsed?: Expression): Promise<RuleAnswer> {
    const answer = await this.#queue.run(() => {
      const rewritten = this.#deps.rewrite?.(query, atMs) ?? query;
      return this.#query(rewritten, atMs, rewritten === query ? parsed : undefined);
    });
    if (answer.missing.length > 0) await this.#deps.onPartialResult?.();
    return answer;
  }

  async #query(query: string, atMs: number, parsed: Expression | undefined): Promise<RuleAnswer> {
    const { evaluate, samplesMax, timeoutMs, signal: ended } = this.#deps;
    const stored = await this.#reads.at(atMs);
    if (evaluate !== undefined) return await evaluate(stored, query, atMs, parsed);
    const { source, missing } = stored;
    const signal = AbortSignal.any([ended, AbortSignal.timeout(timeoutMs)]);
    const options = { samplesMax, breathe: () => nextQueryTurn(signal), signal, parsed };
    const answer = await queryVector(source, query, atMs, options);
    return { ...answer, missing: missing() };
  }

  async *select(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    const { series: all, ruleSeries = all, signal } = this.#deps;
    const { source } = await (request.lastOnly ? ruleSeries() : all());
    for await (const batch of source.select({ signal, ...request }))
      yield batch.map((series) => ({ ...series, labels: originalLabels(series.labels) }));
  }

  storedLabels(labels: Labels): Labels {
    return this.#deps.keepsNames()
      ? labels
      : storedLabels(labels, alertSeriesNames.has(labels.get("__name__")));
  }

  async write(results: readonly RuleSample[], timestampMs: number): Promise<void> {
    const samples = results.map(({ labels, value, histogram }) => ({
      labels: this.storedLabels(labels),
      value,
      histogram,
    }));
    const idOf = hostIdsOf(this.#deps.writer, timestampMs, this.#rotate(samples, timestampMs));
    let problem: Error | undefined;
    // Samples are submitted in batches, because the intake limits the batch size and other work can run in between.
    for (let start = 0; start < samples.length; start += samplesPerBatch) {
      const { refusal, rejection } = await this.#submit(
        samples.slice(start, start + samplesPerBatch),
        timestampMs,
        idOf,
      );
      if (refusal !== undefined)
        problem ??= new StoreError("STORE_UNAVAILABLE", `could not store the result: ${refusal}`);
      if (rejection !== undefined) problem ??= new Error(`could not store the result: ${rejection}`);
      if (refusal !== undefined) break;
    }
    this.#reads.stored(new Set(samples.map(({ labels }) => labels.get("__name__"))));
    if (problem !== undefined) throw problem;
  }

  /** Counts the samples of a write. @returns when the host ids for them were begun */
  #rotate(samples: readonly RuleSample[], timestampMs: number): number {
    if (this.#ids.endedSeries >= Math.max(endedSeriesMax, this.#ids.liveSeries))
      this.#ids = { begunMs: timestampMs, endedSeries: 0, liveSeries: 0 };
    let live = this.#recent.get(timestampMs) ?? 0;
    for (const { value } of samples) {
      if (value === undefined) this.#ids.endedSeries++;
      else live++;
    }
    this.#recent.delete(timestampMs);
    if (this.#recent.size >= recentMax) this.#recent.delete(this.#recent.keys().next().value!);
    this.#recent.set(timestampMs, live);
    this.#ids.liveSeries = Math.max(this.#ids.liveSeries, live);
    return this.#ids.begunMs;
  }

  /** @returns the messages of the first refusal and the first rejection */
  async #submit(
    samples: readonly RuleSample[],
    timestampMs: number,
    hostOf: (sample: RuleSample) => string,
  ): Promise<Record<"refusal" | "rejection", string | undefined>> {
    const { submit, submitHistograms } = this.#deps;
    const byHost = Map.groupBy(
      samples.filter(({ histogram }) => histogram === undefined),
      hostOf,
    );
    const reports = Array.from(byHost, ([hostId, ofHost]) => ({
      hostId,
      timestampMs,
      samples: ofHost.map(plainSample),
    }));
    const series = samples
      .filter(({ histogram }) => histogram !== undefined)
      .map((one) => ({
        hostId: hostOf(one),
        series: plainSample(one),
        samples: [{ timestampMs, histogram: one.histogram! }],
      }));
    const [floats, histograms] = await Promise.all([
      submit(reports),
      series.length > 0 ? submitHistograms(series) : undefined,
    ]);
    return {
      refusal: floats.refusals[0]?.message ?? histograms?.refusal,
      rejection: (floats.rejections[0] ?? histograms?.rejections[0])?.message,
    };
  }
}

/** Returns a function for the host id of a sample at a time. */
function hostIdsOf(
  writer: StoredRuleStoreDeps["writer"],
  atMs: number,
  begunMs: number,
): (sample: RuleSample) => string {
  const hourlyIds = new Map<string, string>();
  let last = { key: "", baseId: "" };
  return ({ labels }) => {
    const name = labels.get("__name__");
    const isPerHost = name.startsWith("mon_host_") || alertSeriesNames.has(name);
    // A segment indexes each pair of host id and instance, so all series about one instance use the same id.
    const key = (isPerHost && labels.get("instance")) || labels.key;
    if (key !== last.key) last = { key, baseId: ruleHostId(writer, key) };
    const { baseId } = last;
    if (!isPerHost) return baseId;
    if (!hourlyIds.has(baseId)) hourlyIds.set(baseId, hourlyRuleHostId(baseId, atMs, begunMs));
    return hourlyIds.get(baseId)!;
  };
}

function plainSample({ labels: all, value }: RuleSample): PlainSample {
  const labels: { name: string; value: string }[] = [];
  let name = "";
  let hasInstance = false;
  for (const [label, text] of all) {
    if (label === "__name__") name = text;
    else labels.push({ name: label, value: text });
    hasInstance ||= label === "instance";
  }
  if (!hasInstance) labels.push({ name: "instance", value: noInstance });
  return value === undefined ? { name, labels, value: Number.NaN, nan: stale } : { name, labels, value };
}
