import { ConnectError, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { Durability, MonitorService, type Outcome } from "@mon/proto";
import { expect } from "vitest";
import { AsyncQueue } from "../../../../tools/harness/async-queue.ts";
import type { BrokerProcess } from "../../../../tools/harness/broker-process.ts";
import { Ledger } from "./ledger.ts";
import { reportOf } from "./reports.ts";

const batchReports = 50;
const windowBatches = 8;
const hosts = ["web-1", "web-2", "db.eu-1", "cache_9"];

/** The reports of a batch, each identified by host and timestamp. */
type Batch = readonly { readonly hostId: string; readonly timestampMs: number }[];

/** The counts of one round of writing. */
export interface Round {
  /** Reports acknowledged in this round. */
  readonly acked: number;
  /** Batches that were in flight when the stream ended. */
  readonly unanswered: number;
}

/** Streams numbered reports of several hosts, and records them in a ledger. */
export class Writer {
  readonly #ledger: Ledger;
  readonly #startMs: number;
  #reports = 0;
  /** Batches that had no outcome when their broker died. They are resent to the next broker, as an agent would do. */
  #unanswered: Batch[] = [];

  constructor(ledger: Ledger, startMs: number) {
    this.#ledger = ledger;
    this.#startMs = startMs;
  }

  /**
   * Writes with a full window until the stream ends. Once `ackedTarget` reports are acknowledged, it calls `end` while batches are
   * still in flight.
   */
  async write(broker: BrokerProcess, ackedTarget: number, end: () => Promise<unknown>): Promise<Round> {
    const client = createClient(MonitorService, createGrpcTransport({ baseUrl: broker.grpcUrl }));
    const underWay = new Map<number, Batch>();
    const queue = new AsyncQueue<{ sequence: number; reports: ReturnType<typeof reportOf>[] }>();
    const ackedBefore = this.#ledger.acked;
    let sequence = 0;
    const send = (batch: Batch): void => {
      underWay.set(++sequence, batch);
      const reports = batch.map(({ hostId, timestampMs }) => {
        this.#ledger.send(hostId, timestampMs);
        return reportOf(hostId, timestampMs, [
          { name: "ledger_value", value: Ledger.value(hostId, timestampMs) },
        ]);
      });
      queue.push({ sequence, reports });
    };
    for (const batch of this.#unanswered) send(batch);
    while (underWay.size < windowBatches) send(this.#nextBatch());

    let ending: Promise<unknown> | undefined;
    try {
      for await (const { sequence: answered, outcome } of client.report(queue)) {
        this.#settle(underWay.get(answered)!, outcome!);
        underWay.delete(answered);
        send(this.#nextBatch());
        if (ending === undefined && this.#ledger.acked - ackedBefore >= ackedTarget) ending = end();
      }
    } catch (error) {
      // When a broker dies, its stream ends with an error whose code depends on the timing.
      if (!(error instanceof ConnectError)) throw error;
    }
    queue.end();
    await ending;
    this.#unanswered = [...underWay.values()];
    return { acked: this.#ledger.acked - ackedBefore, unanswered: underWay.size };
  }

  #settle(batch: Batch, outcome: Outcome): void {
    expect(outcome).toMatchObject({ rejections: [], durability: Durability.FSYNC, copies: 1 });
    const refused = new Set(outcome.refusals.map(({ reportIndex }) => reportIndex));
    for (const [i, { hostId, timestampMs }] of batch.entries()) {
      if (!refused.has(i)) this.#ledger.ack(hostId, timestampMs);
    }
  }

  #nextBatch(): Batch {
    return Array.from({ length: batchReports }, () => {
      const number = this.#reports++;
      return { hostId: hosts[number % hosts.length]!, timestampMs: this.#startMs + number };
    });
  }
}
