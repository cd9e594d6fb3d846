import { send, snappyLiteral, varint } from "../queries/fleet/load.ts";
import type { Target } from "./cluster.ts";
import { type Scrapes, type Series, shards } from "./series-group.ts";
import { fraction, indexes, intervalMs } from "./values.ts";

/** A remote write request. Those of one shard must be sent one at a time, to keep each series in order. */
export interface WriteRequest {
  readonly shard: number;
  readonly samples: number;
  readonly body: Buffer;
}

const scrapesPerBlock = 30;
const seriesPerRequest = { history: 1_000, live: 2_000 } as const;
/** The default of Prometheus's `batch_send_deadline`. */
const sendDeadlineMs = 5_000;
/** cAdvisor's timestamps are up to this much older than the scrape. */
const lagMsMax = 15_000;
const staleMarker = 0x7ff0_0000_0000_0002n;
/** The size of an encoded sample. Its timestamp takes six bytes until the year 2109. */
const sampleBytes = 18;

/** Generates the requests of a history, with up to 30 samples of each series in a request. */
export function* historyRequests(
  targets: readonly Target[],
  { first, end }: Scrapes,
): Generator<WriteRequest> {
  const queues = indexes(shards).map((shard) => new Queue(shard));
  for (let from = first; from < end; from += scrapesPerBlock) {
    const block = { first: from, end: Math.min(from + scrapesPerBlock, end) };
    for (const target of targets) yield* scrape(queues, target, block, seriesPerRequest.history);
  }
  for (const queue of queues) yield* queue.flush();
}

/** Generates requests as Prometheus sends them, with one sample of each series. */
export function* liveRequests(
  targets: readonly Target[],
  { first, end }: Scrapes,
  shardCount: number = shards,
): Generator<WriteRequest> {
  const queues = indexes(shardCount).map((shard) => new Queue(shard));
  let flushedAtMs = 0;
  for (let at = first; at < end; at++) {
    for (const target of targets) {
      yield* scrape(queues, target, { first: at, end: at + 1 }, seriesPerRequest.live);
      const atMs = at * intervalMs + target.offsetMs;
      if (atMs - flushedAtMs < sendDeadlineMs) continue;
      flushedAtMs = atMs;
      for (const queue of queues) yield* queue.flush();
    }
  }
  for (const queue of queues) yield* queue.flush();
}

/** Sends each request to all servers, as fast as the slowest accepts them. @returns the number of samples */
export async function sendToAll(urls: readonly string[], requests: Iterable<WriteRequest>): Promise<number> {
  const inFlight: Promise<unknown>[] = [];
  let total = 0;
  for (const { shard, samples, body } of requests) {
    await inFlight[shard];
    inFlight[shard] = Promise.all(urls.map((url) => send(url, body)));
    // The next wait for this shard throws the failure.
    inFlight[shard].catch(() => {});
    total += samples;
  }
  await Promise.all(inFlight);
  return total;
}

function* scrape(
  queues: readonly Queue[],
  target: Target,
  scrapes: Scrapes,
  seriesMax: number,
): Generator<WriteRequest> {
  // Exporters list their series metric by metric.
  for (const family of Map.groupBy(target.seriesIn(scrapes), ({ name }) => name).values()) {
    for (const series of family) {
      const queue = queues[series.shard]!;
      queue.append(series, scrapes, target.offsetMs);
      if (queue.series >= seriesMax) yield* queue.flush();
    }
  }
}

/** Encodes the next request of a shard. */
class Queue {
  series = 0;
  readonly #shard: number;
  readonly #body = Buffer.alloc(8 << 20);
  #bytes = 0;
  #samples = 0;

  constructor(shard: number) {
    this.#shard = shard;
  }

  append(
    { encodedLabels, lifetime, seed, clockSeed, value }: Series,
    scrapes: Scrapes,
    offsetMs: number,
  ): void {
    const first = Math.max(scrapes.first, lifetime.first);
    const end = Math.min(scrapes.end, lifetime.end + 1);
    if (first >= end || lifetime.first >= lifetime.end) return;
    const body = this.#body;
    let at = this.#bytes;
    body[at++] = 0x0a;
    at += varint(encodedLabels.length + (end - first) * sampleBytes).copy(body, at);
    at += body.write(encodedLabels, at, "latin1");
    for (let scrape = first; scrape < end; scrape++) {
      const isStale = scrape === lifetime.end;
      let timeMs = scrape * intervalMs + offsetMs;
      if (clockSeed !== undefined && !isStale) timeMs -= Math.floor(fraction(clockSeed, scrape) * lagMsMax);
      body[at++] = 0x12;
      body[at++] = sampleBytes - 2;
      body[at++] = 0x09;
      at = isStale
        ? body.writeBigUInt64LE(staleMarker, at)
        : body.writeDoubleLE(value(seed, scrape - lifetime.first), at);
      body[at++] = 0x10;
      for (; timeMs > 127; timeMs = Math.floor(timeMs / 128)) body[at++] = (timeMs % 128) | 128;
      body[at++] = timeMs;
    }
    this.#bytes = at;
    this.#samples += end - first;
    this.series++;
  }

  /** Empties the queue, and returns its request if it had any series. */
  flush(): WriteRequest[] {
    if (this.series === 0) return [];
    const body = snappyLiteral(this.#body.subarray(0, this.#bytes));
    const request = { shard: this.#shard, samples: this.#samples, body };
    this.series = this.#bytes = this.#samples = 0;
    return [request];
  }
}
