import type { NumberedSample } from "./fleet.ts";

/** These are the defaults of Prometheus's `max_samples_per_send`, `capacity` and `batch_send_deadline`. */
const samplesPerRequestDefault = 2_000;
const capacity = 10_000;
const sendDeadlineMs = 5_000;

type Send = (samples: readonly NumberedSample[], shard: number) => Promise<void>;

interface Shard {
  readonly index: number;
  open: NumberedSample[];
  /** The samples of its requests that have no response yet. */
  waiting: number;
  /** Settles when its last request has. */
  sent: Promise<void>;
  cutMs: number;
}

/** Queues samples as Prometheus does for remote write. A series always has the same shard, and each shard has one request in flight. */
export class Shards {
  readonly #shards: readonly Shard[];
  readonly #send: Send;
  readonly #samplesPerRequest: number;

  constructor(
    count: number,
    nowMs: number,
    send: Send,
    samplesPerRequest: number = samplesPerRequestDefault,
  ) {
    this.#shards = Array.from({ length: count }, (_, index) => ({
      index,
      open: [],
      waiting: 0,
      sent: Promise.resolve(),
      cutMs: nowMs,
    }));
    this.#send = send;
    this.#samplesPerRequest = samplesPerRequest;
  }

  /** Adds a scrape, and sends the requests that are full or due. It first waits for each shard that is at its capacity. */
  async add(samples: readonly NumberedSample[], nowMs: number): Promise<void> {
    for (const shard of this.#shards) if (shard.waiting >= capacity) await shard.sent;
    for (const sample of samples) {
      const shard = this.#shards[sample.series % this.#shards.length]!;
      if (shard.open.push(sample) === this.#samplesPerRequest) this.#cut(shard, nowMs);
    }
    for (const shard of this.#shards) if (nowMs - shard.cutMs >= sendDeadlineMs) this.#cut(shard, nowMs);
  }

  /** Sends the rest, and waits for all responses. */
  async drain(nowMs: number): Promise<void> {
    for (const shard of this.#shards) this.#cut(shard, nowMs);
    await Promise.all(this.#shards.map(({ sent }) => sent));
  }

  #cut(shard: Shard, nowMs: number): void {
    const samples = shard.open;
    shard.open = [];
    shard.cutMs = nowMs;
    if (samples.length === 0) return;
    shard.waiting += samples.length;
    shard.sent = shard.sent.then(async () => {
      await this.#send(samples, shard.index);
      shard.waiting -= samples.length;
    });
    // The next wait for this shard throws the failure.
    shard.sent.catch(() => {});
  }
}
