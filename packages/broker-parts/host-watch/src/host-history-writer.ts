import type { CheckResult, RegistryTransition } from "@mon/hostmgr/hosts";
import type { Intake, PlainReport, PlainSample } from "@mon/intake";
import type { QuerySource } from "@mon/query";
import { type Logger, Recurring } from "@mon/runtime";
import { historyHostId } from "@mon/store/internal";
import { checkStatuses, hostStates } from "./host-message.ts";
import { codeOfReason } from "./host-reasons.ts";

/** Dependencies of {@link HostHistoryWriter}. */
export interface HostHistoryWriterDeps {
  /** The broker's id, which is the host id that the samples are reported under. */
  readonly nodeId: string;
  readonly intake: () => Pick<Intake, "native">;
  /** Used to look up how many series the broker's own id has. */
  readonly source: () => QuerySource;
  readonly logger: Logger;
  /** Maximum number of buffered samples; by default 50,000. Further samples are dropped. */
  readonly samplesMax?: number;
  /**
   * Lowers {@link ownSeriesMax} for a broker with little memory. After this many state changes, the history also moves to new
   * ids.
   */
  readonly seriesMax?: number;
}

const writeEveryMs = 10_000;
/**
 * Once the broker's own id has this many series, the history goes to other ids; see {@link historyHostId}. A host may have 50,000
 * series. Under constant host churn the history alone would use them up, and an agent on the broker's machine could no longer
 * report.
 */
const ownSeriesMax = 20_000;
/** Samples per report. The intake accepts 10,000 by default, and more than that may be buffered after a start. */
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
  /** The buffered samples by timestamp, then by series. A later sample replaces an earlier one. */
  #waiting = new Map<number, Map<string, HostSample>>();
  #size = 0;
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
  changed({ key: host, to, reason, atMs }: RegistryTransition): void {
    if (++this.#ids.changes > this.#seriesMax) this.#ids = { begunMs: atMs, changes: 0 };
    this.#add(atMs, "mon_host_state", { host }, hostStates.valueOf(to));
    this.#add(atMs, "mon_host_state_reason", { host }, codeOfReason(reason));
  }

  /** Writes the buffered samples, without retrying. Never rejects. */
  async flush(): Promise<void> {
    if (this.#size === 0) return;
    const { nodeId, intake, logger } = this.#deps;
    const own = await this.#ownSeries();
    // This assumes that each sample creates a new series, which is true after a start.
    const isFull = own + this.#size > this.#seriesMax;
    const waiting = this.#waiting;
    this.#waiting = new Map();
    this.#size = 0;
    const reports: PlainReport[] = [];
    for (const [timestampMs, samples] of waiting) {
      const idOf = ({ host }: HostSample): string =>
        isFull ? historyHostId(nodeId, host, timestampMs, this.#ids.begunMs) : nodeId;
      for (const [hostId, ofId] of Map.groupBy(samples.values(), idOf)) {
        for (let begin = 0; begin < ofId.length; begin += samplesPerReport) {
          const part = ofId.slice(begin, begin + samplesPerReport);
          reports.push({ hostId, timestampMs, samples: part.map(({ sample }) => sample) });
        }
      }
    }
    // Each report is submitted as its own batch, because together they may exceed the intake's batch limit.
    const outcomes = await Promise.all(reports.map((report) => intake().native.submit([report])));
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
