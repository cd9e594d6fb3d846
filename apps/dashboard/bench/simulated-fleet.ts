import { setTimeout as delay } from "node:timers/promises";
import { createRandom } from "../../../tools/bench/random.ts";

/** A series of a host, and its value after some seconds. */
type Series = readonly [name: string, labels: Record<string, string>, value: (seconds: number) => number];

/** How busy a host is, as shares from 0 to 1. */
interface Usage {
  readonly cpu: number;
  readonly memory: number;
  readonly disks: readonly (readonly [mountPoint: string, used: number])[];
}

interface SimulatedHost {
  readonly id: string;
  /** The JSON of each sample up to its value, and the value. */
  readonly samples: readonly (readonly [prefix: string, value: Series[2]])[];
}

export const reportIntervalMs = 15_000;
const hostsPerRequest = 100;
const regions = ["eu-west", "eu-north", "us-east", "us-west", "ap-south"];
const roles = ["web", "api", "db", "cache"];
const gibibyte = 2 ** 30;

/** The series with which mon-agent, node_exporter and the OpenTelemetry Collector describe the same machine. */
const programs: readonly ((usage: Usage) => Series[])[] = [
  ({ cpu, memory, disks }) => [
    ["system_cpu_utilization_ratio", { cpu_mode: "busy" }, () => cpu],
    ["system_cpu_utilization_ratio", { cpu_mode: "idle" }, () => 1 - cpu],
    ["system_cpu_load_average_1m", {}, () => 4 * cpu],
    ["system_memory_utilization_ratio", { system_memory_state: "used" }, () => memory],
    ...disks.map(
      ([system_filesystem_mountpoint, used]): Series => [
        "system_filesystem_utilization_ratio",
        { system_filesystem_mountpoint, system_filesystem_state: "used" },
        () => used,
      ],
    ),
  ],
  ({ cpu, memory, disks }) => [
    ["node_cpu_seconds_total", { cpu: "0", mode: "user" }, (seconds) => cpu * seconds],
    ["node_cpu_seconds_total", { cpu: "0", mode: "idle" }, (seconds) => (1 - cpu) * seconds],
    ["node_load1", {}, () => 4 * cpu],
    ["node_memory_MemTotal_bytes", {}, () => 16 * gibibyte],
    ["node_memory_MemAvailable_bytes", {}, () => 16 * gibibyte * (1 - memory)],
    ...disks.flatMap(([mountpoint, used]): Series[] => [
      ["node_filesystem_size_bytes", { mountpoint }, () => 500 * gibibyte],
      ["node_filesystem_avail_bytes", { mountpoint }, () => 500 * gibibyte * (1 - used)],
    ]),
  ],
  ({ cpu, memory, disks }) => [
    ["system_cpu_time_seconds_total", { cpu: "cpu0", state: "user" }, (seconds) => cpu * seconds],
    ["system_cpu_time_seconds_total", { cpu: "cpu0", state: "idle" }, (seconds) => (1 - cpu) * seconds],
    ["system_cpu_load_average_1m", {}, () => 4 * cpu],
    ["system_memory_usage_bytes", { state: "used" }, () => 16 * gibibyte * memory],
    ["system_memory_usage_bytes", { state: "free" }, () => 16 * gibibyte * (1 - memory)],
    ...disks.flatMap(([mountpoint, used]): Series[] => [
      ["system_filesystem_usage_bytes", { mountpoint, state: "used" }, () => 500 * gibibyte * used],
      ["system_filesystem_usage_bytes", { mountpoint, state: "free" }, () => 500 * gibibyte * (1 - used)],
    ]),
  ],
];

/** Hosts that report to a broker, a third of them under the metric names of each program. */
export class SimulatedFleet {
  readonly #url: string;
  readonly #hosts: readonly SimulatedHost[];
  readonly #bootMs = Date.now() - 86_400_000;

  constructor(httpUrl: string, size: number) {
    const random = createRandom(43);
    this.#url = `${httpUrl}/mon.v1.MonitorService/Push`;
    this.#hosts = Array.from({ length: size }, (_, index) => simulatedHost(index, random));
  }

  /** Sends one report of each host. @param spreadMs - the time over which the requests are spread */
  async report(timestampMs: number, spreadMs = 0, signal?: AbortSignal): Promise<void> {
    const startMs = Date.now();
    for (let first = 0; first < this.#hosts.length && !signal?.aborted; first += hostsPerRequest) {
      const offsetMs = Math.round((spreadMs * first) / this.#hosts.length);
      await delay(Math.max(0, startMs + offsetMs - Date.now()));
      await this.#push(this.#hosts.slice(first, first + hostsPerRequest), timestampMs + offsetMs);
    }
  }

  /** Reports at the usual interval until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) await this.report(Date.now(), reportIntervalMs, signal);
  }

  async #push(hosts: readonly SimulatedHost[], timestampMs: number): Promise<void> {
    const seconds = (timestampMs - this.#bootMs) / 1_000;
    const reports = hosts.map(({ id, samples }) => {
      const values = samples.map(([prefix, value]) => `${prefix}${value(seconds)}}`);
      return `{"hostId":"${id}","timestampMs":"${timestampMs}","samples":[${values}]}`;
    });
    const response = await fetch(this.#url, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: `{"reports":[${reports}]}`,
    });
    const text = await response.text();
    if (!response.ok || /"(rejections|refusals)"/.test(text))
      throw new Error(`the broker did not store all reports: ${text.slice(0, 300)}`);
  }
}

function simulatedHost(index: number, random: () => number): SimulatedHost {
  const region = regions[index % regions.length]!;
  const role = roles[index % roles.length]!;
  const disks = ["/", "/data"].map((mountPoint) => [mountPoint, 0.1 + 0.7 * random()] as const);
  const series = programs[index % programs.length]!({
    cpu: 0.8 * random() ** 2,
    memory: 0.8 * random(),
    disks,
  });
  const shared = { region, role, rack: `r${Math.floor(index / 40)}` };
  return {
    id: `${role}-${region}-${String(index).padStart(5, "0")}`,
    samples: series.map(([name, own, value]) => {
      const labels = Object.entries({ ...own, ...shared }).map(([label, text]) => ({
        name: label,
        value: text,
      }));
      const kind = name.endsWith("_total") ? "KIND_COUNTER" : "KIND_GAUGE";
      return [`${JSON.stringify({ name, kind, labels }).slice(0, -1)},"value":`, value];
    }),
  };
}
