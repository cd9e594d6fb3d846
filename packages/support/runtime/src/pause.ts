import { setTimeout as delay } from "node:timers/promises";

/** Resolves after so long, or when it is called off. Does not keep the process alive. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  await delay(ms, undefined, { signal, ref: false }).catch(() => {});
}
