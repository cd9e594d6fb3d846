import { setTimeout as delay } from "node:timers/promises";
import type { QueryServer } from "../queries/servers.ts";
import { measure } from "../scale/cost.ts";
import { NumberedFleet } from "./fleet.ts";
import { requestOf, Sender } from "./sender.ts";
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

/** Scrapes a fleet in real time, and sends its samples to the servers in turn. @throws if they reject a request, or stay unavailable */
export async function runLoad(servers: readonly QueryServer[], load: Load): Promise<WriteCost> {
  const { hosts, intervalMs, warmScrapes, scrapes } = load;
  const fleet = new NumberedFleet(hosts);
  using sender = new Sender(servers);
  const startMs = Date.now();
  const shards = new Shards(load.shards, startMs, (samples) => sender.send(requestOf(fleet, samples)));
  const scrape = async (first: number, end: number): Promise<void> => {
    for (let step = first * hosts; step < end * hosts; step++) {
      const timestampMs = startMs + Math.floor((step * intervalMs) / hosts);
      if (timestampMs > Date.now()) await delay(timestampMs - Date.now() + 10);
      await shards.add(fleet.scrape(step % hosts, timestampMs), Date.now());
    }
  };
  await scrape(0, warmScrapes);
  sender.takeTally();
  const cost = await measure(sender, async () => {
    await scrape(warmScrapes, warmScrapes + scrapes);
    await shards.drain(Date.now());
    return sender.takeTally();
  });
  return {
    cpuUs: (1e6 * cost.busiest) / cost.samples,
    mainUs: (1e6 * cost.main) / cost.samples,
    innerBytes: (1_024 * cost.innerKB) / cost.samples,
    privateMiB: cost.peakMB,
    p50Ms: cost.p50Ms,
    p99Ms: cost.p99Ms,
    lagSeconds: cost.lagMs / 1_000,
    failures: cost.failures,
  };
}
