import { setTimeout as delay } from "node:timers/promises";
import { cpuSeconds } from "./cpu-time.ts";
import { packEveryMs } from "./packing-log.ts";

/** A server has ended its background work when it has been idle for longer than the time between two packings of a broker. */
const idle = { forMs: packEveryMs + 5_000, sampleMs: 5_000, waitMsMax: 3_600_000 } as const;
/** An idle broker still evaluates its rules and stores its own series, and the members of a cluster exchange heartbeats. */
const idleCores = { first: 0.15, further: 0.2 } as const;

/**
 * Waits until the processes of a server have ended their background work.
 *
 * @returns their processor time up to then, in seconds
 */
export async function cpuSecondsUntilIdle(pids: readonly number[]): Promise<number> {
  const total = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const coresMax = idleCores.first + idleCores.further * (pids.length - 1);
  let busyUntil = total();
  for (let idleMs = 0, waitedMs = 0; idleMs < idle.forMs; waitedMs += idle.sampleMs) {
    if (waitedMs > idle.waitMsMax)
      throw new Error(`the server with process id ${pids[0]} does not become idle`);
    const before = total();
    await delay(idle.sampleMs);
    const after = total();
    const isBusy = after - before > (coresMax * idle.sampleMs) / 1_000;
    idleMs = isBusy ? 0 : idleMs + idle.sampleMs;
    if (isBusy) busyUntil = after;
  }
  return busyUntil;
}
