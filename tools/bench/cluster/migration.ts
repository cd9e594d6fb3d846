import { setTimeout as sleep } from "node:timers/promises";
import type { LatencySummary, LoadJob } from "../job.ts";
import { LoadProcess } from "../load-process.ts";
import type { LoopDelayReading } from "../loop-delay.ts";
import { BenchCluster } from "./bench-cluster.ts";

/** How much data a joining broker receives, and how the transfer affects live reports. */
export interface MigrationVisit {
  /** The samples stored before the join, excluding live reports. Each has two copies. */
  readonly samples: number;
  readonly bytes: number;
  readonly seconds: number;
  /** The latency of reports, before and during the transfer. */
  readonly latency: readonly [before: LatencySummary, meanwhile: LatencySummary];
  /** The event loop delay of the broker that receives the reports, in the same two windows. */
  readonly delay: readonly [before: LoopDelayReading, meanwhile: LoopDelayReading];
  readonly failed: number;
}

const hour = 3_600_000;
const hosts = 200;
/** The samples in each report of the "wide" corpus. */
const samplesPerReport = 100;
const windowMs = 8_000;

/** Fills three brokers with packed past hours, and then adds a fourth while reports arrive. */
export async function watchMigration(reports: number): Promise<MigrationVisit> {
  // A short generation age flushes the journal at once, which would otherwise happen half an hour later.
  const args = ["--set", "store.level.generationAgeMs=1s"];
  await using cluster = await BenchCluster.start(3, args);
  await using client = new LoadProcess();
  const [taker] = cluster.members;
  const common = { port: taker!.port, serverPid: taker!.pid, ack: "outcome", hosts } as const;
  const passes = Math.ceil(reports / hosts);
  await client.run({
    ...common,
    corpus: "wide",
    reports: 40,
    shape: { connections: 2, streams: 2, window: 8 },
    load: { kind: "fixed", batches: Math.ceil((passes * hosts) / 40) },
    history: { startMs: Date.now() - 6 * hour, stepMs: Math.floor((4 * hour) / passes) },
  });
  await Promise.all(cluster.members.map((member) => member.packed()));
  const live: LoadJob = {
    ...common,
    corpus: "compact",
    reports: 100,
    shape: { connections: 2, streams: 4, window: 64 },
    load: { kind: "open", batchesPerSecond: 50, warmMs: 0, measureMs: windowMs },
  };
  const watch = async () => {
    await taker!.loopDelay!.next();
    const { latency, reportsFailed } = await client.run(live);
    return { latency: latency!, failed: reportsFailed, delay: await taker!.loopDelay!.next() };
  };
  await watch();
  const before = await watch();
  const joined = cluster.add();
  const copied = copying(cluster);
  const meanwhile = await watch();
  await joined;
  const { bytes, seconds } = await copied;
  return {
    samples: passes * hosts * samplesPerReport,
    bytes,
    seconds,
    latency: [before.latency, meanwhile.latency],
    delay: [before.delay, meanwhile.delay],
    failed: before.failed + meanwhile.failed,
  };
}

/** Measures how many bytes all brokers copy, and how long that takes. */
async function copying(cluster: BenchCluster): Promise<{ bytes: number; seconds: number }> {
  let beganMs: number | undefined;
  const bytes = new Map<string, number>();
  for (;;) {
    const { pending, copying, ring } = await cluster.ring();
    const nowMs = performance.now();
    for (const each of copying) if (each.bytes > 0n) bytes.set(each.nodeId, Number(each.bytes));
    if (bytes.size > 0) beganMs ??= nowMs;
    if (beganMs !== undefined && pending === undefined && ring?.members.length === 4) {
      return {
        bytes: [...bytes.values()].reduce((sum, each) => sum + each, 0),
        seconds: (nowMs - beganMs) / 1_000,
      };
    }
    await sleep(100);
  }
}
