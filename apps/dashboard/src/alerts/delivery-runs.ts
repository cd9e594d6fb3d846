import type { Delivery } from "@mon/proto";

/** Consecutive attempts to notify one receiver that had the same content and the same result. */
export interface DeliveryRun {
  readonly last: Delivery;
  firstAtMs: number;
  attempts: number;
}

/**
 * Collapses retries and repeats, so that a receiver that gets a message every minute does not hide the others.
 *
 * @param deliveries - the newest first
 */
export function deliveryRuns(deliveries: readonly Delivery[]): DeliveryRun[] {
  const runs: DeliveryRun[] = [];
  const current = new Map<string, { readonly result: string; readonly run: DeliveryRun }>();
  for (const delivery of deliveries) {
    const { receiver, alertNames, delivered, partial, answer, firingCount, resolvedCount, test } = delivery;
    const key = JSON.stringify([receiver, alertNames]);
    const result = JSON.stringify([
      delivered,
      partial,
      delivered || answer,
      firingCount,
      resolvedCount,
      test,
    ]);
    const known = current.get(key);
    const run = known?.result === result ? known.run : { last: delivery, firstAtMs: 0, attempts: 0 };
    if (run.attempts++ === 0) runs.push(run);
    run.firstAtMs = Number(delivery.atMs);
    current.set(key, { result, run });
  }
  return runs;
}
