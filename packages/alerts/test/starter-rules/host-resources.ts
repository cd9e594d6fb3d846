import { minute, type Scenario, steady, stepMs } from "./scenario.ts";

export const hostResourceScenarios: readonly Scenario[] = [
  {
    alert: "HostDiskFull",
    series: {
      'system_filesystem_utilization_ratio{system_filesystem_state="used",system_filesystem_mountpoint="/var"}':
        steady(0.9, 0.987),
    },
    firesMs: 5 * minute,
    summaries: [
      [0.987, "/var of b1 is 98.7% full"],
      [1, "/var of b1 is 100% full"],
    ],
  },
  {
    alert: "HostDiskFull",
    series: {
      'node_filesystem_avail_bytes{mountpoint="/var"}': steady(10, 1),
      'node_filesystem_size_bytes{mountpoint="/var"}': steady(100, 100),
    },
    firesMs: 5 * minute,
    summaries: [[0.987, "/var of b1 is 98.7% full"]],
  },
  {
    alert: "HostDiskFull",
    series: {
      'windows_logical_disk_free_bytes{volume="C:"}': steady(10, 1),
      'windows_logical_disk_size_bytes{volume="C:"}': steady(100, 100),
    },
    firesMs: 5 * minute,
    summaries: [[0.99, "C: of b1 is 99% full"]],
  },
  {
    alert: "HostMemoryFull",
    series: {
      windows_os_physical_memory_free_bytes: steady(10, 4),
      windows_cs_physical_memory_bytes: steady(100, 100),
    },
    firesMs: 5 * minute,
    summaries: [[0.04, "b1 has 4% of its memory left"]],
  },
  {
    alert: "HostMemoryFull",
    series: {
      system_memory_linux_available_bytes: steady(10, 4),
      system_memory_limit_bytes: steady(100, 100),
    },
    firesMs: 5 * minute,
    summaries: [
      [0, "b1 has less than 0.1% of its memory left"],
      [0.04, "b1 has 4% of its memory left"],
    ],
  },
  {
    alert: "HostMemoryFull",
    series: { node_memory_MemAvailable_bytes: steady(10, 4), node_memory_MemTotal_bytes: steady(100, 100) },
    firesMs: 5 * minute,
    summaries: [[0, "b1 has less than 0.1% of its memory left"]],
  },
  {
    alert: "HostCpuBusy",
    series: { 'system_cpu_utilization_ratio{cpu_mode="busy"}': steady(0.2, 0.99) },
    firesMs: 15 * minute,
    summaries: [[0.99, "the CPUs of b1 are 99% busy"]],
  },
  {
    alert: "HostCpuBusy",
    series: { 'node_cpu_seconds_total{mode="idle"}': (ms) => 9_000 + Math.min(ms, -stepMs) / 1_000 },
    firesMs: 15 * minute,
    summaries: [[0.99, "the CPUs of b1 are 99% busy"]],
  },
  {
    alert: "HostClockOff",
    series: { mon_host_clock_offset_seconds: steady(9, -11) },
    firesMs: 5 * minute,
    summaries: [
      [-11, "the clock of b1 is 11s behind its broker's"],
      [28800, "the clock of b1 is 8h 0m 0s ahead of its broker's"],
    ],
  },
  {
    alert: "HostReportsLost",
    series: { mon_host_reports_dropped_total: steady(7, 8) },
    firesMs: 0,
    summaries: [
      [1, "the sender on b1 has dropped 1 report since it started"],
      [2500000, "the sender on b1 has dropped 2500000 reports since it started"],
    ],
  },
];
