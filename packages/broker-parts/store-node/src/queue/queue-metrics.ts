import type { QueueStats } from "@mon/redis-store/internal";
import { addCounter } from "@mon/runtime";
import { Gauge, type Registry } from "prom-client";
import type { QueueCounters } from "./partition-drain.ts";
import type { QueueDrain } from "./queue-drain.ts";

/** Registers the metrics of the queue and its drain. The gauges have no value while there is no queue. */
export function addQueueMetrics(registry: Registry, drain: QueueDrain): void {
  const gauge = (name: string, help: string, read: (stats: QueueStats) => number): void => {
    new Gauge({
      name,
      help,
      registers: [registry],
      async collect() {
        this.reset();
        // If the queue does not respond, its gauges are omitted.
        const stats = await drain.stats().catch(() => undefined);
        if (stats === undefined) this.remove();
        else this.set(read(stats));
      },
    });
  };
  const counter = (name: string, help: string, counted: keyof QueueCounters): void =>
    addCounter(registry, name, help, () => drain.counters[counted]);
  gauge(
    "mon_queue_items",
    "Items of the queue that no broker has taken: up to some hundred reports each.",
    ({ items }) => items,
  );
  gauge(
    "mon_queue_bytes",
    "Bytes in the queue, including items that are taken and not stored yet.",
    ({ bytes }) => bytes,
  );
  gauge("mon_queue_bytes_max", "The bound of mon_queue_bytes.", ({ bytesMax }) => bytesMax);
  gauge(
    "mon_queue_age_seconds",
    "Age of the oldest report that no broker has taken.",
    ({ ageMs }) => ageMs / 1_000,
  );
  gauge(
    "mon_queue_partitions_unreachable",
    "Partitions of the queue, of 16, whose servers are unreachable; the other gauges leave them out.",
    ({ partitionsUnreachable }) => partitionsUnreachable,
  );
  counter("mon_queue_reports_total", "Reports that were put into the queue.", "reportsQueued");
  counter("mon_queue_reports_refused_total", "Reports that the queue refused for now.", "reportsRefused");
  counter("mon_queue_reports_stored_total", "Reports of the queue that were stored.", "reportsStored");
  counter(
    "mon_queue_reports_rejected_total",
    "Reports of the queue that the store rejected.",
    "reportsRejected",
  );
  counter(
    "mon_queue_reports_postponed_total",
    "Reports of the queue that the store refused for now, each time; they are tried again after 10 seconds.",
    "reportsPostponed",
  );
  counter(
    "mon_queue_items_reclaimed_total",
    "Items put back into the queue: taken by brokers that fell silent, or postponed.",
    "itemsReclaimed",
  );
  counter("mon_queue_items_damaged_total", "Malformed items that were dropped.", "itemsDamaged");
}
