import type { MessageInitShape } from "@bufbuild/protobuf";
import { Kind, type ReportSchema } from "@mon/proto";
import type { BrokerProcess } from "../../../../tools/harness/broker-process.ts";

type Report = MessageInitShape<typeof ReportSchema>;
type Sample = readonly [name: string, value: number, labels?: Readonly<Record<string, string>>];

export interface FleetHost {
  readonly id: string;
  readonly region: string;
  readonly role: string;
  /** The program whose metric names the host uses. */
  readonly reporter: "agent" | "node_exporter" | "collector";
  /** The host's usual CPU, memory and disk use, as ratios. */
  readonly cpu: number;
  readonly memory: number;
  readonly disk: number;
}

const MINUTE_MS = 60_000;
const HISTORY_MS = 180 * MINUTE_MS;
const GIB = 2 ** 30;
const REPORTERS = ["agent", "node_exporter", "collector"] as const;

/** Label values that must stay text, in the metric `app_note` of web-eu-01. */
export const HOSTILE_TEXTS: readonly string[] = [
  "<img src=x onerror=alert(1)>",
  '=HYPERLINK("x")',
  "javascript:alert(1)",
];

/**
 * Twelve hosts. api-us-02 has the busiest CPU and db-us-01 the fullest disk. The hosts `-01` and `-02` of a role use different
 * programs.
 */
export const FLEET_HOSTS: readonly FleetHost[] = ["eu", "us"]
  .flatMap((region) =>
    ["web", "api", "db"].flatMap((role) =>
      [1, 2].map((n) => ({ id: `${role}-${region}-0${n}`, region, role })),
    ),
  )
  .map((host, index) => ({
    ...host,
    reporter: REPORTERS[index % REPORTERS.length]!,
    cpu: host.id === "api-us-02" ? 0.96 : 0.1 + 0.02 * index,
    memory: 0.6 - 0.02 * index,
    disk: host.id === "db-us-01" ? 0.99 : 0.2 + 0.03 * index,
  }));

/**
 * Three hours of reports from {@link FLEET_HOSTS}, one a minute. During the incident the CPU of db-eu-01 and -02 is saturated, and the
 * api hosts in eu count errors in `http_requests_total{code="500"}`. Everything else is constant, so tests can assert exact values.
 */
export class Fleet {
  readonly incident: { readonly startMs: number; readonly endMs: number };
  readonly #broker: BrokerProcess;
  readonly #startMs: number;

  private constructor(broker: BrokerProcess, nowMs: number) {
    this.#broker = broker;
    this.#startMs = nowMs - (nowMs % MINUTE_MS) - HISTORY_MS;
    this.incident = { startMs: this.#startMs + 130 * MINUTE_MS, endMs: this.#startMs + 150 * MINUTE_MS };
  }

  /** Registers the hosts with the labels `region` and `role`, which their series also have, and writes their history. */
  static async create(broker: BrokerProcess): Promise<Fleet> {
    const fleet = new Fleet(broker, Date.now());
    const times = Array.from(
      { length: HISTORY_MS / MINUTE_MS + 1 },
      (_, index) => fleet.#startMs + index * MINUTE_MS,
    );
    for (const host of FLEET_HOSTS) {
      await broker.hosts.registerHost({ hostId: host.id, labels: { region: host.region, role: host.role } });
      await fleet.#push(times.map((atMs) => fleet.#reportOf(host, atMs)));
    }
    await fleet.report();
    return fleet;
  }

  /** Sends a report of every host for the present, which keeps the hosts healthy. */
  async report(): Promise<void> {
    await this.#push(FLEET_HOSTS.map((host) => this.#reportOf(host, Date.now())));
  }

  async #push(reports: Report[]): Promise<void> {
    await this.#broker.monitor.push({ reports });
  }

  #reportOf(host: FleetHost, atMs: number): Report {
    const { startMs, endMs } = this.incident;
    const seconds = (atMs - this.#startMs) / 1_000 + 3_600;
    const incidentSeconds = host.region === "eu" ? Math.max(0, Math.min(atMs, endMs) - startMs) / 1_000 : 0;
    const extraCpu = host.role === "db" && host.region === "eu" ? 0.75 : 0;
    const cpu = host.cpu + (atMs >= startMs && atMs < endMs ? extraCpu : 0);
    const samples = machineSamples(host, cpu, host.cpu * seconds + extraCpu * incidentSeconds, seconds);
    if (host.role === "api") {
      samples.push(["http_requests_total", (host.region === "eu" ? 50 : 20) * seconds, { code: "200" }]);
      samples.push(["http_requests_total", 0.1 * seconds + 10 * incidentSeconds, { code: "500" }]);
    }
    if (host.id === "web-eu-01")
      samples.push(...HOSTILE_TEXTS.map((note): Sample => ["app_note", 1, { note }]));
    return {
      hostId: host.id,
      timestampMs: BigInt(atMs),
      samples: samples.map(([name, value, labels]) => ({
        name,
        value,
        kind: name.endsWith("_total") ? Kind.COUNTER : Kind.GAUGE,
        labels: Object.entries({ ...labels, region: host.region, role: host.role }).map(([name, value]) => ({
          name,
          value,
        })),
      })),
    };
  }
}

function machineSamples(
  { reporter, memory, disk }: FleetHost,
  cpu: number,
  busySeconds: number,
  seconds: number,
): Sample[] {
  const [received, sent] = [2_048 * seconds, 1_024 * seconds];
  switch (reporter) {
    case "agent": {
      const filesystem = {
        system_filesystem_mountpoint: "/data",
        system_filesystem_state: "used",
        system_filesystem_type: "ext4",
      };
      return [
        ["system_cpu_utilization_ratio", cpu, { cpu_mode: "busy" }],
        ["system_cpu_utilization_ratio", 1 - cpu, { cpu_mode: "idle" }],
        ["system_cpu_load_average_1m", 4 * cpu],
        ["system_memory_utilization_ratio", memory, { system_memory_state: "used" }],
        ["system_filesystem_utilization_ratio", disk, filesystem],
        [
          "system_network_io_bytes_total",
          received,
          { network_interface_name: "eth0", network_io_direction: "receive" },
        ],
        [
          "system_network_io_bytes_total",
          sent,
          { network_interface_name: "eth0", network_io_direction: "transmit" },
        ],
      ];
    }
    case "node_exporter":
      return [
        ["node_cpu_seconds_total", busySeconds, { cpu: "0", mode: "user" }],
        ["node_cpu_seconds_total", seconds - busySeconds, { cpu: "0", mode: "idle" }],
        ["node_load1", 4 * cpu],
        ["node_memory_MemTotal_bytes", 16 * GIB],
        ["node_memory_MemAvailable_bytes", 16 * GIB * (1 - memory)],
        ["node_filesystem_size_bytes", 500 * GIB, { mountpoint: "/data", fstype: "ext4" }],
        ["node_filesystem_avail_bytes", 500 * GIB * (1 - disk), { mountpoint: "/data", fstype: "ext4" }],
        ["node_network_receive_bytes_total", received, { device: "eth0" }],
        ["node_network_transmit_bytes_total", sent, { device: "eth0" }],
      ];
    case "collector":
      return [
        ["system_cpu_time_seconds_total", busySeconds, { cpu: "cpu0", state: "user" }],
        ["system_cpu_time_seconds_total", seconds - busySeconds, { cpu: "cpu0", state: "idle" }],
        ["system_cpu_load_average_1m", 4 * cpu],
        ["system_memory_usage_bytes", 16 * GIB * memory, { state: "used" }],
        ["system_memory_usage_bytes", 16 * GIB * (1 - memory), { state: "free" }],
        [
          "system_filesystem_usage_bytes",
          500 * GIB * disk,
          { mountpoint: "/data", type: "ext4", state: "used" },
        ],
        [
          "system_filesystem_usage_bytes",
          500 * GIB * (1 - disk),
          { mountpoint: "/data", type: "ext4", state: "free" },
        ],
        ["system_network_io_bytes_total", received, { device: "eth0", direction: "receive" }],
        ["system_network_io_bytes_total", sent, { device: "eth0", direction: "transmit" }],
      ];
  }
}
