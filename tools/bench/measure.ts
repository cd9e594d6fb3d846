import { setTimeout as sleep } from "node:timers/promises";
import type { BatchSize } from "./batch-sizes.ts";
import type { CorpusName } from "./corpus.ts";
import { cpuSeconds } from "./cpu-time.ts";
import type { LoadJob, LoadResult, Shape } from "./job.ts";
import { LoadProcess } from "./load-process.ts";
import type { RunningServer, Target } from "./server.ts";

/** Hosts that report in turn. */
export const hosts = 1_000;

/** The shapes of load that are tried to find a server's highest throughput. The last one overloads it. */
export const shapes: Readonly<Record<BatchSize, readonly Shape[]>> = {
  100: [
    { connections: 1, streams: 1, window: 16 },
    { connections: 2, streams: 4, window: 8 },
    { connections: 4, streams: 8, window: 4 },
  ],
  1: [
    { connections: 1, streams: 1, window: 256 },
    { connections: 2, streams: 4, window: 128 },
    { connections: 4, streams: 8, window: 128 },
  ],
};

/** The shapes for a fixed rate. Their windows are large, so that batches queue in the server and not in the client. */
const openShapes: Readonly<Record<BatchSize, Shape>> = {
  100: { connections: 2, streams: 4, window: 64 },
  1: { connections: 2, streams: 4, window: 256 },
};

const settleCheckMs = 200;
/** The benchmark waits at most five seconds for a server to become idle. */
const settleChecksMax = 25;
const settledCpuSeconds = 0.02;

/** One server with one batch size. */
export interface Case {
  readonly name: string;
  readonly target: Target;
  readonly batchSize: BatchSize;
  readonly corpus: CorpusName;
}

/** How long the parts of a visit take, in milliseconds. */
export interface Durations {
  readonly warmMs: number;
  readonly measureMs: number;
}

/** One measurement of a server: at its maximum rate, and then at half of that. */
export interface Visit {
  readonly full: LoadResult;
  readonly half: LoadResult;
}

/** Tries each shape on a fresh server, and returns the one with the highest throughput. */
export async function findShape(one: Case, { warmMs, measureMs }: Durations): Promise<Shape> {
  await using server = await one.target.start();
  await using client = new LoadProcess();
  const tried = shapes[one.batchSize];
  let best = { shape: tried[0]!, rate: 0 };
  for (const shape of tried) {
    const result = await client.run(
      jobOf(one, server, shape, { kind: "closed", warmMs: best.rate === 0 ? warmMs : warmMs / 4, measureMs }),
    );
    if (rateOf(result) > best.rate) best = { shape, rate: rateOf(result) };
  }
  return best.shape;
}

/** Measures a fresh server with a fresh client. */
export async function visit(one: Case, shape: Shape, { warmMs, measureMs }: Durations): Promise<Visit> {
  await using server = await one.target.start();
  await using client = new LoadProcess();
  const full = await client.run(jobOf(one, server, shape, { kind: "closed", warmMs, measureMs }));
  const batchesPerSecond = rateOf(full) / one.batchSize / 2;
  if (batchesPerSecond === 0) throw new Error(`${one.name}: no report was accepted`);
  await settle(server);
  const open = { kind: "open", batchesPerSecond, warmMs: warmMs / 2, measureMs } as const;
  const half = await client.run(jobOf(one, server, openShapes[one.batchSize], open));
  return { full, half };
}

/** Waits until a server has finished background work such as compaction, which shows as 200 ms of almost no CPU usage. */
async function settle({ pid }: RunningServer): Promise<void> {
  for (let checks = 0; checks < settleChecksMax; checks++) {
    const before = cpuSeconds(pid);
    await sleep(settleCheckMs);
    if (cpuSeconds(pid) - before <= settledCpuSeconds) return;
  }
}

/** Returns the acknowledged reports per second. */
export function rateOf({ reports, seconds }: LoadResult): number {
  return reports / seconds;
}

/** Builds the job of a case. */
export function jobOf(
  { target, batchSize, corpus }: Case,
  server: RunningServer,
  shape: Shape,
  load: LoadJob["load"],
): LoadJob {
  const { port, pid } = server;
  return { port, serverPid: pid, ack: target.ack, corpus, hosts, reports: batchSize, shape, load };
}
