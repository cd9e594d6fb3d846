import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import type { LatencySummary, LoadJob } from "../job.ts";
import { LoadProcess } from "../load-process.ts";
import { BenchCluster, type Scope } from "./bench-cluster.ts";

/** The latency of reports that do not involve one broker, while that broker runs and while it is paused. */
export interface SlowPeerPair {
  readonly calm: LatencySummary;
  readonly slow: LatencySummary;
  readonly failed: number;
}

const hosts = 1_200;
const stopMs = 5_000;
/** The time for the others to notice that a paused broker is back, and for it to resume its share. */
const recoverMs = 15_000;
const perSecond = { others: 60, own: 30 } as const;

/**
 * Sends reports to one broker at a fixed rate, including those of hosts that a second broker owns. The second broker is paused
 * for five seconds in every other window. Latency is measured only for hosts of which it stores no copy.
 */
export async function watchSlowPeer(scope: Scope, pairs: number): Promise<readonly SlowPeerPair[]> {
  await using cluster = await BenchCluster.start(3, scope.args);
  await using others = new LoadProcess();
  await using own = new LoadProcess();
  const [taker, , slow] = cluster.members;
  const ownersOf = await cluster.placement();
  const everyHost = Array.from({ length: hosts }, (_, host) => host);
  const window = async (): Promise<{ latency: LatencySummary; failed: number }> => {
    // Each host changes owners once an hour, at its own minute, so both ends of the window are checked.
    const instants = [Date.now(), Date.now() + 2 * stopMs];
    const isOfSlow = (host: number): boolean =>
      instants.some((atMs) => ownersOf(host, atMs).includes(slow!.nodeId));
    const job = (which: readonly number[], batchesPerSecond: number): LoadJob => ({
      port: taker!.port,
      serverPid: taker!.pid,
      ack: scope.ack,
      corpus: "compact",
      hosts: which,
      reports: 20,
      shape: { connections: 1, streams: 4, window: 256 },
      load: { kind: "open", batchesPerSecond, warmMs: 0, measureMs: stopMs },
    });
    const [seen] = await Promise.all([
      others.run(
        job(
          everyHost.filter((host) => !isOfSlow(host)),
          perSecond.others,
        ),
      ),
      // These reports may be refused or delayed. They must not slow down the others.
      own.run(job(everyHost.filter(isOfSlow), perSecond.own)).catch(() => {}),
    ]);
    return { latency: seen.latency!, failed: seen.reportsFailed };
  };
  await window();
  const seen: SlowPeerPair[] = [];
  for (let pair = 0; pair < pairs; pair++) {
    const calm = await window();
    process.kill(slow!.pid, "SIGSTOP");
    const going = sleep(stopMs).finally(() => process.kill(slow!.pid, "SIGCONT"));
    const stopped = await window();
    await going;
    seen.push({ calm: calm.latency, slow: stopped.latency, failed: calm.failed + stopped.failed });
    await sleep(recoverMs);
  }
  return seen;
}
