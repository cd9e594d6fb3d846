import type { CheckResult, RegistryTransition } from "@mon/hostmgr/hosts";
import type { Intake, PlainReport, PlainSample } from "@mon/intake";
import type { QuerySource } from "@mon/query";
import { type Logger, Recurring } from "@mon/runtime";
import { historyHostIds } from "@mon/store/internal";
import { checkStatuses, hostStates } from "./host-message.ts";
import { codeOfReason } from "./host-reasons.ts";
import { recordsMax } from "./watched-hosts-max.ts";

/** Dependencies of {@link HostHistoryWriter}. */
export interface HostHistoryWriterDeps {
  /** The broker's id, which is the host id that the samples are reported under. */
  readonly nodeId: string;
  readonly intake: () => Pick<Intake, "native">;
  /** Used to look up how many series the broker's own id has. */
  readonly source: () => QuerySource;
  readonly logger: Logger;
  readonly isWatched: (key: string) => boolean;
  /** Maximum number of buffered samples of checks; by default 50,000. Further samples are dropped. */
  readonly samplesMax?: number;
  /**
   * Lowers {@link ownSeriesMax} for a broker with little memory. After this many state changes, the history also moves to new
   * ids.
   */
  readonly seriesMax?: number;
}

const writeEveryMs = 10_000;
/**
 * Once the broker's own id has this many series, the history goes to other ids; see {@link historyHostIds}. A host may have 50,000
 * series. Under constant host churn the history alone would use them up, and an agent on the broker's machine could no longer
 * report.
 */
const ownSeriesMax = 20_000;
/** Samples per report. The intake accepts 10,000 by default, and more than that may be buffered after a start. */
const samplesPerReport = 1_000;
/** About this many samples are built and submitted at a time, so that a mass failure does not block the event loop. */
const samplesAtOnce = 8_000;
/**
 * The arrival of a host is stored for at most this many hosts in a period. Its series would double the cost of a small device or a function,
 * and would say only that nothing is wrong.
 */
const arrivals = { max: 5_000, periodMs: 600_000 } as const;
/** Each watched host can become suspect and down between two writes, and nothing is dropped. Beyond this, changes are. */
const changesMax = 2 * recordsMax;

/** A sample, and the host that it describes. */
interface HostSample {
  readonly host: string;
  readonly sample: PlainSample;
}

/**
 * Stores the history of the hosts that this broker watches: results of checks and changes of state. They are metrics that the
 * broker reports about itself, with a `host` label, so a host's own data has only what the host reported.
 */
export class HostHistoryWriter {
  readonly #deps: HostHistoryWriterDeps;
  readonly #writing: Recurring;
  /** The buffered samples by timestamp, then by series. A later sample replaces an earlier one. */
  #waiting = new Map<number, Map<string, HostSample>>();
  #size = 0;
  /** The buffered changes of state, the oldest first. */
  #changes: RegistryTransition[] = [];
  #arrivals = { begunMs: Number.NEGATIVE_INFINITY, hosts: 0 };
  /** The hosts that are still registered, and whose arrival was not stored. */
  readonly #unstored = new Set<string>();
  readonly #seriesMax: number;
  /** When the history last switched to extra ids, and the number of state changes since. Each change may be a new host's. */
  #ids = { begunMs: 0, changes: 0 };

  constructor(deps: HostHistoryWriterDeps) {
    this.#deps = deps;
    this.#seriesMax = Math.min(ownSeriesMax, deps.seriesMax ?? ownSeriesMax);
    this.#writing = new Recurring(() => this.flush(), writeEveryMs);
  }

  start(): void {
    this.#writing.wake();
  }

  /** Stops after flushing the buffered samples. Idempotent. */
  async stop(): Promise<void> {
    await this.#writing.stop();
    await this.flush();
  }

  checked(host: string, { checkId: check, status, atMs, durationMs }: CheckResult): void {
    // Whole seconds put the results of many checks into one report.
    const secondMs = Math.floor(atMs / 1_000) * 1_000;
    this.#add(secondMs, "mon_host_check_status", { host, check }, checkStatuses.valueOf(status));
    this.#add(secondMs, "mon_host_check_duration_seconds", { host, check }, durationMs / 1_000);
  }

  /** Changes keep their exact time, because a host may change twice in a second, with a flush in between. */
  changed(transition: RegistryTransition): void {
    if (this.#isUnstoredArrival(transition) || this.#changes.length >= changesMax) return;
    if (++this.#ids.changes > this.#seriesMax) this.#ids = { begunMs: transition.atMs, changes: 0 };
    this.#changes.push(transition);
  }

  /** A host arrives by becoming registered and then healthy. Both changes are stored, or neither. */
  #isUnstoredArrival({ key, from, to, atMs }: RegistryTransition): boolean {
    if (from !== undefined) return this.#unstored.delete(key) && to === "healthy";
    if (to !== "registered" && to !== "healthy") return false;
    if (Math.abs(atMs - this.#arrivals.begunMs) >= arrivals.periodMs) {
      this.#arrivals = { begunMs: atMs, hosts: 0 };
      this.#forgetUnwatched();
    }
    if (++this.#arrivals.hosts <= arrivals.max) {
      this.#unstored.delete(key);
      return false;
    }
    if (this.#arrivals.hosts % (8 * this.#seriesMax) === 0) this.#forgetUnwatched();
    if (to === "registered") this.#unstored.add(key);
    return true;
  }

  #forgetUnwatched(): void {
    for (const key of this.#unstored) if (!this.#deps.isWatched(key)) this.#unstored.delete(key);
  }

  /** Writes the buffered samples, without retrying. Never rejects. */
  async flush(): Promise<void> {
    if (this.#size + this.#changes.length === 0) return;
    const { intake, logger } = this.#deps;
    const own = await this.#ownSeries();
    const [waiting, changes] = [this.#waiting, this.#changes];
    // This assumes that each sample creates a new series, which is true after a start.
    const isFull = own + this.#size + 2 * changes.length > this.#seriesMax;
    this.#waiting = new Map();
    this.#changes = [];
    this.#size = 0;
    let lost = 0;
    const submit = async (reports: readonly PlainReport[]): Promise<void> => {
      // Each report is submitted as its own batch, because together they may exceed the intake's batch limit.
      const outcomes = await Promise.all(reports.map((report) => intake().native.submit([report])));
      lost += outcomes.filter(({ refusals, rejections }) => refusals.length + rejections.length > 0).length;
    };
    let reports: PlainReport[] = [];
    let samples = 0;
    for (const [timestampMs, part, isUnique] of partsOf(waiting, changes)) {
      for (const report of this.#reportsOf(part, timestampMs, isFull)) reports.push({ ...report, isUnique });
      samples += part.length;
      if (samples < samplesAtOnce) continue;
      await submit(reports);
      reports = [];
      samples = 0;
    }
    await submit(reports);
    if (lost > 0) logger.warn({ reports: lost }, "could not store all of the hosts' history");
  }

  #reportsOf(samples: readonly HostSample[], timestampMs: number, isFull: boolean): PlainReport[] {
    const { nodeId } = this.#deps;
    const idOf = isFull ? historyHostIds(nodeId, timestampMs, this.#ids.begunMs) : () => nodeId;
    return [...Map.groupBy(samples, ({ host }) => idOf(host))].flatMap(([hostId, ofId]) =>
      Array.from(slicesOf(ofId, samplesPerReport), (part) => ({
        hostId,
        timestampMs,
        samples: part.map(({ sample }) => sample),
      })),
    );
  }

  async #ownSeries(): Promise<number> {
    const { nodeId, source } = this.#deps;
    try {
      const [first] = await source().view().hosts({ prefix: nodeId, limit: 1 });
      return first?.hostId === nodeId ? first.series : 0;
    } catch {
      // A store that cannot be read cannot be written either.
      return 0;
    }
  }

  #add(
    atMs: number,
    name: string,
    labels: Readonly<Record<string, string>> & { readonly host: string },
    value: number,
  ): void {
    const timestampMs = Math.floor(atMs);
    let samples = this.#waiting.get(timestampMs);
    const series = JSON.stringify([name, labels]);
    if (samples?.has(series) !== true && this.#size >= (this.#deps.samplesMax ?? 50_000)) return;
    if (samples === undefined) {
      samples = new Map();
      this.#waiting.set(timestampMs, samples);
    }
    if (!samples.has(series)) this.#size++;
    const sent = Object.entries(labels).map(([label, text]) => ({ name: label, value: text }));
    samples.set(series, { host: labels.host, sample: { name, labels: sent, value } });
  }
}

/** Yields the samples of checks and of changes, in parts with one timestamp. */
function* partsOf(
  checks: ReadonlyMap<number, ReadonlyMap<string, HostSample>>,
  changes: readonly RegistryTransition[],
): Generator<readonly [timestampMs: number, samples: readonly HostSample[], isUnique: boolean]> {
  for (const [timestampMs, samples] of checks) yield [timestampMs, [...samples.values()], false];
  for (const [timestampMs, all] of Map.groupBy(changes, ({ atMs }) => Math.floor(atMs))) {
    // A later change of a host replaces an earlier one.
    const latest = new Map(all.map((change) => [change.key, change]));
    for (const part of slicesOf([...latest.values()], samplesAtOnce / 2))
      yield [timestampMs, part.flatMap(samplesOfChange), true];
  }
}

function samplesOfChange({ key: host, to, reason }: RegistryTransition): HostSample[] {
  const labels = [{ name: "host", value: host }];
  return [
    { host, sample: { name: "mon_host_state", labels, value: hostStates.valueOf(to) } },
    { host, sample: { name: "mon_host_state_reason", labels, value: codeOfReason(reason) } },
  ];
}

function* slicesOf<Item>(items: readonly Item[], length: number): Generator<readonly Item[]> {
  for (let begin = 0; begin < items.length; begin += length) yield items.slice(begin, begin + length);
}
