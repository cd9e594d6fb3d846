import { Agent, request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import type { BrokerProcess } from "../../harness/broker-process.ts";
import { writeBody } from "../../harness/write-body.ts";
import { adminToken } from "./chaos-broker.ts";

/** What became of one request. */
export interface BulkResult {
  /** `failed` stands for a timeout, a broken connection, or a status that asks for no retry. */
  readonly outcome: "stored" | "refused" | "failed";
  readonly reason: string;
  readonly tookMs: number;
  readonly endedAtMs: number;
}

/** A request has as many samples as one of Prometheus. */
const shape = { shards: 20, hosts: 100, series: 20 } as const;
const timeoutMs = 10_000;
/** The timestamp in the prepared bodies, and its encoding with the field's tag. Its varint has as many bytes as that of the present. */
const placeholderMs = 2 ** 42 - 1;
const placeholder = Buffer.of(0x10, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f);

/** Sends remote writes to the brokers in turn, and retries none. The bodies are prepared, so that sending costs little CPU time. */
export class BulkWrites implements Disposable {
  readonly #brokers: readonly BrokerProcess[];
  /** Brokers close connections that have been idle for 10 s. */
  readonly #agent = new Agent({ keepAlive: true, timeout: 5_000 });
  readonly #shards = Array.from({ length: shape.shards }, (_, shard) => prepare(shard));
  #sent = 0;
  #timestampMs = 0;

  constructor(brokers: readonly BrokerProcess[]) {
    this.#brokers = brokers;
  }

  /** Keeps a number of requests in flight for some time. */
  async saturate(concurrency: number, durationMs: number): Promise<BulkResult[]> {
    const results: BulkResult[] = [];
    const endMs = performance.now() + durationMs;
    const lane = async (): Promise<void> => {
      while (performance.now() < endMs) {
        const result = await this.#send();
        if (performance.now() < endMs) results.push(result);
      }
    };
    await Promise.all(Array.from({ length: concurrency }, lane));
    return results;
  }

  /** Sends requests at a fixed rate, whatever becomes of them. Resolves when the last one was sent. */
  async offer(perSecond: number, durationMs: number): Promise<Promise<BulkResult>[]> {
    const results: Promise<BulkResult>[] = [];
    const startMs = performance.now();
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs = performance.now() - startMs) {
      while (results.length < (perSecond * elapsedMs) / 1_000) results.push(this.#send());
      await delay(10);
    }
    return results;
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  #send(): Promise<BulkResult> {
    const { httpUrl } = this.#brokers[this.#sent % this.#brokers.length]!;
    const body = this.#nextBody();
    const startMs = performance.now();
    const headers = {
      authorization: `Bearer ${adminToken}`,
      "content-type": "application/x-protobuf",
      "content-encoding": "snappy",
    };
    return new Promise((resolve) => {
      const end = (outcome: BulkResult["outcome"], reason: string): void =>
        resolve({ outcome, reason, tookMs: performance.now() - startMs, endedAtMs: performance.now() });
      const options = { method: "POST", headers, agent: this.#agent, signal: AbortSignal.timeout(timeoutMs) };
      request(`${httpUrl}/api/v1/write`, options, async (response) => {
        const text = Buffer.concat(await response.toArray().catch(() => []))
          .toString()
          .trim();
        end(
          response.statusCode === 204 ? "stored" : response.statusCode === 503 ? "refused" : "failed",
          text,
        );
      })
        .on("error", (error) => end("failed", error.message))
        .end(body);
    });
  }

  #nextBody(): Buffer {
    const { template, offsets } = this.#shards[this.#sent++ % shape.shards]!;
    this.#timestampMs = Math.max(this.#timestampMs + 1, Date.now());
    const varint = Buffer.from(
      [0, 1, 2, 3, 4, 5].map((i) => (Math.floor(this.#timestampMs / 128 ** i) % 128) + (i < 5 ? 128 : 0)),
    );
    const body = Buffer.from(template);
    for (const offset of offsets) body.set(varint, offset);
    return body;
  }
}

/** Returns the body for one shard of a sender, and the offsets of its timestamps. */
function prepare(shard: number): { readonly template: Buffer; readonly offsets: readonly number[] } {
  const template = writeBody(
    Array.from({ length: shape.hosts * shape.series }, (_, i) => ({
      labels: {
        __name__: `bulk_${i % shape.series}`,
        instance: `bulk-${Math.floor(i / shape.series)}`,
        shard: `${shard}`,
      },
      samples: [[placeholderMs, i] as const],
    })),
  );
  const offsets: number[] = [];
  for (let at = template.indexOf(placeholder); at >= 0; at = template.indexOf(placeholder, at + 1))
    offsets.push(at + 1);
  return { template, offsets };
}
