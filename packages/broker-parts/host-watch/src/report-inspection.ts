import { type HostKind, type HostOrigin, internLabels, type MachineIdentity } from "@mon/hostmgr/internal";
import { hostLabelNames, isUnnamed, originOf } from "./life-sign.ts";
import { ascii, decodeLabel, SampleCursor } from "./sample-cursor.ts";

/** What the series of one report show about its host. */
export interface Inspection {
  readonly kind: HostKind;
  /** The labels that all series of the host itself share, without those that name the host. */
  readonly labels: ReadonlyMap<string, string>;
  readonly hasUp: boolean;
}

/** Prefixes of machine-level metrics from mon-agent, the Collector, node_exporter, windows_exporter and Telegraf. */
const machinePrefixes = [
  "system_cpu_time",
  "system_cpu_utilization",
  "system_cpu_load_average",
  "system_uptime",
  "system_memory_usage",
  "system_memory_utilization",
  "system_memory_limit",
  "system_memory_linux",
  "system_filesystem_",
  "system_disk_io",
  "system_network_io",
  "node_cpu_",
  "node_load",
  "node_memory_",
  "node_filesystem_",
  "node_disk_",
  "node_network_",
  "node_boot_time",
  "node_uname_",
  "windows_cpu_",
  "windows_memory_",
  "windows_logical_disk_",
  "cpu_usage_idle",
  "mem_available",
  "system_load1",
].map(ascii);
const machinePrefixesByFirstByte = Map.groupBy(machinePrefixes, (prefix) => prefix[0]);
/** Labels that a pod or a container gives to all its series, or to its `target_info`. */
const podLabels = ["pod", "pod_name", "kubernetes_pod_name", "k8s_pod_name", "k8s_pod_uid", "container_id"];
/** OpenTelemetry's SDKs choose a UUID as `service.instance.id`, which the Collector's remote write turns into `instance`. */
const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
/** Labels that do not become labels of the host. */
const omitted: readonly string[] = [...hostLabelNames, "instance", "le", "quantile"];
const labelsMax = 16;
const labelLengthMax = 256;

const up = ascii("up");
const probeSuccess = ascii("probe_success");
const targetInfo = ascii("target_info");
const cursor = new SampleCursor();

/**
 * Derives a host's kind and labels from all series of a report. O(bytes).
 *
 * @returns undefined if the report has no sample from the host itself
 */
export function inspect(bytes: Uint8Array): Inspection | undefined {
  let shared: number[] | undefined;
  let isMachine = false;
  let isInstance = false;
  let hasUp = false;
  const isShared = (position: number): boolean => cursor.hasLabelAt(position);
  const isNamed = (prefix: Uint8Array): boolean => cursor.nameStartsWith(prefix);
  for (cursor.open(bytes); cursor.next(); ) {
    if (cursor.isStale || originOf(cursor) !== "host" || (cursor.isZero && cursor.nameIs(up))) continue;
    if (shared === undefined) {
      if (isUnnamed(cursor)) return undefined;
      shared = cursor.labelPositions();
    } else if (!shared.every(isShared)) shared = shared.filter(isShared);
    isMachine ||= machinePrefixesByFirstByte.get(cursor.firstByteOfName)?.some(isNamed) === true;
    hasUp ||= cursor.nameIs(up);
    isInstance ||= cursor.nameIs(targetInfo) && hasPodLabel(cursor.labels());
  }
  if (shared === undefined) return undefined;
  const labels: [name: string, value: string][] = [];
  for (const position of shared) {
    const label = decodeLabel(bytes, position);
    const [name, value] = label;
    isInstance ||= name === "instance" ? uuid.test(value) : podLabels.includes(name);
    const isKept =
      !omitted.includes(name) && !name.startsWith("__") && name.length + value.length <= labelLengthMax;
    if (isKept && labels.length < labelsMax) labels.push(label);
  }
  return {
    kind: isMachine ? "machine" : isInstance ? "instance" : "sender",
    labels: internLabels(labels),
    hasUp,
  };
}

/** Returns what a report shows about the origin of its host's samples. `up` shows nothing, because remote write may send it alone. */
export function hostOriginOf(bytes: Uint8Array): HostOrigin | undefined {
  let origin: HostOrigin | undefined;
  for (cursor.open(bytes); cursor.next(); ) {
    if (cursor.nameIs(probeSuccess)) origin = "probe";
    else if (originOf(cursor) === "host" && !cursor.nameIs(up) && !cursor.nameIs(targetInfo)) return "own";
  }
  return origin;
}

function hasPodLabel(labels: ReadonlyMap<string, string>): boolean {
  return podLabels.some((name) => labels.has(name));
}

/** Returns the hash of a report's first series, which distinguishes the reports of different programs. O(1). */
export function signatureOf(bytes: Uint8Array): number {
  return cursor.open(bytes).next() ? cursor.seriesHash() : 0;
}

/** Whether a host id is a loopback or wildcard name, which any machine may use. `1` is the id derived from the address `::1`. */
export function isLocalName(hostId: string): boolean {
  return /^(localhost(\.localdomain)?|127\.0\.[01]\.1|0\.0\.0\.0|1)$/i.test(hostId);
}

/** A metric that has exactly one series per machine and target, so that it can tell machines apart. */
interface IdentifyingMetric {
  readonly name: string;
  /** Set for metrics that say when the machine started. */
  readonly bootMsOf?: (value: number, timestampMs: number) => number;
  /** Set for metrics whose other labels differ between the processes of one machine. */
  readonly onlyLabel?: string;
}

const identifyingMetrics = (
  [
    { name: "up" },
    { name: "node_load1" },
    { name: "node_uname_info" },
    { name: "node_boot_time_seconds", bootMsOf: (seconds) => seconds * 1_000 },
    { name: "system_cpu_load_average_1m" },
    { name: "system_uptime_seconds", bootMsOf: (seconds, timestampMs) => timestampMs - seconds * 1_000 },
    { name: "target_info", onlyLabel: "host_id" },
  ] satisfies IdentifyingMetric[]
).map((metric: IdentifyingMetric) => ({ ...metric, bytes: ascii(metric.name) }));

/** Finds the series of a report that tell machines apart. O(samples). */
export function identitiesOf(bytes: Uint8Array, timestampMs: number): MachineIdentity[] {
  const identities: MachineIdentity[] = [];
  const isCurrent = (metric: { readonly bytes: Uint8Array }): boolean => cursor.nameIs(metric.bytes);
  for (cursor.open(bytes); cursor.next(); ) {
    const metric = identifyingMetrics.find(isCurrent);
    if (metric === undefined || cursor.isStale) continue;
    const { name, bootMsOf, onlyLabel } = metric;
    const labels = cursor.labels();
    const bootMs = Math.round(bootMsOf?.(cursor.value, timestampMs) ?? 0);
    if (!Number.isSafeInteger(bootMs) || (onlyLabel !== undefined && !labels.has(onlyLabel))) continue;
    identities.push({
      source: JSON.stringify([name, labels.get("job"), labels.get("instance")]),
      labels: JSON.stringify(onlyLabel === undefined ? [...labels] : labels.get(onlyLabel)).slice(0, 1_024),
      bootMs,
    });
  }
  return identities;
}
