import type { CheckResult, RegistryTransition } from "@mon/hostmgr/hosts";
import type { Intake, PlainReport, PlainSample } from "@mon/intake";
import type { QuerySource } from "@mon/query";
import { type Logger, Recurring } from "@mon/runtime";
import { historyIdOf } from "./history-ids.ts";
import { checkStatuses, hostStates } from "./host-message.ts";
import { codeOfReason } from "./host-reasons.ts";

/** What the writer works with. */
export interface HostHistoryWriterDeps {
  /** The broker, as the host that reports the samples. */
  readonly nodeId: string;
  readonly intake: () => Pick<Intake, "submit">;
  /** Knows how many series the broker's own id has. */
  readonly source: () => QuerySource;
  readonly logger: Logger;
  /** Samples that wait at most, 50,000; beyond, new ones are dropped. */
  readonly samplesMax?: number;
  /** Lowers {@link ownSeriesMax}, for a broker with little memory. After as many changes of state, the history gets new ids. */
  readonly seriesMax?: number;
}

const writeEveryMs = 10_000;
/**
 * Series of the broker's own id beyond which the history goes to other ids, see {@link historyIdOf}. A host may have 50,000
 * series. Where hosts come and go all day, the history alone would use them up, and an agent on the broker's machine could not
 * report.
 */
const ownSeriesMax = 20_000;
/** Samples a report. By default the intake accepts 10,000, and after a start there may be more. */
const samplesPerReport = 1_000;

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
  /** By second, then by series: a later sample replaces an earlier one. */
  #waiting = new Map<number, Map<string, HostSample>>();
  #size = 0;
  readonly #seriesMax: number;
  /** When the ids were last changed early, and the changes of state since. Each may have been that of a new host. */
  #ids = { begunMs: 0, changes: 0 };

  constructor(deps: HostHistoryWriterDeps) {
    this.#deps = deps;
    this.#seriesMax = Math.min(ownSeriesMax, deps.seriesMax ?? ownSeriesMax);
    this.#writing = new Recurring(() => this.flush(), writeEveryMs);
  }

  start(): void {
    this.#writing.wake();
  }

  /** Writes what waits first. Idempotent. */
  async stop(): Promise<void> {
    await this.#writing.stop();
    await this.flush();
  }

  checked(host: string, { checkId: check, status, atMs, durationMs }: CheckResult): void {
    this.#add(atMs, "mon_host_check_status", { host, check }, checkStatuses.valueOf(status));
    this.#add(atMs, "mon_host_check_duration_seconds", { host, check }, durationMs / 1_000);
  }

  changed({ key: host, to, reason, atMs }: RegistryTransition): void {
    if (++this.#ids.changes > this.#seriesMax) this.#ids = { begunMs: atMs, changes: 0 };
    this.#add(atMs, "mon_host_state", { host }, hostStates.valueOf(to));
    this.#add(atMs, "mon_host_state_reason", { host }, codeOfReason(reason));
  }

  /** Writes what waits, without a retry. Never rejects. */
  async flush(): Promise<void> {
    if (this.#size === 0) return;
    const { nodeId, intake, logger } = this.#deps;
    const own = await this.#ownSeries();
    // Each sample may begin a new series, and does after a start.
    const isFull = own + this.#size > this.#seriesMax;
    const waiting = this.#waiting;
    this.#waiting = new Map();
    this.#size = 0;
    const reports: PlainReport[] = [];
    for (const [timestampMs, samples] of waiting) {
      const idOf = ({ host }: HostSample): string =>
        isFull ? historyIdOf(nodeId, host, timestampMs, this.#ids.begunMs) : nodeId;
      for (const [hostId, ofId] of Map.groupBy(samples.values(), idOf)) {
        for (let begin = 0; begin < ofId.length; begin += samplesPerReport) {
          const part = ofId.slice(begin, begin + samplesPerReport);
          reports.push({ hostId, timestampMs, samples: part.map(({ sample }) => sample) });
        }
      }
    }
    // One at a time: together they may exceed what the intake accepts at once.
    const outcomes = await Promise.all(reports.map((report) => intake().submit([report])));
    const lost = outcomes.filter(({ refusals, rejections }) => refusals.length + rejections.length > 0);
    if (lost.length > 0) logger.warn({ reports: lost.length }, "could not store all of the hosts' history");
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
    const second = Math.floor(atMs / 1_000) * 1_000;
    let samples = this.#waiting.get(second);
    const series = JSON.stringify([name, labels]);
    if (samples?.has(series) !== true && this.#size >= (this.#deps.samplesMax ?? 50_000)) return;
    if (samples === undefined) {
      samples = new Map();
      this.#waiting.set(second, samples);
    }
    if (!samples.has(series)) this.#size++;
    const sent = Object.entries(labels).map(([label, text]) => ({ name: label, value: text }));
    samples.set(series, { host: labels.host, sample: { name, labels: sent, value } });
  }
}
