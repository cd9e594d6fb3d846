import { setTimeout as delay } from "node:timers/promises";
import { compressed } from "../../../packages/broker-parts/prometheus/test/support/compress.ts";
import { Client } from "../busy/client.ts";
import { percentile } from "../percentile.ts";
import { urlOf } from "../queries/fleet/run.ts";
import type { QueryServer } from "../queries/servers.ts";
import type { NumberedFleet, NumberedSample } from "./fleet.ts";

/** A compressed request of remote write. */
export interface WriteRequest {
  readonly body: Buffer;
  readonly samples: number;
  readonly oldestMs: number;
}

export function requestOf(fleet: NumberedFleet, samples: readonly NumberedSample[]): WriteRequest {
  // The compressor returns a view of a buffer that is larger than its input. Thousands of kept requests would hold gigabytes.
  const body = Buffer.from(compressed(fleet.encode(samples)));
  return { body, samples: samples.length, oldestMs: samples[0]!.timestampMs };
}

/** What a sender has seen in one phase. */
export interface Tally {
  readonly samples: number;
  /** The age of the oldest sample when it was acknowledged. */
  readonly lagMs: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The reason for each request that was retried. */
  readonly failures: readonly string[];
}

const retry = { tries: 40, delayMsMin: 30, delayMsMax: 5_000 } as const;

/** Sends requests, and retries them as Prometheus does. */
export class Sender implements Disposable {
  readonly brokerPids: readonly number[];
  bodyBytes = 0;
  readonly #clients: Client[];
  readonly #signal: AbortSignal | undefined;
  #turns = 0;
  #samples = 0;
  #lagMs = 0;
  #latenciesMs: number[] = [];
  #failures: string[] = [];

  /** @param signal - ends the retries */
  constructor(servers: readonly Pick<QueryServer, "pid" | "port">[], signal?: AbortSignal) {
    this.#signal = signal;
    this.brokerPids = servers.map(({ pid }) => pid);
    this.#clients = servers.map((server) => new Client(urlOf(server)));
  }

  /**
   * @param server - the index of the receiver; by default each attempt goes to the next one, as behind a load balancer
   * @throws if the request is rejected, or the servers stay unavailable
   */
  async send({ body, samples, oldestMs }: WriteRequest, server?: number): Promise<void> {
    for (let tries = 1; ; tries++) {
      this.bodyBytes += body.length;
      const reply = await this.#clients[server ?? this.#turns++ % this.#clients.length]!.write(body);
      if ("ms" in reply) {
        this.#samples += samples;
        this.#latenciesMs.push(reply.ms);
        this.#lagMs = Math.max(this.#lagMs, Date.now() - oldestMs);
        return;
      }
      if (tries === retry.tries || /^4(?!29)\d\d /.test(reply.failure))
        throw new Error(`a write has failed: ${reply.failure}`);
      this.#failures.push(reply.failure);
      await delay(Math.min(retry.delayMsMin * 2 ** (tries - 1), retry.delayMsMax), undefined, {
        signal: this.#signal,
      });
    }
  }

  /** Sends nothing more to the last server, as a load balancer that has found it dead. */
  dropLastServer(): void {
    this.#clients.pop()?.[Symbol.dispose]();
  }

  /** Returns what has happened since the last call. */
  takeTally(): Tally {
    const latenciesMs = Float64Array.from(this.#latenciesMs).sort();
    const tally = {
      samples: this.#samples,
      lagMs: this.#lagMs,
      p50Ms: percentile(latenciesMs, 0.5),
      p99Ms: percentile(latenciesMs, 0.99),
      failures: this.#failures,
    };
    this.#samples = 0;
    this.#lagMs = 0;
    this.#latenciesMs = [];
    this.#failures = [];
    return tally;
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client[Symbol.dispose]();
  }
}
