import { setTimeout as delay } from "node:timers/promises";
import type { BrokerProcess } from "../../harness/broker-process.ts";

/**
 * Limits the CPU time of brokers, as a quota of a container does. They run for `runMs` one after the other, so that they do not compete
 * for cores, and then all rest for `restMs`.
 *
 * @returns a function that ends the throttling
 */
export function throttle(
  brokers: readonly BrokerProcess[],
  { runMs, restMs }: { readonly runMs: number; readonly restMs: number },
): () => Promise<void> {
  let isOver = false;
  const throttling = (async () => {
    for (const broker of brokers) broker.signal("SIGSTOP");
    while (!isOver) {
      await delay(restMs);
      for (const broker of brokers) {
        broker.signal("SIGCONT");
        await delay(runMs);
        broker.signal("SIGSTOP");
      }
    }
    for (const broker of brokers) broker.signal("SIGCONT");
  })();
  return async () => {
    isOver = true;
    await throttling;
  };
}
