import { setTimeout as delay } from "node:timers/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import { Kind } from "@mon/proto";
import type { BrokerProcess } from "../../harness/broker-process.ts";
import { writeBody } from "../../harness/write-body.ts";
import type { ReportLedger } from "../redis/report-ledger.ts";
import type { Brokers } from "./brokers.ts";
import { adminToken } from "./chaos-broker.ts";

export interface WorkloadOptions {
  readonly hosts: number;
  /** Reports of each host in a batch. */
  readonly burst: number;
  /** The number of concurrent batches. Each lane has its own hosts, and every third uses remote write. */
  readonly lanes: number;
  /** The first timestamp of each host. Later ones follow every `stepMs`. */
  readonly startMs: number;
  readonly stepMs: number;
  readonly random: () => number;
  /** Injects a bug that the round must detect: the report with this index is never sent but counts as acknowledged. */
  readonly dropAt: number | undefined;
  /** Called with each violation. */
  readonly alarm: (text: string) => void;
}

/** The writers' counters. */
export interface WorkloadCounts {
  /** The number of reports sent, including retries. */
  readonly sent: number;
  /** How many of the sent reports were refused, and how many were in calls that failed. */
  readonly refused: number;
  readonly failed: number;
  /** The number of retried reports, by reason. */
  readonly reasons: Readonly<Record<string, number>>;
  /** The longest time in which nothing was acknowledged. */
  readonly stallMsMax: number;
}

/** A report of one sample. */
interface Sent {
  readonly host: number;
  readonly hostId: string;
  readonly timestampMs: number;
  readonly value: number;
}

/** The codes that a call may fail with during a fault. `docs/api.md` lists them as retryable errors. */
export const retryable: ReadonlySet<Code> = new Set([
  Code.Unavailable,
  Code.DeadlineExceeded,
  Code.ResourceExhausted,
  Code.Canceled,
  Code.Aborted,
]);
/** The HTTP/2 error for a request that was not processed because the connection is closing. Connect reports it as Internal. */
const refusedStream = "NGHTTP2_REFUSED_STREAM";
/** Longer than a broker's timeout for its peers, but short enough to keep up the load while every third call hangs. */
const callTimeoutMs = 3_000;
/** The pause of a lane after each batch. Report timestamps advance faster than real time, and must not overtake it. */
const paceMs = 30;
/** The metric that all hosts report. */
export const metricName = "chaos_value";

/** Sends a batch. @throws {ConnectError} if the call fails */
type Protocol = (
  broker: BrokerProcess,
  batch: readonly Sent[],
) => Promise<{
  readonly rejections: readonly { readonly message: string }[];
  readonly refusals: readonly { readonly reportIndex: number; readonly message: string }[];
}>;

const push: Protocol = async ({ monitor }, batch) => {
  const reports = batch.map(({ hostId, timestampMs, value }) => ({
    hostId,
    timestampMs: BigInt(timestampMs),
    samples: [{ name: metricName, value, kind: Kind.GAUGE }],
  }));
  return (await monitor.push({ reports }, { timeoutMs: callTimeoutMs })).outcome!;
};

/** With this label, a batch of eight series is large enough to be forwarded to its owners. */
const padding = "x".repeat(512);

const remoteWrite: Protocol = async ({ httpUrl }, batch) => {
  const series = batch.map(({ hostId, timestampMs, value }) => ({
    labels: { __name__: metricName, instance: hostId, padding },
    samples: [[timestampMs, value] as const],
  }));
  const response = await fetch(`${httpUrl}/api/v1/write`, {
    method: "POST",
    headers: { authorization: `Bearer ${adminToken}` },
    body: writeBody(series) as Buffer<ArrayBuffer>,
    signal: AbortSignal.timeout(callTimeoutMs),
  }).catch((error: unknown) => Promise.reject(new ConnectError(String(error), Code.Unavailable)));
  const message = (await response.text().catch(String)).trim();
  if (response.status === 503)
    return { rejections: [], refusals: batch.map((_, reportIndex) => ({ reportIndex, message })) };
  return { rejections: response.ok ? [] : [{ message: `${response.status}: ${message}` }], refusals: [] };
};

/** Hosts that send reports to random brokers, and retry those that are not stored, until they are stopped. */
export class Workload {
  readonly counts = { sent: 0, refused: 0, failed: 0, stallMsMax: 0, reasons: {} as Record<string, number> };
  readonly #brokers: Brokers;
  readonly #ledger: ReportLedger;
  readonly #options: WorkloadOptions;
  readonly #next: number[];
  /** For each host, the start time of its latest acknowledged call. */
  readonly #lastOfHost: number[];
  readonly #work: Promise<void>[];
  #lastMs = performance.now();
  #made = 0;
  #isStopped = false;

  constructor(brokers: Brokers, ledger: ReportLedger, options: WorkloadOptions) {
    this.#brokers = brokers;
    this.#ledger = ledger;
    this.#options = options;
    this.#next = new Array<number>(options.hosts).fill(0);
    this.#lastOfHost = new Array<number>(options.hosts).fill(Number.NEGATIVE_INFINITY);
    this.#work = Array.from({ length: options.lanes }, (_, lane) => this.#write(lane));
  }

  /** Stops writing, and waits for the calls in flight. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#work);
  }

  /**
   * Waits until every host has had a new report acknowledged.
   *
   * @returns how long that took, in milliseconds
   * @throws {Error} on a timeout
   */
  async flows(what: string, withinMs = 60_000): Promise<number> {
    const fromMs = performance.now();
    while (this.#lastOfHost.some((atMs) => atMs < fromMs)) {
      if (performance.now() - fromMs > withinMs) {
        const silent = this.#lastOfHost.filter((atMs) => atMs < fromMs).length;
        throw new Error(`expected reports of ${silent} more hosts within ${withinMs} ms of ${what}`);
      }
      await delay(20);
    }
    return performance.now() - fromMs;
  }

  async #write(lane: number): Promise<void> {
    while (!this.#isStopped) {
      let batch = this.#batch(lane);
      while (batch.length > 0) {
        batch = await this.#send(lane % 3 === 2 ? remoteWrite : push, batch, performance.now());
        if (batch.length > 0) {
          if (this.#isStopped) return;
          await delay(50);
        }
      }
      await delay(paceMs);
    }
  }

  #batch(lane: number): readonly Sent[] {
    const { hosts, burst, lanes, startMs, stepMs, dropAt } = this.#options;
    const batch: Sent[] = [];
    for (let at = 0; at < burst * hosts; at++) {
      const host = at % hosts;
      if (host % lanes !== lane) continue;
      const value = this.#next[host]!++;
      const report = { host, hostId: `chaos-${host}`, timestampMs: startMs + value * stepMs, value };
      this.#ledger.attempt(report.hostId, report.timestampMs, value);
      if (this.#made++ === dropAt)
        this.#ledger.acknowledge(report.hostId, report.timestampMs, performance.now());
      else batch.push(report);
    }
    return batch;
  }

  /** @returns the reports that must be sent again */
  async #send(protocol: Protocol, batch: readonly Sent[], begunMs: number): Promise<readonly Sent[]> {
    const all = [...this.#brokers.running.values()];
    const broker = all[Math.floor(this.#options.random() * all.length)];
    if (broker === undefined) return batch;
    this.counts.sent += batch.length;
    try {
      const { rejections, refusals } = await protocol(broker, batch);
      for (const { message } of rejections) this.#options.alarm(`rejected: ${message}`);
      const refused = new Set(refusals.map(({ reportIndex }) => reportIndex));
      this.counts.refused += refused.size;
      for (const { message } of refusals) this.#noteReason(message, 1);
      for (const [i, { host, hostId, timestampMs }] of batch.entries()) {
        if (refused.has(i)) continue;
        this.#ledger.acknowledge(hostId, timestampMs, begunMs);
        this.#lastOfHost[host] = begunMs;
      }
      if (refused.size < batch.length) this.#noteProgress();
      return batch.filter((_, i) => refused.has(i));
    } catch (error) {
      const { code, rawMessage } = ConnectError.from(error);
      if (!retryable.has(code) && !rawMessage.includes(refusedStream))
        this.#options.alarm(`${broker.nodeId}: ${Code[code]}: ${rawMessage}`);
      this.counts.failed += batch.length;
      this.#noteReason(`${Code[code]}: ${rawMessage}`, batch.length);
      return batch;
    }
  }

  #noteReason(reason: string, reports: number): void {
    const { reasons } = this.counts;
    reasons[reason] = (reasons[reason] ?? 0) + reports;
  }

  #noteProgress(): void {
    const nowMs = performance.now();
    this.counts.stallMsMax = Math.max(this.counts.stallMsMax, Math.round(nowMs - this.#lastMs));
    this.#lastMs = nowMs;
  }
}
