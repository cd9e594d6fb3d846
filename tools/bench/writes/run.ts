import { setTimeout as delay } from "node:timers/promises";
import { compressed } from "../../../packages/broker-parts/prometheus/test/support/compress.ts";
import { Client } from "../busy/client.ts";
import { percentile } from "../percentile.ts";
import { urlOf } from "../queries/fleet/run.ts";
import type { QueryServer } from "../queries/servers.ts";
import { measure } from "../scale/cost.ts";
import { NumberedFleet, type NumberedSample } from "./fleet.ts";
import { Shards } from "./shards.ts";

export interface Load {
  readonly hosts: number;
  readonly intervalMs: number;
  readonly shards: number;
  /** The scrapes of each host before the measurement, and during it. */
  readonly warmScrapes: number;
  readonly scrapes: number;
}

/** What the measured scrapes have cost. Processes count as a whole, and in a cluster the figures are those of the busiest broker. */
export interface WriteCost {
  readonly cpuUs: number;
  readonly mainUs: number;
  /** The loopback traffic for each sample, without the bodies of the requests. */
  readonly innerBytes: number;
  readonly privateMiB: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The age of the oldest sample when it was acknowledged. */
  readonly lagSeconds: number;
  /** The reason for each request that was retried. */
  readonly failures: readonly string[];
}

const retry = { tries: 40, delayMsMin: 30, delayMsMax: 5_000 } as const;

/** Scrapes a fleet in real time, and sends its samples to the servers in turn. @throws if they reject a request, or stay unavailable */
export async function runLoad(servers: readonly QueryServer[], load: Load): Promise<WriteCost> {
  const { hosts, intervalMs, warmScrapes, scrapes } = load;
  const fleet = new NumberedFleet(hosts);
  using sender = new Sender(servers, fleet);
  const startMs = Date.now();
  const shards = new Shards(load.shards, startMs, (samples) => sender.send(samples));
  const scrape = async (first: number, end: number): Promise<void> => {
    for (let step = first * hosts; step < end * hosts; step++) {
      const timestampMs = startMs + Math.floor((step * intervalMs) / hosts);
      if (timestampMs > Date.now()) await delay(timestampMs - Date.now() + 10);
      await shards.add(fleet.scrape(step % hosts, timestampMs), Date.now());
    }
  };
  await scrape(0, warmScrapes);
  sender.tally = newTally();
  const cost = await measure(sender, async () => {
    await scrape(warmScrapes, warmScrapes + scrapes);
    await shards.drain(Date.now());
    return sender.tally;
  });
  const latenciesMs = Float64Array.from(cost.latenciesMs).sort();
  return {
    cpuUs: (1e6 * cost.busiest) / cost.samples,
    mainUs: (1e6 * cost.main) / cost.samples,
    innerBytes: (1_024 * cost.innerKB) / cost.samples,
    privateMiB: cost.peakMB,
    p50Ms: percentile(latenciesMs, 0.5),
    p99Ms: percentile(latenciesMs, 0.99),
    lagSeconds: cost.lagMs / 1_000,
    failures: cost.failures,
  };
}

interface Tally {
  samples: number;
  lagMs: number;
  readonly latenciesMs: number[];
  readonly failures: string[];
}

function newTally(): Tally {
  return { samples: 0, lagMs: 0, latenciesMs: [], failures: [] };
}

/** Compresses requests, and retries them as Prometheus does. */
class Sender implements Disposable {
  readonly brokerPids: readonly number[];
  bodyBytes = 0;
  tally: Tally = newTally();
  readonly #clients: readonly Client[];
  readonly #fleet: NumberedFleet;
  #requests = 0;

  constructor(servers: readonly QueryServer[], fleet: NumberedFleet) {
    this.brokerPids = servers.map(({ pid }) => pid);
    this.#clients = servers.map((server) => new Client(urlOf(server)));
    this.#fleet = fleet;
  }

  async send(samples: readonly NumberedSample[]): Promise<void> {
    const body = compressed(this.#fleet.encode(samples));
    for (let tries = 1; ; tries++) {
      this.bodyBytes += body.length;
      const reply = await this.#clients[this.#requests++ % this.#clients.length]!.write(body);
      const { tally } = this;
      if ("ms" in reply) {
        tally.samples += samples.length;
        tally.latenciesMs.push(reply.ms);
        tally.lagMs = Math.max(tally.lagMs, Date.now() - samples[0]!.timestampMs);
        return;
      }
      if (tries === retry.tries || /^4(?!29)\d\d /.test(reply.failure))
        throw new Error(`a write has failed: ${reply.failure}`);
      tally.failures.push(reply.failure);
      await delay(Math.min(retry.delayMsMin * 2 ** (tries - 1), retry.delayMsMax));
    }
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client[Symbol.dispose]();
  }
}
