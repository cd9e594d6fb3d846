import type { ByteBudget, Intake } from "@mon/intake";
import type { WatchHub } from "@mon/rpc";
import {
  addCounter,
  addCounters,
  addDurationHistograms,
  addDurationSummary,
  addGauge,
  addGauges,
} from "@mon/runtime";
import type { StoreStats } from "@mon/store";
import type { StatsReporter } from "@mon/store/internal";
import { collectDefaultMetrics, Registry } from "prom-client";
import type { CertificateFacts } from "../health/facts.ts";
import type { Lifecycle } from "../lifecycle.ts";
import type { Telemetry } from "./telemetry.ts";

/** The sources of the metrics. */
export interface Inventorys {
  readonly intake: Intake;
  readonly budget: ByteBudget;
  readonly store: StatsReporter;
  /** Replaces the statistics of the store, to add the recorded losses. */
  readonly stats?: StatsReporter["stats"];
  readonly watchHub: WatchHub;
  readonly telemetry: Telemetry;
  readonly lifecycle: Pick<Lifecycle, "health">;
  /** The names of the open ports; more may open later. */
  readonly ports: ReadonlyMap<number, string>;
  readonly dataDir: string;
  readonly certificates: () => readonly CertificateFacts[];
  readonly now: () => number;
}

/** The broker's metrics for Prometheus, with the prefix `mon_`, and those of the process with their usual names. */
export function createMetrics(sources: Inventorys): Registry {
  const { intake, budget, store, watchHub, telemetry, lifecycle } = sources;
  const registry = new Registry();
  // The monitor of prom-client cannot be turned off, so it samples once a day.
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: 86_400_000 });
  telemetry.loopDelay.addTo(registry);
  const { counters } = intake;

  addCounter(registry, "mon_intake_batches_total", "Batches that got an outcome.", () => counters.batches);
  addCounter(
    registry,
    "mon_intake_reports_total",
    "Reports stored, repeats included.",
    () => counters.reports,
  );
  addCounter(
    registry,
    "mon_intake_samples_total",
    "Samples stored, repeats included.",
    () => counters.samples,
  );
  addCounter(
    registry,
    "mon_intake_reports_repeated_total",
    "Duplicate reports that were acknowledged without a write.",
    () => counters.reportsRepeated,
  );
  addCounter(
    registry,
    "mon_intake_reports_refused_total",
    "Reports refused temporarily; senders retry them.",
    () => counters.reportsRefused,
  );
  addCounter(
    registry,
    "mon_intake_timestamps_converted_total",
    "Reports whose time came in another unit.",
    () => counters.timestampsConverted,
  );
  addCounters(
    registry,
    {
      name: "mon_intake_rejections_total",
      help: "Samples and reports rejected permanently.",
      labelNames: ["reason"],
    },
    () => Array.from(counters.rejections, ([value, count]) => [{ reason: value }, count] as const),
  );
  addCounters(
    registry,
    { name: "mon_call_errors_total", help: "Calls that ended with an error.", labelNames: ["code"] },
    () => Array.from(telemetry.callErrors, ([value, count]) => [{ code: value }, count] as const),
  );

  addGauge(
    registry,
    "mon_intake_in_flight_bytes",
    "Bytes of reports on their way to the store.",
    () => budget.used,
  );
  addGauge(
    registry,
    "mon_intake_in_flight_bytes_max",
    "The bound of mon_intake_in_flight_bytes.",
    () => budget.max,
  );
  addGauge(registry, "mon_intake_queued_reports", "Reports that wait for a flush.", () => intake.queued);
  addGauge(registry, "mon_intake_streams", "Open report streams.", () => telemetry.streams);
  addGauge(registry, "mon_watchers", "Callers that watch reports live.", () => watchHub.watchers);
  addDurationSummary(
    registry,
    "mon_intake_ack_seconds",
    "From a batch's arrival to its outcome; the quantiles are of the past minute.",
    telemetry.ackLatency,
  );
  addDurationHistograms(
    registry,
    "mon_intake_ack_duration_seconds",
    "From a batch's arrival to its outcome; can be added up over brokers.",
    () => [[{}, telemetry.ackLatency]],
  );
  const startedAtMs = Math.round(sources.now());
  addGauge(
    registry,
    "mon_start_time_seconds",
    "When the broker started, in Unix seconds.",
    () => startedAtMs / 1_000,
  );
  addGauge(registry, "mon_ready", "Whether the broker accepts reports, as /readyz shows.", async () =>
    (await lifecycle.health()).isReady ? 1 : 0,
  );
  telemetry.queries.addTo(registry);
  telemetry.traffic.addTo(registry, sources.ports);
  telemetry.disk.addTo(registry, sources.dataDir);
  addGauges(
    registry,
    {
      name: "mon_certificate_remaining_seconds",
      help: "How long a certificate is valid from now on, by the key that names its file; below 0 when it has expired.",
      labelNames: ["certificate"],
    },
    () =>
      sources
        .certificates()
        .map(({ key, endsAtMs }) => [{ certificate: key }, (endsAtMs - sources.now()) / 1_000] as const),
  );
  // Computing a store's statistics takes O(hosts), so all gauges of a scrape share one call.
  let asked: Promise<StoreStats> | undefined;
  const stats = (): Promise<StoreStats> => {
    asked ??= (sources.stats?.() ?? store.stats()).finally(() => {
      asked = undefined;
    });
    return asked;
  };
  const stored = (name: string, help: string, read: (stats: StoreStats) => number): void =>
    addGauge(registry, name, help, async () => read(await stats()));
  stored("mon_store_hosts", "Hosts that the store has data of.", (stats) => stats.hosts);
  stored("mon_store_series", "Series in the store's catalogue.", (stats) => stats.series);
  stored(
    "mon_store_live_series",
    "Series that are being written, or have ended lately. In Redis, all series.",
    (stats) => stats.series - (stats.retiredSeries ?? 0),
  );
  stored(
    "mon_store_series_over_limit",
    "Series that hosts have beyond their limit.",
    (stats) => stats.seriesOverLimit,
  );
  stored("mon_store_bytes", "Bytes that the store takes.", (stats) => stats.bytes);
  stored(
    "mon_store_conflicts",
    "Timestamps at which a series had conflicting values, since the start.",
    (stats) => stats.conflicts,
  );
  stored(
    "mon_store_damages",
    "Number of known cases of damage in the store.",
    (stats) => stats.damage.length,
  );
  stored(
    "mon_store_warnings",
    "Number of warnings about store settings that put data at risk.",
    (stats) => stats.warnings?.length ?? 0,
  );
  stored(
    "mon_store_redundancy_warnings",
    "Number of warnings that one more failure of a Redis server would stop writes.",
    (stats) => stats.redundancyWarnings?.length ?? 0,
  );
  stored("mon_store_segments", "Segment files of the embedded store.", (stats) => stats.segments?.count ?? 0);
  stored(
    "mon_store_merge_backlog",
    "Segments that wait for a merge.",
    (stats) => stats.segments?.backlog ?? 0,
  );
  stored(
    "mon_store_converting",
    "Whether the store has chunks that are yet to be converted to segments.",
    (stats) => (stats.segments?.isConverting ? 1 : 0),
  );
  stored("mon_store_available", "Whether the store takes writes.", (stats) =>
    stats.unavailable === undefined ? 1 : 0,
  );
  return registry;
}
