import { setTimeout as sleep } from "node:timers/promises";
import type { AckForm, LoadJob } from "../job.ts";
import { LoadProcess } from "../load-process.ts";
import { BenchCluster } from "./bench-cluster.ts";

/** The ways in which agents choose a broker. */
export const routings = [
  "one broker",
  "three brokers, each host to its owner",
  "three brokers, any",
] as const;
export type Routing = (typeof routings)[number];

/** A store configuration, and the acknowledgement that it gives. */
export interface Scope {
  readonly name: string;
  readonly args: readonly string[];
  readonly ack: AckForm;
}

/** The result of one measurement. */
export interface ForwardingVisit {
  readonly samplesPerSecond: number;
  /** The CPU time of all brokers together. */
  readonly cpuSecondsPerMillionSamples: number;
  readonly failed: number;
}

const hosts = 1_200;
const samplesPerReport = 20;
const reportsPerBatch = 100;
/** Background work such as chunking and compaction continues briefly after the load, and is counted with it. */
const settleMs = 1_000;

/** Sends a number of batches to a new cluster, and adds up the CPU time of its brokers. */
export async function measureRouting(
  routing: Routing,
  scope: Scope,
  batches: number,
): Promise<ForwardingVisit> {
  const size = routing === "one broker" ? 1 : 3;
  await using cluster = await BenchCluster.start(size, scope.args);
  await using clients = new AsyncDisposableStack();
  const ownersOf = await cluster.placement();
  const nowMs = Date.now();
  const everyHost = Array.from({ length: hosts }, (_, host) => host);
  const jobs = cluster.members.map(({ port, pid, nodeId }, i): LoadJob => {
    const isMine = (host: number): boolean =>
      routing === "three brokers, each host to its owner"
        ? ownersOf(host, nowMs)[0] === nodeId
        : host % size === i;
    const mine = everyHost.filter(isMine);
    return {
      port,
      serverPid: pid,
      ack: scope.ack,
      corpus: "compact",
      hosts: mine,
      reports: reportsPerBatch,
      shape: { connections: 2, streams: 2, window: 8 },
      // Each broker gets batches in proportion to its hosts, so that all stay busy until the end.
      load: { kind: "fixed", batches: Math.ceil((batches * mine.length) / hosts) },
    };
  });
  const processes = jobs.map(() => clients.use(new LoadProcess()));
  const run = (part: number) =>
    Promise.all(
      jobs.map((job, i) => {
        const load = {
          kind: "fixed",
          batches: Math.ceil((job.load as { batches: number }).batches * part),
        } as const;
        return processes[i]!.run({ ...job, load });
      }),
    );
  await run(0.2);
  const before = cluster.cpuSeconds;
  const beganMs = performance.now();
  const results = await run(1);
  const seconds = (performance.now() - beganMs) / 1_000;
  await sleep(settleMs);
  const taken = results.reduce((sum, { reports }) => sum + reports, 0) * samplesPerReport;
  return {
    samplesPerSecond: taken / seconds,
    cpuSecondsPerMillionSamples: (cluster.cpuSeconds - before) / (taken / 1e6),
    failed: results.reduce((sum, { reportsFailed }) => sum + reportsFailed, 0),
  };
}
