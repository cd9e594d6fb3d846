import type { Reply } from "../busy/client.ts";
import { LiveFleet, samplesPerWrite } from "../busy/live-fleet.ts";
import { packEveryMs } from "../packing-log.ts";
import { percentile } from "../percentile.ts";
import { geometricMean } from "../queries/fleet/page.ts";
import { seriesPerHost } from "../queries/fleet/workload.ts";
import { checksumOf } from "./checksum.ts";
import { type Cost, measure, untilQuiet } from "./cost.ts";
import type { Deployment } from "./deployment.ts";
import { historyOf, type Question, type Sizes } from "./workload.ts";

export interface HistoryCost extends Cost {
  readonly samples: number;
  readonly retries: number;
}

export interface LiveCost extends Cost {
  readonly samples: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

export interface QueryCosts {
  readonly queries: Readonly<Record<string, Cost & { readonly checksum: string }>>;
  /** The geometric means over the queries. */
  readonly queryMean: Pick<Cost, "busiest" | "all" | "main">;
}

/** Any delete flushes every journal. */
export const flushPath = "/api/v1/admin/tsdb/delete_series?match[]=no_such_metric";

const loading = { requestsInFlight: 4, triesMax: 600, retryMs: 200 } as const;

/**
 * Loads the history, and waits until it is merged.
 *
 * @param startedMs - the value of `performance.now()` before the brokers, which have just become ready, were started
 */
export function loadHistory(
  deployment: Deployment,
  sizes: Sizes,
  endMs: number,
  startedMs: number,
): Promise<HistoryCost> {
  const startupMs = Math.min(performance.now() - startedMs, packEveryMs);
  const counts = { samples: 0, retries: 0 };
  return measure(deployment, async () => {
    for (const { samples, requests } of historyOf(sizes, endMs)) {
      counts.retries += await sendAll(deployment, requests);
      counts.samples += samples;
    }
    // Without a flush, more brokers would serve more of the history from memory.
    const reply = await deployment.send(flushPath, Buffer.of());
    if ("failure" in reply) deployment.failures.push(`flush: ${reply.failure}`);
    // Each broker packs at a fixed interval from its start, so all have begun after this wait.
    await deployment.wait(packEveryMs - ((performance.now() - startedMs) % packEveryMs) + startupMs);
    await untilQuiet(deployment);
    return counts;
  });
}

/** Sends writes, some at a time, and retries them while the brokers are busy. @returns the number of retries */
export async function sendAll(deployment: Deployment, requests: Generator<Buffer>): Promise<number> {
  let retries = 0;
  async function sendInTurn(): Promise<void> {
    for (const body of requests) {
      for (let tries = 1; ; tries++) {
        const reply = await deployment.write(body);
        if (!("failure" in reply)) break;
        if (tries === loading.triesMax || /^4(?!29)/.test(reply.failure))
          throw new Error(`could not load the history: ${reply.failure}`);
        retries++;
        await deployment.wait(loading.retryMs);
      }
    }
  }
  await Promise.all(Array.from({ length: loading.requestsInFlight }, sendInTurn));
  return retries;
}

/** Writes all series on a fixed schedule, without retries. It also returns the time at which the samples end. */
export async function writeLive(
  deployment: Deployment,
  { hosts, liveS, scrapeS }: Sizes,
): Promise<{ live: LiveCost; endMs: number }> {
  const intervalMs = scrapeS * 1_000;
  const fleet = new LiveFleet(hosts, { intervalMs, decimals: 2 });
  const series = hosts * seriesPerHost;
  const firstMs = Math.floor(Date.now() / 1_000) * 1_000 - intervalMs;
  async function scrape(times: number): Promise<Omit<LiveCost, keyof Cost>> {
    const beganMs = performance.now();
    const samples = times * series;
    const replies: Promise<Reply>[] = [];
    for (let sent = 0; sent < samples; ) {
      const count = Math.min(samplesPerWrite, samples - sent);
      replies.push(deployment.write(fleet.nextWrite(firstMs, count)));
      sent += count;
      await deployment.wait(beganMs + (sent / series) * intervalMs - performance.now());
    }
    const latencies: number[] = [];
    for (const reply of await Promise.all(replies)) {
      if ("failure" in reply) deployment.failures.push(`write: ${reply.failure}`);
      else latencies.push(reply.ms);
    }
    latencies.sort((a, b) => a - b);
    return { samples, p50Ms: percentile(latencies, 0.5), p99Ms: percentile(latencies, 0.99) };
  }
  const warmUp = Math.ceil(liveS / 2 / scrapeS);
  const scrapes = Math.ceil(liveS / scrapeS);
  await scrape(warmUp);
  const live = await measure(deployment, () => scrape(scrapes));
  return { live, endMs: firstMs + (warmUp + scrapes) * intervalMs };
}

/** Measures each query after as many rounds of warm-up. All its rounds must have the same, complete result. */
export async function askAll(deployment: Deployment, questions: readonly Question[]): Promise<QueryCosts> {
  const queries: Record<string, Cost & { checksum: string }> = {};
  for (const { title, path, endMs, rounds } of questions) {
    const bodies = new Set<string>();
    const ask = async (): Promise<object> => {
      for (let round = 0; round < rounds; round++) {
        const reply = await deployment.send(path);
        if ("failure" in reply) deployment.failures.push(`${title}: ${reply.failure}`);
        else bodies.add(Buffer.concat(reply.chunks).toString());
      }
      return {};
    };
    await ask();
    const cost = await measure(deployment, ask, rounds);
    const checksums = new Set(Array.from(bodies, (body) => checksumOf(body, endMs)));
    if (checksums.size > 1) deployment.failures.push(`${title}: the results of the rounds differ`);
    queries[title] = { ...cost, checksum: [...checksums].join() };
  }
  // A query that took less than one tick must not make the mean zero.
  const mean = (name: keyof QueryCosts["queryMean"]): number =>
    geometricMean(Object.values(queries).map((cost) => Math.max(cost[name], 1e-4)));
  return { queries, queryMean: { busiest: mean("busiest"), all: mean("all"), main: mean("main") } };
}
