import { setTimeout as delay } from "node:timers/promises";
import type { QueryServer } from "../queries/servers.ts";
import { measure, privateMB, untilQuiet } from "../scale/cost.ts";
import { NumberedFleet, seriesPerHost } from "./fleet.ts";
import { buildQueues, type Queue } from "./queues.ts";
import type { Load } from "./run.ts";
import { requestOf, Sender } from "./sender.ts";

export interface SaturatingLoad extends Load {
  readonly samplesPerRequest: number;
  /** Whether the servers are standalone brokers, and the senders give each host to two of them. */
  readonly isControl: boolean;
}

/** The figures of the busiest server. CPU time is for each sample of the fleet, which counts once whatever its copies. */
export interface SaturationCost {
  readonly firstCpuNs: number;
  readonly cpuNs: number;
  readonly mainNs: number;
  readonly innerBytes: number;
  /** The private memory at the end of the measured scrapes. */
  readonly privateMiB: number;
  readonly samplesPerSecond: number;
  /** The median times until an acknowledgement. */
  readonly saturatedMs: number;
  readonly pacedMs: number;
  readonly loneMs: number;
  readonly failures: readonly string[];
}

const sendersMin = 4;
const pacedScrapes = 2;
const lone = { requests: 63, pauseMs: 50 } as const;

/**
 * Sends the first and the measured scrapes as fast as the servers take them. It then measures the latency of scrapes in real
 * time, and of single hosts on idle servers. The requests are built first, so the sender needs little CPU time.
 */
export async function saturate(
  servers: readonly QueryServer[],
  load: SaturatingLoad,
): Promise<SaturationCost> {
  const { hosts, intervalMs, warmScrapes, scrapes, isControl } = load;
  const fleet = new NumberedFleet(hosts);
  const layout = isControl
    ? { ...load, senders: servers.length, copies: 2 }
    : { ...load, senders: Math.max(servers.length, sendersMin), copies: 1 };
  let startMs = Date.now() - (warmScrapes + scrapes + pacedScrapes) * intervalMs;
  const phases: Queue[][] = [];
  for (const count of [warmScrapes, scrapes, pacedScrapes]) {
    phases.push(await buildQueues(fleet, layout, { startMs, intervalMs, scrapes: count }));
    startMs += count * intervalMs;
  }

  using sender = new Sender(servers);
  const run = (queues: readonly Queue[], spanMs = 0) =>
    measure(sender, async () => {
      await sendQueues(sender, queues, isControl, spanMs);
      return sender.takeTally();
    });
  const first = await run(phases[0]!);
  const steady = await run(phases[1]!);
  const privateMiB = Math.max(...sender.brokerPids.map(privateMB));
  await untilQuiet(sender);
  const paced = await run(phases[2]!, pacedScrapes * intervalMs);
  for (let step = 0; step < lone.requests; step++) {
    await delay(lone.pauseMs);
    const host = step % hosts;
    const request = requestOf(fleet, fleet.scrape(host, Date.now()));
    await sender.send(request, isControl ? host % servers.length : undefined);
  }
  const alone = sender.takeTally();

  const series = hosts * seriesPerHost;
  const samples = scrapes * series;
  return {
    firstCpuNs: (1e9 * first.busiest) / (warmScrapes * series),
    cpuNs: (1e9 * steady.busiest) / samples,
    mainNs: (1e9 * steady.main) / samples,
    innerBytes: (1_024 * steady.innerKB) / samples,
    privateMiB,
    samplesPerSecond: samples / steady.wallS,
    saturatedMs: steady.p50Ms,
    pacedMs: paced.p50Ms,
    loneMs: alone.p50Ms,
    failures: [first, steady, paced, alone].flatMap(({ failures }) => failures),
  };
}

/** Each queue has one request in flight. Its requests are spread over `spanMs`, and the queues take turns. */
async function sendQueues(
  sender: Sender,
  queues: readonly Queue[],
  isControl: boolean,
  spanMs: number,
): Promise<void> {
  const beganMs = performance.now();
  await Promise.all(
    queues.map(async ({ sender: server, requests }, place) => {
      for (const [index, request] of requests.entries()) {
        const waitMs =
          beganMs + (spanMs * (index + place / queues.length)) / requests.length - performance.now();
        if (waitMs > 0) await delay(waitMs);
        await sender.send(request, isControl ? server : undefined);
      }
    }),
  );
}
