import { type Deployment, deploymentOf, podsPerDeployment, stateMetricsTarget } from "./control-plane.ts";
import type { Node } from "./nodes.ts";
import { defaultBounds, type Labels, type Scrapes, type Series, SeriesGroup } from "./series-group.ts";
import { address, counter, gauge, hex, mix, secondsOf, words } from "./values.ts";

/** The series of a pod: from its node's cAdvisor, from kube-state-metrics, and from the pod as a target. */
export type PodSeries = Readonly<Record<"cadvisor" | "state" | "application", readonly Series[]>>;

/** A place in a deployment, which holds one pod after another. */
export interface Slot {
  readonly index: number;
  /** The number of slots in the cluster. */
  readonly count: number;
  readonly node: Node;
}

interface Pod extends Slot {
  readonly seed: number;
  readonly lifetime: Scrapes;
  readonly deployment: Deployment;
  readonly labels: { readonly namespace: string; readonly pod: string };
  readonly uid: string;
  readonly ip: string;
  readonly containers: readonly Readonly<Record<"container" | "image" | "id", string>>[];
}

const memoryLimitBytes = 2 ** 29;

/** @param generation - numbers the pods of the slot */
export function createPod(slot: Slot, generation: number, lifetime: Scrapes): PodSeries {
  const seed = mix(mix(5, slot.index), generation);
  const deployment = deploymentOf(Math.floor(slot.index / podsPerDeployment));
  const { namespace, name, replicaSet } = deployment;
  const pod: Pod = {
    ...slot,
    seed,
    lifetime,
    deployment,
    labels: { namespace, pod: `${replicaSet}-${hex(seed, 5)}` },
    uid: hex(seed + 1, 32).replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"),
    ip: address(64, (generation * slot.count + slot.index) % 2 ** 22),
    containers: (slot.index % podsPerDeployment === 0 ? ["app", "proxy"] : ["app"]).map((container, i) => ({
      container,
      image: `registry.example.org/${namespace}/${container === "app" ? name : container}:1.42.0`,
      id: hex(seed + 2 + i, 64),
    })),
  };
  return { cadvisor: cadvisorSeries(pod), state: stateSeries(pod), application: applicationSeries(pod) };
}

function cadvisorSeries({ seed, lifetime, node, uid, containers, labels: pod }: Pod): Series[] {
  const target = { ...node.target, ...pod, metrics_path: "/metrics/cadvisor" };
  const group = new SeriesGroup(mix(seed, 1), lifetime, target);
  const slice = `/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod${uid.replaceAll("-", "_")}.slice`;
  const cgroupOf = (labels: Labels & { id: string }): Labels => ({
    ...labels,
    name: labels.id,
    id: `${slice}/cri-containerd-${labels.id}.scope`,
  });
  const pause = cgroupOf({ image: "registry.k8s.io/pause:3.10", id: hex(seed + 9, 64) });
  for (const [i, labels] of [{ id: slice }, ...containers.map(cgroupOf), pause].entries()) {
    const isIdle = labels === pause;
    group.clockSeed = mix(seed, 20 + i);
    const cpuSeconds = isIdle ? 0.03 : counter(0.1, 1e6);
    group.add("container_cpu_usage_seconds_total", { ...labels, cpu: "total" }, cpuSeconds);
    const bytes = isIdle ? 225_280 : gauge(2e8, 4096);
    group.addEach("container_memory_", "working_set_bytes usage_bytes rss cache", labels, bytes);
    group.addEach("container_", "memory_swap memory_failcnt oom_events_total", labels, 0);
    group.add("container_last_seen", labels, (_, age) => secondsOf(lifetime.first + age));
    group.add("container_spec_cpu_shares", labels, 102);
    group.add("container_start_time_seconds", labels, secondsOf(lifetime.first));
    if (isIdle) continue;
    group.add("container_cpu_cfs_periods_total", labels, counter(5));
    group.add("container_cpu_cfs_throttled_periods_total", labels, counter(0.05));
    group.add("container_spec_memory_limit_bytes", labels, memoryLimitBytes);
    if (!("container" in labels)) continue;
    group.addEach("container_cpu_", "user_seconds_total system_seconds_total", labels, counter(0.05, 100));
    group.add("container_threads", labels, gauge(12));
    for (const io of words("reads writes reads_bytes writes_bytes"))
      group.add(`container_fs_${io}_total`, { ...labels, device: "/dev/nvme0n1" }, counter(0.5));
    for (const scope of ["container", "hierarchy"]) {
      const name = "container_memory_failures_total";
      group.add(name, { ...labels, scope, failure_type: "pgfault" }, counter(30));
      group.add(name, { ...labels, scope, failure_type: "pgmajfault" }, 0);
    }
  }
  for (const prefix of ["container_network_receive_", "container_network_transmit_"]) {
    group.addEach(prefix, "bytes_total packets_total", { ...pause, interface: "eth0" }, counter(2e4));
    group.addEach(prefix, "errors_total packets_dropped_total", { ...pause, interface: "eth0" }, 0);
  }
  return group.series;
}

function stateSeries({
  index,
  seed,
  lifetime,
  node,
  deployment,
  labels,
  uid,
  ip,
  containers,
}: Pod): Series[] {
  const group = new SeriesGroup(mix(seed, 2), lifetime, { ...stateMetricsTarget, ...labels, uid });
  const isCrashing = index % 300 === 7;
  const network = { node: node.name, host_ip: node.ip, pod_ip: ip, host_network: false };
  const owner = deployment.replicaSet;
  group.add("kube_pod_info", { ...network, created_by_kind: "ReplicaSet", created_by_name: owner }, 1);
  group.add("kube_pod_owner", { owner_kind: "ReplicaSet", owner_name: owner, owner_is_controller: true }, 1);
  group.add("kube_pod_ips", { ip, ip_family: 4 }, 1);
  const createdS = secondsOf(lifetime.first);
  group.addEach("kube_pod_", "created start_time status_scheduled_time status_ready_time", {}, createdS);
  group.add("kube_pod_restart_policy", { type: "Always" }, 1);
  for (const [status, label, states, active] of [
    ["phase", "phase", "Pending Running Succeeded Failed Unknown", "Running"],
    ["qos_class", "qos_class", "BestEffort Burstable Guaranteed", "Burstable"],
    ["ready", "condition", "true false unknown", String(!isCrashing)],
    ["scheduled", "condition", "true false unknown", "true"],
    ["reason", "reason", "Evicted NodeAffinity NodeLost Shutdown UnexpectedAdmissionError"],
  ] as const)
    group.addStates(`kube_pod_status_${status}`, {}, label, states, active);
  const digest = hex(mix(6, Math.floor(index / podsPerDeployment)), 64);
  for (const { container, image, id } of containers) {
    const ids = { image_id: `${image.split(":")[0]}@sha256:${digest}`, container_id: `containerd://${id}` };
    group.add("kube_pod_container_info", { ...ids, container, image, image_spec: image }, 1);
    const status = "kube_pod_container_status_";
    group.addEach(status, "running ready", { container }, Number(!isCrashing));
    group.add(`${status}waiting`, { container }, Number(isCrashing));
    group.add(`${status}terminated`, { container }, 0);
    group.add(`${status}restarts_total`, { container }, isCrashing ? counter(1 / 300) : 0);
    if (isCrashing) group.add(`${status}waiting_reason`, { container, reason: "CrashLoopBackOff" }, 1);
    for (const [resource, unit, value] of [
      ["cpu", "core", 0.1],
      ["memory", "byte", memoryLimitBytes],
    ] as const) {
      const own = { container, node: node.name, resource, unit };
      group.addEach("kube_pod_container_resource_", "requests limits", own, value);
    }
  }
  return group.series;
}

function applicationSeries({ index, seed, lifetime, deployment: { name }, labels, ip }: Pod): Series[] {
  const target = { job: name, service: name, instance: `${ip}:8080`, container: "app", endpoint: "http" };
  const group = new SeriesGroup(mix(seed, 3), lifetime, { ...target, ...labels });
  group.addScrapeSeries();
  group.add("go_goroutines", {}, gauge(40));
  group.add("process_cpu_seconds_total", {}, counter(0.1, 100));
  group.add("process_resident_memory_bytes", {}, gauge(1e8, 4096));
  const route = { handler: "/api/v1/items", method: "GET" };
  group.addHistogram("http_request_duration_seconds", route, defaultBounds, 5, 0.04);
  for (const code of [200, 404, 500])
    group.add("http_requests_total", { ...route, code }, counter(code === 200 ? 5 : 0.01));
  // A summary without recent observations has NaN as its quantiles.
  if (index % 10 === 0)
    for (const quantile of [0.5, 0.99]) group.add("queue_wait_seconds", { quantile }, Number.NaN);
  return group.series;
}
