import type { Fragment } from "@mon/store";
import { Histogram, type Registry } from "prom-client";

/**
 * A histogram of report ages, in which negative ages reveal senders whose clocks are ahead of this broker's. It samples one
 * report per flush, so its cost is negligible.
 */
export class ReportAges {
  readonly #histogram = new Histogram({
    name: "mon_report_age_seconds",
    help: "Age of stored reports by this broker's clock, of one in each flush; below 0 where a host's clock is ahead.",
    buckets: [-300, -30, -5, -1, 0, 1, 5, 30, 300, 3_600, 86_400],
    registers: [],
  });

  addTo(registry: Registry): void {
    registry.registerMetric(this.#histogram);
  }

  /** @param flush - reports that were stored together, usually the newest last */
  record(flush: readonly Fragment[], nowMs: number): void {
    const last = flush.at(-1);
    if (last !== undefined) this.#histogram.observe((nowMs - last.timestampMs) / 1_000);
  }
}
