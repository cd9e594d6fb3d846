import { stateMetricsTarget } from "./control-plane.ts";
import { defaultBounds, forever, type Labels, type Series, SeriesGroup } from "./series-group.ts";
import { address, counter, gauge, hex, indexes, mix, words } from "./values.ts";

interface NodeIdentity {
  readonly seed: number;
  readonly ip: string;
  readonly name: string;
  /** The target labels of its kubelet. */
  readonly target: Labels;
}

/** A node, with its series by exporter. */
export interface Node
  extends NodeIdentity,
    Readonly<Record<"cadvisor" | "kubelet" | "exporter" | "state", readonly Series[]>> {}

const memoryBytes = 2 ** 35;

export function createNode(index: number, pods: number): Node {
  const ip = address(4, index);
  const name = `ip-${ip.replaceAll(".", "-")}.eu-west-1.compute.internal`;
  const target = {
    job: "kubelet",
    instance: `${ip}:10250`,
    node: name,
    endpoint: "https-metrics",
    service: "kubelet",
  };
  const node = { seed: mix(mix(2, index), 0), ip, name, target };
  const exporterPod = { namespace: "monitoring", pod: `node-exporter-${hex(node.seed, 5)}` };
  return {
    ...node,
    cadvisor: cadvisorSeries(node),
    kubelet: kubeletSeries(node, index, pods),
    exporter: exporterSeries(node, exporterPod),
    state: stateSeries(node, exporterPod),
  };
}

function cadvisorSeries({ seed, target }: NodeIdentity): Series[] {
  const labels = { ...target, namespace: "kube-system", metrics_path: "/metrics/cadvisor" };
  const group = new SeriesGroup(mix(seed, 1), forever, labels);
  group.addScrapeSeries();
  group.add("machine_cpu_cores", {}, 8);
  group.add("machine_memory_bytes", {}, memoryBytes);
  return group.series;
}

function kubeletSeries({ seed, target }: NodeIdentity, index: number, pods: number): Series[] {
  const labels = { ...target, namespace: "kube-system", metrics_path: "/metrics" };
  const group = new SeriesGroup(mix(seed, 2), forever, labels);
  group.addScrapeSeries();
  group.add("kubelet_node_name", {}, 1);
  group.add("kubelet_running_pods", {}, pods);
  group.add("kubernetes_build_info", { git_version: "v1.33.2", major: 1, minor: 33 }, 1);
  group.add("rest_client_exec_plugin_ttl_seconds", {}, Number.POSITIVE_INFINITY);
  group.addHistogram("kubelet_pleg_relist_duration_seconds", {}, defaultBounds, 1, 0.01);
  for (const type of words("create sync update"))
    group.addHistogram(
      "kubelet_pod_worker_duration_seconds",
      { operation_type: type },
      defaultBounds,
      0.3,
      0.05,
    );
  const runtime = "kubelet_runtime_operations_duration_seconds";
  for (const type of words("container_status list_containers list_podsandbox start_container stop_container"))
    group.addHistogram(runtime, { operation_type: type }, defaultBounds, 1, 0.01);
  const volume = "kubelet_volume_stats_";
  const claim = { namespace: `team-${index % 25}`, persistentvolumeclaim: `data-${index}` };
  group.addEach(volume, "capacity_bytes inodes", claim, 1e10);
  group.addEach(volume, "available_bytes used_bytes inodes_free inodes_used", claim, gauge(4e9, 4096));
  return group.series;
}

function exporterSeries({ seed, ip }: NodeIdentity, pod: Labels): Series[] {
  const group = new SeriesGroup(mix(seed, 3), forever, {
    ...pod,
    job: "node-exporter",
    instance: `${ip}:9100`,
    container: "kube-rbac-proxy",
    endpoint: "https",
    service: "node-exporter",
  });
  group.addScrapeSeries();
  group.add("node_memory_MemTotal_bytes", {}, memoryBytes);
  for (const kind of words("MemAvailable MemFree Buffers Cached Slab"))
    group.add(`node_memory_${kind}_bytes`, {}, gauge(1.2e10, 4096));
  const shares: Record<string, number> = { idle: 0.55, user: 0.2 };
  for (const cpu of indexes(8))
    for (const mode of words("idle iowait irq nice softirq steal system user"))
      group.add("node_cpu_seconds_total", { cpu, mode }, counter(shares[mode] ?? 0.01, 100));
  group.add("node_load1", {}, gauge(2, 0.01));
  group.add("node_vmstat_pgmajfault", {}, counter(0.1));
  group.add("node_timex_sync_status", {}, 1);
  group.add("node_filefd_allocated", {}, gauge(5_000, 32));
  group.add("node_filefd_maximum", {}, 2 ** 63);
  const disk = { device: "/dev/nvme0n1p1", fstype: "xfs", mountpoint: "/" };
  group.addEach("node_filesystem_", "size_bytes files", disk, 1e11);
  group.addEach("node_filesystem_", "avail_bytes free_bytes files_free", disk, gauge(5e10, 4096));
  group.add("node_filesystem_readonly", disk, 0);
  for (const time of ["io_time", "io_time_weighted"])
    group.add(`node_disk_${time}_seconds_total`, { device: "nvme0n1" }, counter(0.02, 1_000));
  for (const device of ["eth0", "lo"]) {
    for (const prefix of ["node_network_receive_", "node_network_transmit_"]) {
      group.addEach(prefix, "bytes_total packets_total", { device }, counter(1e5));
      group.addEach(prefix, "drop_total errs_total", { device }, 0);
    }
  }
  return group.series;
}

function stateSeries({ seed, ip, name }: NodeIdentity, exporterPod: Labels): Series[] {
  const group = new SeriesGroup(mix(seed, 4), forever, { ...stateMetricsTarget, node: name });
  const software = {
    kubelet_version: "v1.33.2",
    kernel_version: "6.12.30",
    os_image: "Amazon Linux 2023",
    container_runtime_version: "containerd://2.0.5",
  };
  group.add("kube_node_info", { ...software, internal_ip: ip }, 1);
  group.add("kube_node_spec_unschedulable", {}, 0);
  for (const [resource, unit, value] of [
    ["cpu", "core", 8],
    ["memory", "byte", memoryBytes],
    ["pods", "integer", 110],
  ] as const)
    group.addEach("kube_node_status_", "allocatable capacity", { resource, unit }, value);
  for (const condition of words("Ready MemoryPressure DiskPressure PIDPressure")) {
    const status = String(condition === "Ready");
    group.addStates("kube_node_status_condition", { condition }, "status", "true false unknown", status);
  }
  const creator = { created_by_kind: "DaemonSet", created_by_name: "node-exporter" };
  group.add("kube_pod_info", { ...exporterPod, ...creator, host_ip: ip, pod_ip: ip, host_network: true }, 1);
  return group.series;
}
