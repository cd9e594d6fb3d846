import { setImmediate as nextTurn } from "node:timers/promises";
import { alertSeriesNames, queryVector, type RuleAnswer, type RuleSample, type RuleStore } from "@mon/alerts";
import type { Outcome, PlainReport, PlainSample } from "@mon/intake";
import type { SelectRequest, SeriesSamples } from "@mon/promql";
import { hourlyRuleHostId, noInstance, ruleHostPrefix } from "@mon/store";
import { murmur3 } from "@mon/store/driver";
import { QueryQueue } from "./query-queue.ts";
import { SharedReads, type StoredSeries } from "./shared-reads.ts";
import { originalLabels, storedLabels } from "./stored-names.ts";

/** Where rules read and write the data of the cluster. */
export interface StoredRuleStoreDeps {
  readonly series: () => Promise<StoredSeries>;
  /** Stores reports as they are: NaN and the infinities pass. */
  readonly submit: (reports: readonly PlainReport[]) => Promise<Outcome>;
  /** Whether names are stored as the rules give them. By default they are translated. */
  readonly keepsNames?: (() => boolean) | undefined;
  /** Whose series it writes. Each has ids of its own, so that the series of many hosts leave room for those of alerts. */
  readonly writer: keyof typeof periods;
  readonly samplesMax: number;
  readonly timeoutMs: number;
  /** Ends queries that are under way. */
  readonly signal: AbortSignal;
}

/** The part of an id that tells writers apart. */
const periods = { rules: "0000-00-00T00", recorder: "0000-00-00T01" } as const;
/** Hosts that the series of rules are stored under: each may have so many series. */
const parts = 8;
/** When so many series have ended, the others continue under new ids, so that the ended ones can leave the store's memory. */
const endedSeriesMax = 4_096;
const samplesPerBatch = 1_000;
/** Prometheus's stale marker. */
const stale = { high: 0x7ff0_0000, low: 2 };

/**
 * The data of the cluster. What rules store lies under ids of its own, the same at every broker, so that two that evaluate the same rule
 * write the same series. They have the form of the ids under which brokers store the history of hosts: these are no hosts.
 */
export class StoredRuleStore implements RuleStore {
  readonly #deps: StoredRuleStoreDeps;
  readonly #reads: SharedReads;
  readonly #queue = new QueryQueue();
  /** When the ids were last changed because of ended series, and how many have ended since. */
  #ids = { begunMs: 0, endedSeries: 0 };

  constructor(deps: StoredRuleStoreDeps) {
    this.#deps = deps;
    this.#reads = new SharedReads(deps.series, deps.signal);
  }

  query(query: string, atMs: number): Promise<RuleAnswer> {
    return this.#queue.run(() => this.#query(query, atMs));
  }

  async #query(query: string, atMs: number): Promise<RuleAnswer> {
    const { samplesMax, timeoutMs, signal: ended } = this.#deps;
    const { source, missing } = await this.#reads.at(atMs);
    const signal = AbortSignal.any([ended, AbortSignal.timeout(timeoutMs)]);
    const options = { samplesMax, breathe: nextTurn, signal };
    const answer = await queryVector(source, query, atMs, options);
    return { ...answer, missing: missing() };
  }

  async *select(request: SelectRequest): AsyncGenerator<readonly SeriesSamples[]> {
    const { source } = await this.#deps.series();
    for await (const batch of source.select(request))
      yield batch.map((series) => ({ ...series, labels: originalLabels(series.labels) }));
  }

  async write(results: readonly RuleSample[], timestampMs: number): Promise<void> {
    const keepsNames = this.#deps.keepsNames?.() ?? false;
    const samples = results.map(({ labels, value }) => ({
      labels: keepsNames ? labels : storedLabels(labels, alertSeriesNames.has(labels.get("__name__"))),
      value,
    }));
    const { submit, writer } = this.#deps;
    if (this.#ids.endedSeries >= endedSeriesMax) this.#ids = { begunMs: timestampMs, endedSeries: 0 };
    const { begunMs } = this.#ids;
    for (const { value } of samples) if (value === undefined) this.#ids.endedSeries++;
    const problems: { readonly message: string }[] = [];
    // Batch by batch: the intake limits the samples of each, and other work goes on in between.
    for (let start = 0; start < samples.length; start += samplesPerBatch) {
      const byHost = Map.groupBy(samples.slice(start, start + samplesPerBatch), (one) =>
        hostIdOf(writer, one, timestampMs, begunMs),
      );
      const { refusals, rejections } = await submit(
        Array.from(byHost, ([hostId, ofHost]) => ({ hostId, timestampMs, samples: ofHost.map(plainSample) })),
      );
      problems.push(...[...refusals, ...rejections].slice(0, 1));
      if (refusals.length > 0) break;
    }
    this.#reads.stored(new Set(samples.map(({ labels }) => labels.get("__name__"))));
    const [problem] = problems;
    if (problem !== undefined) throw new Error(`could not store the result: ${problem.message}`);
  }
}

function hostIdOf(
  writer: keyof typeof periods,
  { labels }: RuleSample,
  atMs: number,
  begunMs: number,
): string {
  const name = labels.get("__name__");
  const isPerHost = alertSeriesNames.has(name) || name.startsWith("mon_host_");
  // A segment lists each pair of an id and an instance, so the series about one host share an id.
  const spreadBy = (isPerHost && labels.get("instance")) || labels.key;
  const baseId = `${ruleHostPrefix}${periods[writer]}-${murmur3(Buffer.from(spreadBy)).low % parts}`;
  return isPerHost ? hourlyRuleHostId(baseId, atMs, begunMs) : baseId;
}

function plainSample({ labels, value }: RuleSample): PlainSample {
  const others = [...labels].filter(([name]) => name !== "__name__");
  const hasInstance = labels.get("instance") !== "";
  return {
    name: labels.get("__name__"),
    labels: [...others, ...(hasInstance ? [] : [["instance", noInstance] as const])].map(([name, text]) => ({
      name,
      value: text,
    })),
    ...(value === undefined ? { value: Number.NaN, nan: stale } : { value }),
  };
}
