import type { ReportInput, SampleInput } from "@mon/client";
import type { SampleKind } from "@mon/client/internal";
import { createRandom } from "../random.ts";

/** Time between two reports of an agent, by default. */
export const intervalMs = 15_000;

/** Returns a series' value for the next report. */
type Walk = () => number;
/** Creates the random walk of one host's series. */
type Shape = (random: () => number) => Walk;

interface SeriesModel {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly kind: SampleKind;
  readonly shape: Shape;
}

function constant(value: number): Shape {
  return () => () => value;
}

/** Grows by up to `stepMax` units a report. A unit is `factor / divisor`, so that decimals stay exact. */
function rising(stepMax: number, factor: number = 1, divisor: number = 1): Shape {
  return (random) => {
    let units = Math.floor(random() * stepMax * 100_000);
    return () => {
      units += Math.round(random() * stepMax);
      return (units * factor) / divisor;
    };
  };
}

/** Moves by up to `stepMax` units a report, between 0 and `max` units. */
function wandering(max: number, stepMax: number, factor: number = 1, divisor: number = 1): Shape {
  return (random) => {
    let units = Math.floor(random() * max);
    return () => {
      units = Math.min(max, Math.abs(units + Math.round((2 * random() - 1) * stepMax)));
      return (units * factor) / divisor;
    };
  };
}

/** The series of a metric, one for each value of a label. */
function metric(
  name: string,
  label: string,
  shapes: Readonly<Record<string, Shape>>,
  labels: Readonly<Record<string, string>> = {},
): SeriesModel[] {
  return Object.entries(shapes).map(([value, shape]) => single(name, shape, { ...labels, [label]: value }));
}

function single(name: string, shape: Shape, labels: Readonly<Record<string, string>> = {}): SeriesModel {
  return { name: `system_${name}`, labels, kind: name.endsWith("_total") ? "counter" : "gauge", shape };
}

function both(names: readonly string[], shape: Shape): Record<string, Shape> {
  return Object.fromEntries(names.map((name) => [name, shape]));
}

const zero = constant(0);
const ticks = (stepMax: number): Shape => rising(stepMax, 1, 100);
const ratio = (stepMax: number): Shape => wandering(10_000, stepMax, 1, 10_000);
const pages = (stepMax: number): Shape => wandering(4_000_000, stepMax, 4_096);
const [readWrite, inOut] = [
  ["read", "write"],
  ["receive", "transmit"],
];
const disk = { system_device: "nvme0n1" };
const filesystem = {
  system_device: "/dev/nvme0n1p1",
  system_filesystem_mode: "rw",
  system_filesystem_mountpoint: "/",
  system_filesystem_type: "ext4",
};

/** What `mon-agent` reports of a busy Linux server with two processors, one disk and two interfaces. */
const models: readonly SeriesModel[] = [
  ...["0", "1"].flatMap((number) =>
    metric(
      "cpu_time_seconds_total",
      "cpu_mode",
      {
        user: ticks(900),
        system: ticks(200),
        idle: ticks(1_500),
        ...both(["iowait", "interrupt", "steal"], ticks(10)),
        nice: zero,
      },
      { cpu_logical_number: number },
    ),
  ),
  ...metric("cpu_utilization_ratio", "cpu_mode", {
    ...both(["user", "system", "idle", "busy"], ratio(1_500)),
    ...both(["iowait", "interrupt", "steal"], ratio(50)),
    nice: zero,
  }),
  single("cpu_logical_count", constant(2)),
  single("cpu_load_average_1m", wandering(400, 30, 1, 100)),
  single("cpu_load_average_5m", wandering(400, 8, 1, 100)),
  single("cpu_load_average_15m", wandering(400, 3, 1, 100)),
  ...metric("memory_usage_bytes", "system_memory_state", {
    ...both(["used", "free", "cached"], pages(5_000)),
    buffers: pages(20),
  }),
  ...metric("memory_utilization_ratio", "system_memory_state", {
    ...both(["used", "free", "cached"], ratio(12)),
    buffers: ratio(1),
  }),
  single("memory_limit_bytes", constant(2 ** 34)),
  single("memory_linux_available_bytes", pages(5_000)),
  single("memory_linux_shared_bytes", pages(2)),
  ...metric(
    "memory_linux_slab_usage_bytes",
    "system_memory_linux_slab_state",
    both(["reclaimable", "unreclaimable"], pages(100)),
  ),
  ...metric("paging_usage_bytes", "system_paging_state", both(["used", "free"], zero)),
  ...metric("paging_faults_total", "system_paging_fault_type", { minor: rising(100_000), major: rising(2) }),
  ...metric("paging_operations_total", "system_paging_direction", both(["in", "out"], zero)),
  ...metric("disk_io_bytes_total", "disk_io_direction", both(readWrite, rising(10_000, 4_096)), disk),
  ...metric("disk_operations_total", "disk_io_direction", both(readWrite, rising(1_000)), disk),
  ...metric(
    "disk_operation_time_seconds_total",
    "disk_io_direction",
    both(readWrite, rising(2_000, 1, 1_000)),
    disk,
  ),
  ...metric("disk_merged_total", "disk_io_direction", both(readWrite, rising(500)), disk),
  single("disk_io_time_seconds_total", rising(1_000, 1, 1_000), disk),
  ...metric(
    "filesystem_usage_bytes",
    "system_filesystem_state",
    { ...both(["used", "free"], pages(500)), reserved: constant(2 ** 30) },
    filesystem,
  ),
  ...metric(
    "filesystem_utilization_ratio",
    "system_filesystem_state",
    { ...both(["used", "free"], ratio(1)), reserved: constant(0.05) },
    filesystem,
  ),
  single("filesystem_limit_bytes", constant(2 ** 37), filesystem),
  ...["lo", "eth0"].flatMap((name) =>
    Object.entries({
      io_bytes: rising(10_000_000),
      packet_count: rising(20_000),
      errors: zero,
      packet_dropped: zero,
    }).flatMap(([what, shape]) =>
      metric(`network_${what}_total`, "network_io_direction", both(inOut, shape), {
        network_interface_name: name,
      }),
    ),
  ),
  ...metric("network_connection_count", "network_transport", { tcp: wandering(1_000, 20), udp: constant(2) }),
  ...metric("process_count", "process_state", {
    running: wandering(8, 3),
    sleeping: wandering(300, 3),
    ...both(["stopped", "defunct"], zero),
  }),
  single("process_created_total", rising(100)),
  single("uptime_seconds", ticks(3_000)),
];

/** Samples in each report. */
export const samplesPerReport: number = models.length;

/** A host whose values evolve from one report to the next. The same host number always gives the same values. */
export class SimulatedHost {
  readonly hostId: string;
  readonly #random: () => number;
  readonly #walks: readonly Walk[];

  constructor(number: number) {
    this.hostId = `web-${number}`;
    this.#random = createRandom(number + 1);
    this.#walks = models.map(({ shape }) => shape(this.#random));
  }

  /** Returns the next report. Its timestamp is a few milliseconds after `dueMs`, to simulate timer jitter. */
  report(dueMs: number): ReportInput {
    const samples = models.map(
      ({ name, labels, kind }, index): SampleInput => ({ name, labels, kind, value: this.#walks[index]!() }),
    );
    return { hostId: this.hostId, timestampMs: dueMs + Math.floor(this.#random() * 4), samples };
  }
}
