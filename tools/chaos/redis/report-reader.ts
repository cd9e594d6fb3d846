import { StoreError } from "@mon/store";
import type { ReportedStore } from "./reported-store.ts";

/**
 * Reads all reports of a host, by timestamp. If the three metrics of a report are inconsistent, its value is NaN, which no
 * valid report has.
 *
 * @throws {StoreError} the store's error, or STORE_UNAVAILABLE if the result is partial
 */
export async function readReports(store: ReportedStore, hostId: string): Promise<Map<number, number[]>> {
  const metrics = {
    number: new Map<number, number[]>(),
    opposite: new Map<number, number[]>(),
    root: new Map<number, number[]>(),
  };
  for await (const slice of store.read({ hostId, startMs: -8e15, endMs: 8e15 })) {
    if (slice.missing.length > 0) throw new StoreError("STORE_UNAVAILABLE", slice.missing.join("; "));
    for (const { series, timestampsMs, values } of slice.columns) {
      const found = metrics[series.name as keyof typeof metrics];
      for (const [i, timestampMs] of Array.from(timestampsMs).entries()) {
        const known = found.get(timestampMs);
        if (known === undefined) found.set(timestampMs, [values[i]!]);
        else known.push(values[i]!);
      }
    }
  }
  const reports = new Map<number, number[]>();
  const instants = new Set(Object.values(metrics).flatMap((found) => [...found.keys()]));
  for (const timestampMs of instants) {
    const [numbers, opposites, roots] = [metrics.number, metrics.opposite, metrics.root].map(
      (found) => found.get(timestampMs) ?? [],
    );
    const count = Math.max(numbers!.length, opposites!.length, roots!.length);
    reports.set(
      timestampMs,
      Array.from({ length: count }, (_, i) => {
        const value = numbers![i] ?? Number.NaN;
        return opposites![i] === -value && roots![i] === Math.sqrt(value) ? value : Number.NaN;
      }),
    );
  }
  return reports;
}
