import { setTimeout as delay } from "node:timers/promises";
import { cpuSeconds } from "./cpu-time.ts";
import { packEveryMs } from "./packing-log.ts";

/** A server has ended its background work when it has been idle for longer than the time between two packings of a broker. */
const idle = { forMs: packEveryMs + 5_000, sampleMs: 5_000, coresMax: 0.05, waitMsMax: 3_600_000 } as const;

/**
 * Waits until the processes of a server have ended their background work.
 *
 * @param idleCores - the share of a core up to which a single process counts as idle
 * @returns their processor time up to then, in seconds
 */
export async function cpuSecondsUntilIdle(
  pids: readonly number[],
  idleCores: number = idle.coresMax,
): Promise<number> {
  const total = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  // The members of an idle cluster still exchange heartbeats, and store their own series.
  const coresMax = idleCores * (1 + 4 * (pids.length - 1));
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
