import { setTimeout as delay } from "node:timers/promises";
import { createClient, type MonClient } from "@mon/client";
import type { ReportLedger } from "../redis/report-ledger.ts";
import { adminToken } from "./chaos-broker.ts";
import { metricName } from "./workload.ts";

export interface AgentsOptions {
  /** The brokers' URLs, as `http://host:port`. */
  readonly brokers: readonly string[];
  readonly count: number;
  readonly hostsPerAgent: number;
  /** How often each agent reports for its hosts, in milliseconds. */
  readonly intervalMs: number;
  /** Called with each violation. */
  readonly alarm: (text: string) => void;
}

/** How long a report may wait for its acknowledgement without being late, in milliseconds. */
const promptMs = 1_000;
/** How long a stopping agent waits for outstanding acknowledgements, in milliseconds. */
const finishMs = 60_000;

/** A period during which a report was unacknowledged, on the monotonic clock. */
type Interval = readonly [fromMs: number, toMs: number];

/** Agents that report through `@mon/client` at a fixed rate, without waiting for acknowledgements. */
export class Agents {
  readonly #options: AgentsOptions;
  readonly #ledger: ReportLedger;
  readonly #late: Interval[] = [];
  readonly #work: readonly Promise<void>[];
  readonly #stopped = new AbortController();
  #waitMsMax = 0;

  constructor(ledger: ReportLedger, options: AgentsOptions) {
    this.#ledger = ledger;
    this.#options = options;
    this.#work = Array.from({ length: options.count }, (_, agent) => this.#run(agent));
  }

  /** The longest time that a report waited for its acknowledgement. */
  get waitMsMax(): number {
    return this.#waitMsMax;
  }

  /** The total time during which at least one late report was pending. A report is late if it took more than a second. */
  get unansweredMs(): number {
    let totalMs = 0;
    let endMs = 0;
    for (const [fromMs, toMs] of this.#late.sort(([a], [b]) => a - b)) {
      totalMs += Math.max(0, toMs - Math.max(fromMs, endMs));
      endMs = Math.max(endMs, toMs);
    }
    return totalMs;
  }

  /** Stops reporting, and waits until all sent reports are acknowledged. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#work);
  }

  async #run(agent: number): Promise<void> {
    const { brokers, hostsPerAgent, intervalMs, alarm } = this.#options;
    const hostIds = Array.from({ length: hostsPerAgent }, (_, i) => `agent-${agent * hostsPerAgent + i}`);
    const headers = { authorization: `Bearer ${adminToken}` };
    const client = createClient({ brokers, headers, stopTimeoutMs: finishMs });
    client.on("rejected", ({ rejections }) =>
      alarm(`an agent's report was rejected: ${rejections[0]?.message}`),
    );
    client.on("dropped", ({ reason, reports }) => alarm(`an agent gave up ${reports} reports: ${reason}`));
    client.start();
    for (const hostId of hostIds) {
      // The response to the first registration also gives the client the owners of its hosts.
      client.register({ hostId, agentName: "chaos", agentVersion: "1.0.0" }).catch(() => {});
    }
    for (let value = 0; !this.#stopped.signal.aborted; value++) {
      void this.#report(client, hostIds, value);
      await delay(intervalMs);
    }
    await client.stop();
  }

  async #report(client: MonClient, hostIds: readonly string[], value: number): Promise<void> {
    const timestampMs = Date.now();
    const sentMs = performance.now();
    for (const hostId of hostIds) {
      this.#ledger.attempt(hostId, timestampMs, value);
      client.report({ hostId, timestampMs, samples: [{ name: metricName, value, kind: "gauge" }] });
    }
    await client.flush();
    const { dropped, rejected } = client.ledger.reports;
    if (dropped + rejected > 0) return;
    const nowMs = performance.now();
    for (const hostId of hostIds) this.#ledger.acknowledge(hostId, timestampMs, sentMs);
    this.#waitMsMax = Math.max(this.#waitMsMax, nowMs - sentMs);
    if (nowMs - sentMs > promptMs) this.#late.push([sentMs, nowMs]);
  }
}
