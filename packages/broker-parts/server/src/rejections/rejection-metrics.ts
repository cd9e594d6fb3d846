import type { RejectionEntry, RejectionLog } from "@mon/intake";
import { addCounters } from "@mon/runtime";
import { adviceFor } from "@mon/store/internal";
import { Gauge, type Registry } from "prom-client";
import { rejectionsMetric } from "../observe/protocol-metrics.ts";

/** These protocols have series from the start, so that `increase` sees their first refusals. */
const protocols = ["mon", "remote_write", "otlp", "import"];

/**
 * Registers the metrics of the rejection log.
 *
 * @param now - the log's clock
 */
export function addRejectionMetrics(registry: Registry, log: RejectionLog, now: () => number): void {
  addCounters(registry, rejectionsMetric, () => [
    ...protocols.map((protocol) => [{ protocol, reason: "unavailable" }, 0] as const),
    ...log
      .totals()
      .filter(({ cause }) => cause !== "outlier")
      .map(({ protocol, cause, count }) => [{ protocol, reason: cause }, count] as const),
  ]);
  const outliers = {
    name: "mon_intake_outliers_total",
    help: "Samples that were stored with the outlier flag, because they are outside their range in intake.ranges.",
    labelNames: [],
  };
  addCounters(registry, outliers, () => [
    [{}, log.totals().reduce((sum, { cause, count }) => (cause === "outlier" ? sum + count : sum), 0)],
  ]);

  const addBySender = (name: string, help: string, msOf: (entry: RejectionEntry) => number): Gauge =>
    new Gauge({
      name,
      help,
      labelNames: ["effect", "protocol", "reason", "sender"],
      registers: [registry],
      collect() {
        this.reset();
        for (const entry of log.summary()) this.set(labelsOf(entry), Math.max(0, msOf(entry)) / 1_000);
      },
    });
  addBySender(
    "mon_rejection_age_seconds",
    "Time since a sender's write was last refused, rejected or marked, for up to an hour. Five senders are named for each reason and protocol.",
    ({ lastMs }) => now() - lastMs,
  );
  addBySender(
    "mon_rejection_span_seconds",
    "Time from the first to the last of a sender's writes that were refused, rejected or marked. It starts again after an hour without any.",
    ({ firstMs, lastMs }) => lastMs - firstMs,
  );
}

function labelsOf({ cause, protocol, hostId, address }: RejectionEntry): Record<string, string> {
  // An invalid host id can be any string, and the label is shown in notifications.
  const sender = (hostId || address).replace(/[^\w.:-]/g, "?") || "other senders";
  return { effect: adviceFor(cause).effect, protocol, reason: cause, sender };
}
