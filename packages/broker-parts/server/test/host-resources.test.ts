import { readFileSync } from "node:fs";
import { hostResourceQueries } from "@mon/promql/host-resources";
import { StoreSource } from "@mon/query";
import { fragmentFromSamples, Kind, MemoryStore } from "@mon/store";
import { expect, it } from "vitest";
import { type HostResources, queryHostResources } from "../src/services/host-resources.ts";

type Series = readonly [name: string, value: number, labels?: Readonly<Record<string, string>>];

const nowMs = Date.now();
const byState = (name: string, label: string, values: Record<string, number>, labels = {}): Series[] =>
  Object.entries(values).map(([state, value]) => [name, value, { ...labels, [label]: state }]);

/**
 * One machine as five programs report it, after some seconds. Its two processors are 25 % busy and 60 % of its memory is used. Its
 * disk has 76 of 100 blocks used and 5 reserved, a read-only image is full, and it sends and receives 300 bytes a second.
 */
const senders: Readonly<Record<string, (seconds: number) => Series[]>> = {
  agent: (seconds) => [
    ...byState("system_cpu_utilization_ratio", "cpu_mode", { busy: 0.25, idle: 0.7, iowait: 0.05 }),
    ...byState("system_cpu_time_seconds_total", "cpu_mode", { user: seconds, idle: seconds }),
    ...byState("system_memory_utilization_ratio", "system_memory_state", { used: 0.6, free: 0.1 }),
    ["system_memory_linux_available_bytes", 40],
    ["system_memory_limit_bytes", 100],
    ...byState(
      "system_filesystem_utilization_ratio",
      "system_filesystem_state",
      { used: 0.76, free: 0.19, reserved: 0.05 },
      { system_filesystem_mode: "rw" },
    ),
    ...byState(
      "system_filesystem_utilization_ratio",
      "system_filesystem_state",
      { used: 1, free: 0 },
      { system_filesystem_mode: "ro" },
    ),
    ...["eth0", "lo"].flatMap((network_interface_name) =>
      byState(
        "system_network_io_bytes_total",
        "network_io_direction",
        { receive: 200 * seconds, transmit: 100 * seconds },
        { network_interface_name },
      ),
    ),
    ["system_cpu_load_average_1m", 1.5],
  ],
  node: (seconds) => [
    ...["0", "1"].flatMap((cpu) =>
      byState(
        "node_cpu_seconds_total",
        "mode",
        { user: 0.25 * seconds, idle: 0.7 * seconds, iowait: 0.05 * seconds },
        { cpu },
      ),
    ),
    ["node_memory_MemAvailable_bytes", 40],
    ["node_memory_MemTotal_bytes", 100],
    ...(
      [
        [{ mountpoint: "/", fstype: "ext4" }, 24, 19, 0],
        [{ mountpoint: "/media", fstype: "ext4" }, 0, 0, 1],
        [{ mountpoint: "/run", fstype: "tmpfs" }, 0, 0, 0],
      ] as const
    ).flatMap(([labels, free, available, isReadOnly]): Series[] => [
      ["node_filesystem_size_bytes", 100, labels],
      ["node_filesystem_free_bytes", free, labels],
      ["node_filesystem_avail_bytes", available, labels],
      ["node_filesystem_readonly", isReadOnly, labels],
    ]),
    ...byState("node_network_receive_bytes_total", "device", { eth0: 200 * seconds, lo: 999 * seconds }),
    ...byState("node_network_transmit_bytes_total", "device", { eth0: 100 * seconds, veth12: 999 * seconds }),
    ["node_load1", 1.5],
  ],
  collector: (seconds) => [
    ...["cpu0", "cpu1"].flatMap((cpu) =>
      byState(
        "system_cpu_time_seconds_total",
        "state",
        { user: 0.25 * seconds, idle: 0.7 * seconds, wait: 0.05 * seconds },
        { cpu },
      ),
    ),
    ...byState("system_memory_usage_bytes", "state", {
      used: 60,
      free: 10,
      buffered: 5,
      cached: 25,
      slab_reclaimable: 7,
    }),
    ...byState(
      "system_filesystem_usage_bytes",
      "state",
      { used: 76, free: 19, reserved: 5 },
      { mode: "rw", type: "ext4" },
    ),
    ...byState(
      "system_filesystem_usage_bytes",
      "state",
      { used: 9, free: 0 },
      { mode: "ro", type: "squashfs" },
    ),
    ...["eth0", "lo"].flatMap((device) =>
      byState(
        "system_network_io_bytes_total",
        "direction",
        { receive: 200 * seconds, transmit: 100 * seconds },
        { device },
      ),
    ),
    ["system_cpu_load_average_1m", 1.5],
  ],
  windows: (seconds) => [
    ...["0,0", "0,1"].flatMap((core) =>
      byState("windows_cpu_time_total", "mode", { user: 0.25 * seconds, idle: 0.75 * seconds }, { core }),
    ),
    ["windows_memory_available_bytes", 40],
    ["windows_memory_physical_total_bytes", 100],
    ...byState("windows_logical_disk_size_bytes", "volume", { "C:": 95, "D:": 0, HarddiskVolume1: 9 }),
    ...byState("windows_logical_disk_free_bytes", "volume", { "C:": 19, "D:": 0, HarddiskVolume1: 0 }),
    ...byState("windows_net_bytes_received_total", "nic", { a: 150 * seconds, b: 50 * seconds }),
    ["windows_net_bytes_sent_total", 100 * seconds, { nic: "a" }],
  ],
  telegraf: (seconds) => [
    ...byState("cpu_usage_idle", "cpu", { cpu0: 60, cpu1: 80, "cpu-total": 70 }),
    ...byState("cpu_usage_iowait", "cpu", { cpu0: 10, cpu1: 0, "cpu-total": 5 }),
    ["mem_available_percent", 40],
    ["disk_used_percent", 80, { path: "/", fstype: "ext4", mode: "rw" }],
    ["disk_used_percent", 100, { path: "/media", fstype: "ext4", mode: "ro" }],
    ...byState("net_bytes_recv", "interface", { eth0: 200 * seconds, docker0: 999 * seconds }),
    ["net_bytes_sent", 100 * seconds, { interface: "eth0" }],
    ["system_load1", 1.5],
  ],
  thermometer: () => [["room_temperature_celsius", 21]],
};

async function resourcesAt(timeMs: number): Promise<HostResources[]> {
  await using store = new MemoryStore();
  await store.open();
  for (const [hostId, seriesAt] of Object.entries(senders)) {
    for (const agoSeconds of [20, 10]) {
      const samples = seriesAt(100_000 - agoSeconds).map(([name, value, labels]) => ({
        name,
        value,
        labels,
        kind: Kind.gauge,
      }));
      await store.write([fragmentFromSamples(hostId, nowMs - agoSeconds * 1_000, samples)]);
    }
  }
  const request = { hostIds: Object.keys(senders), nowMs: timeMs, samplesMax: 10_000 };
  return await queryHostResources(new StoreSource(store).view(), {
    ...request,
    signal: new AbortController().signal,
  });
}

it("gives the same values for the metrics of each program", async () => {
  const values = { cpu: 0.25, memory: 0.6, disk: 0.8, network: 300, load: 1.5 };
  const near = Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, expect.closeTo(value, 6)]),
  );
  const lastSeenMs = BigInt(nowMs - 10_000);
  expect(await resourcesAt(nowMs)).toEqual(
    [
      { hostId: "agent" },
      { hostId: "collector" },
      { hostId: "node", mountPoint: "/" },
      { hostId: "telegraf", mountPoint: "/" },
      { hostId: "windows", mountPoint: "C:", load: undefined },
    ].map((host) => ({ lastSeenMs, ...near, ...host })),
  );
});

it("keeps the last gauges of a silent host", async () => {
  const [agent] = await resourcesAt(nowMs + 3_600_000);
  expect(agent).toMatchObject({ cpu: 0.25, memory: 0.6, load: 1.5 });
});

it("Grafana's dashboard has the same definitions", () => {
  const { panels } = JSON.parse(
    readFileSync(new URL("../../../../deploy/grafana/hosts.json", import.meta.url), "utf8"),
  );
  const queries = hostResourceQueries({ matchers: 'instance=~"$instance"', rateRange: "$__rate_interval" });
  const uses = {
    "Busiest processor": queries.cpu,
    "Fullest memory": queries.memory,
    "Fullest filesystem": queries.disk,
    Processor: queries.cpu,
    "Load for each processor": `${queries.load} / ${queries.processors}`,
    Memory: queries.memory,
    Filesystems: queries.disk,
    Network: queries.network,
  };
  for (const [title, query] of Object.entries(uses))
    expect(panels.find((panel: { title: string }) => panel.title === title).targets[0].expr, title).toContain(
      query,
    );
});
