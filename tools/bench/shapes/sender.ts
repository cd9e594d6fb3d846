import { setTimeout as delay } from "node:timers/promises";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { MonitorService } from "@mon/proto";
import { compressed } from "../../../packages/broker-parts/prometheus/test/support/compress.ts";
import { Client } from "../busy/client.ts";
import { type ShapeRequests, type ShapeSample, shards } from "./requests.ts";
import type { Shape } from "./shapes.ts";

/** The count and the sum of the acknowledged samples of a metric. */
export interface Total {
  count: number;
  sum: number;
}

/** Why a request has failed, and whether it may be sent again. */
interface Failure {
  readonly reason: string;
  readonly isFinal: boolean;
  /** The samples that were stored nevertheless. */
  readonly stored?: number;
}

/** Sends one request. `body` is its form for remote write. */
export type Transport = (samples: readonly ShapeSample[], body: Buffer) => Promise<Failure | undefined>;

const retry = { tries: 20, delayMsMin: 60, delayMsMax: 2_000 } as const;

export function remoteWriteTo(url: string): Transport {
  const client = new Client(url);
  return async (samples, body) => {
    const reply = await client.write(body);
    if (!("failure" in reply)) return undefined;
    const rejected = Number(/^400 (\d+) samples? rejected/.exec(reply.failure)?.[1] ?? samples.length);
    return {
      reason: reply.failure,
      isFinal: /^4(?!29)\d\d /.test(reply.failure),
      stored: samples.length - rejected,
    };
  };
}

/** Sends the samples of each source as a report of the host that its label `instance` names. */
export function grpcTo(url: string, shape: Shape): Transport {
  const client = createClient(
    MonitorService,
    createGrpcTransport({ baseUrl: url, idleConnectionTimeoutMs: 3_000 }),
  );
  return async (samples) => {
    const reports = [...Map.groupBy(samples, ({ source }) => source)].map(([source, own]) => {
      const { instance: hostId = "", ...others } = shape.labelsOf(source, 0);
      const labels = Object.entries(others).map(([name, value]) => ({ name, value }));
      return {
        hostId,
        timestampMs: BigInt(own[0]!.timestampMs),
        samples: own.map(({ index, value }) => ({
          name: shape.metrics[shape.metricOf(source, index)]!,
          value,
          labels,
        })),
      };
    });
    try {
      const { rejections, refusals, samplesStored } = (await client.push({ reports })).outcome!;
      const [problem] = [...refusals, ...rejections];
      return problem && { reason: problem.message, isFinal: refusals.length === 0, stored: samplesStored };
    } catch (error) {
      return { reason: String(error), isFinal: false };
    }
  };
}

/** The queues of one server or cluster, each with one request in flight. Requests go to its transports in turn. */
export class Destination {
  /** By the index of the metric. A request that was rejected in part counts in `totalsMax` only. */
  readonly totals: readonly Total[];
  readonly totalsMax: readonly Total[];
  /** The reason for each request that was retried or rejected. */
  readonly failures: string[] = [];
  /** The samples of all requests, and those of them that were acknowledged. */
  sent = 0;
  acknowledged = 0;
  readonly #shape: Shape;
  readonly #transports: readonly Transport[];
  readonly #queues = Array.from({ length: shards }, (): Promise<void> => Promise.resolve());
  #requests = 0;

  constructor(shape: Shape, transports: readonly Transport[]) {
    this.#shape = shape;
    this.#transports = transports;
    this.totals = shape.metrics.map(() => ({ count: 0, sum: 0 }));
    this.totalsMax = shape.metrics.map(() => ({ count: 0, sum: 0 }));
  }

  enqueue(shard: number, samples: readonly ShapeSample[], body: Buffer): void {
    this.#queues[shard] = this.#queues[shard]!.then(() => this.#send(samples, body));
  }

  /** @throws if a server stays unavailable */
  async drain(): Promise<void> {
    await Promise.all(this.#queues);
  }

  async #send(samples: readonly ShapeSample[], body: Buffer): Promise<void> {
    this.#count(samples, this.totalsMax);
    this.sent += samples.length;
    for (let tries = 1; ; tries++) {
      const failure = await this.#transports[this.#requests++ % this.#transports.length]!(samples, body);
      if (failure?.isFinal !== false)
        this.acknowledged += failure === undefined ? samples.length : (failure.stored ?? 0);
      if (failure === undefined) return this.#count(samples, this.totals);
      this.failures.push(failure.reason);
      if (failure.isFinal) return;
      if (tries === retry.tries) throw new Error(`a server stays unavailable: ${failure.reason}`);
      await delay(Math.min(retry.delayMsMin * 2 ** (tries - 1), retry.delayMsMax));
    }
  }

  #count(samples: readonly ShapeSample[], totals: readonly Total[]): void {
    for (const { source, index, value } of samples) {
      const total = totals[this.#shape.metricOf(source, index)]!;
      total.count++;
      total.sum += value;
    }
  }
}

/** Some rounds of a load. If `startMs` is far enough in the past, they are sent as a backlog, without waiting. */
export interface Rounds {
  readonly first: number;
  readonly end: number;
  readonly startMs: number;
  readonly intervalMs: number;
}

/** Sends the same requests to each destination, each when its last sample is due. */
export async function sendRounds(
  requests: ShapeRequests,
  destinations: readonly Destination[],
  { first, end, startMs, intervalMs }: Rounds,
): Promise<void> {
  for (let round = first; round < end; round++) {
    for (const { shard, samples } of requests.of(round, startMs, intervalMs)) {
      const dueMs = samples.reduce((latest, { timestampMs }) => Math.max(latest, timestampMs), 0);
      await delay(Math.max(0, dueMs - Date.now()));
      const body = compressed(requests.encode(samples));
      for (const destination of destinations) destination.enqueue(shard, samples, body);
    }
  }
  await Promise.all(destinations.map((destination) => destination.drain()));
}
