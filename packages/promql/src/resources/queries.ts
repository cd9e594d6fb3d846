/** One PromQL expression per resource. Results keep `instance`, `job` and the sender's other target labels. */
export interface HostResourceQueries {
  /** The share of all processors' time that was neither idle nor spent waiting for I/O, from 0 to 1. */
  readonly cpu: string;
  /** The share of memory that is not available to programs, from 0 to 1. */
  readonly memory: string;
  /** The used share of each writable file system, from 0 to 1. As in `df`, space that is reserved for root does not count. */
  readonly disk: string;
  /** Bytes per second over all interfaces except loopback and virtual ones, by `direction`: `receive` or `transmit`. */
  readonly network: string;
  /** The load average over one minute. */
  readonly load: string;
  /** Bytes per second over all physical disks, by `direction`: `read` or `write`. */
  readonly diskIo?: string;
  /** The number of logical processors. */
  readonly processors: string;
}

export interface HostResourceOptions {
  /** Matchers to add to every selector, such as `instance=~"web-.*"`. Default: none. */
  readonly matchers?: string;
  /** The range of `rate` and `irate`. It must cover at least two samples. Default `5m`. */
  readonly rateRange?: string;
  /** If set, gauges are averaged over this range, and rates over `rateRange`. By default, only the latest samples are used. */
  readonly meanRange?: string;
  /**
   * The selectors that have samples for a host, as they are written in the full expressions. If set, each expression has only the first
   * definition that these allow, and is empty if there is none.
   */
  readonly selectors?: readonly string[];
}

/** The labels that name the file system of a `disk` result. The first one that it has applies. */
export const mountPointLabels: readonly string[] = [
  "mountpoint",
  "system_filesystem_mountpoint",
  "volume",
  "path",
];

/** File systems that are in memory or are images, and are full by design. */
const virtualTypes = "tmpfs|devtmpfs|ramfs|rootfs|squashfs|erofs|iso9660|udf|nsfs|fuse.lxcfs|fuse.snapfuse";
/** Interfaces whose traffic is local, or is counted at a physical interface too. */
const virtualInterfaces = "lo[0-9]*|veth.*|ifb.*|dummy.*|docker.*|br-.*|cali.*|cni.*|flannel.*";
/** Partitions and virtual block devices, whose traffic is counted at a physical disk too. */
const virtualDisks = "(loop|z?ram|dm-|md|[hsv]d[a-z]+|xvd[a-z]+|.+[0-9]p)[0-9]+";
/** Replaces a selector that has no samples, and thereby marks the definitions that need it. */
const absent = "\0";

/** Returns the expressions that starter rules, dashboards and `monctl hosts` use. */
export function hostResourceQueries(options: HostResourceOptions = {}): Required<HostResourceQueries> {
  const { matchers = "", rateRange = "5m", meanRange, selectors } = options;
  const series = (name: string, own = ""): string => {
    const all = [own, matchers].filter((part) => part !== "").join(",");
    const selector = all === "" ? name : `${name}{${all}}`;
    return selectors?.includes(selector) === false ? absent : selector;
  };
  const firstOf: Choose = (...expressions) =>
    selectors === undefined ? anyOf(...expressions) : (expressions.find(isPresent) ?? absent);
  const orEmpty = (expression: string): string => (isPresent(expression) ? expression : "");
  const gauge: Select = (name, own) =>
    meanRange === undefined ? series(name, own) : `avg_over_time(${series(name, own)}[${meanRange}])`;
  const lastRate: Select = (name, own) => `irate(${series(name, own)}[${rateRange}])`;
  const rate: Select = (name, own) =>
    meanRange === undefined ? lastRate(name, own) : `rate(${series(name, own)}[${rateRange}])`;
  return {
    cpu: orEmpty(firstOf(...cpu(gauge, rate, lastRate, meanRange !== undefined))),
    memory: orEmpty(firstOf(...memory(gauge))),
    disk: orEmpty(firstOf(...disk(gauge))),
    network: orEmpty(network(rate, firstOf)),
    diskIo: orEmpty(diskIo(rate, firstOf)),
    load: orEmpty(firstOf(...load(gauge))),
    processors: orEmpty(
      firstOf(
        series("system_cpu_logical_count"),
        `count without (cpu, mode) (${series("node_cpu_seconds_total", 'mode="idle"')})`,
        `count without (cpu, state) (${series("system_cpu_time_seconds_total", 'state="idle"')})`,
        `count without (core, mode) (${series("windows_cpu_time_total", 'mode="idle"')})`,
        series("system_n_cpus"),
      ),
    ),
  };
}

/** Returns the names of the gauges from which CPU, memory, disk and load are computed. */
export function hostResourceGauges(): string[] {
  const names = new Set<string>();
  const gauge: Select = (name) => {
    names.add(name);
    return name;
  };
  cpu(gauge, String, String, false);
  for (const resource of [memory, disk, load]) resource(gauge);
  return [...names];
}

/** Builds a selector from a metric's name and matchers. */
type Select = (name: string, matchers?: string) => string;
/** Combines alternative definitions. If a sender has the metrics for several of them, the first one is used. */
type Choose = (...expressions: readonly string[]) => string;

function cpu(gauge: Select, rate: Select, lastRate: Select, isMean: boolean): string[] {
  const ratio = (matchers: string): string => gauge("system_cpu_utilization_ratio", matchers);
  const time = (matchers: string): string =>
    `sum without (cpu, state) (${rate("system_cpu_time_seconds_total", matchers)})`;
  // `rate` underestimates a series that started within its range, which would make an idle machine look busy.
  const nodeIdle = lastRate("node_cpu_seconds_total", 'mode=~"idle|iowait"');
  // A mean needs `rate`. In the share of the busy modes, that error cancels out.
  const meanShare = (name: string, busy: string, all: string): string[] => {
    const sum = (modes: string): string => `sum without (cpu, core, mode) (${rate(name, modes)})`;
    return isMean ? [`${sum(busy)} / (${sum(all)} > 0)`] : [];
  };
  const idle = gauge("cpu_usage_idle");
  return [
    `avg without (cpu_mode, cpu_logical_number) (${ratio('cpu_mode=~"busy|",state=""')})`,
    `1 - avg without (cpu_logical_number) (sum without (cpu_mode) (${ratio('cpu_mode=~"idle|iowait"')}))`,
    ...meanShare("node_cpu_seconds_total", 'mode!~"idle|iowait"', ""),
    `clamp_min(1 - avg without (cpu) (sum without (mode) (${nodeIdle})), 0)`,
    `1 - ${time('state=~"idle|wait"')} / (${time('state!=""')} > 0)`,
    ...meanShare("windows_cpu_time_total", 'mode=~"user|privileged"', 'mode=~"user|privileged|idle"'),
    `clamp_min(1 - avg without (core, mode) (${lastRate("windows_cpu_time_total", 'mode="idle"')}), 0)`,
    `1 - avg without (cpu) ${anyOf(`${idle} + ${gauge("cpu_usage_iowait")}`, idle)} / 100`,
  ];
}

function memory(gauge: Select): string[] {
  const used = gauge("system_memory_utilization_ratio", 'system_memory_state=~"used|",state=~"used|"');
  // The Collector's other memory states are subsets of the ones summed below.
  const usage = (states: string): string =>
    `sum without (state) (${gauge("system_memory_usage_bytes", `state=~"${states}"`)})`;
  return [
    `sum without (system_memory_state, state) (${used})`,
    `1 - ${gauge("system_memory_linux_available_bytes")} / ${gauge("system_memory_limit_bytes")}`,
    `1 - ${gauge("node_memory_MemAvailable_bytes")} / ${gauge("node_memory_MemTotal_bytes")}`,
    `${usage("used")} / ${usage("used|free|buffered|cached|inactive")}`,
    `1 - ${gauge("windows_memory_available_bytes")} / ${gauge("windows_memory_physical_total_bytes")}`,
    // Older versions of windows_exporter use these names.
    `1 - ${gauge("windows_os_physical_memory_free_bytes")} / ${gauge("windows_cs_physical_memory_bytes")}`,
    `1 - ${gauge("mem_available_percent")} / 100`,
  ];
}

function disk(gauge: Select): string[] {
  const real = (prefix: string): string => `${prefix}mode!="ro",${prefix}type!~"${virtualTypes}"`;
  const inState = (name: string, prefix: string, state: string): string =>
    gauge(name, `${prefix}state="${state}",${real(prefix)}`);
  const usedShare = (name: string, prefix: string): string => {
    const [used, free] = ["used", "free"].map((state) => inState(name, prefix, state));
    const ignoring = `ignoring (${prefix}state)`;
    return `${used} / ${ignoring} group_left () (${used} + ${ignoring} ${free} > 0)`;
  };
  const [size, free, available] = ["size", "free", "avail"].map((part) =>
    gauge(`node_filesystem_${part}_bytes`, `fstype!~"${virtualTypes}"`),
  );
  const node = `1 - ${available} / (${anyOf(`${size} - ${free} + ${available}`, size!)} > 0)`;
  const readOnly = gauge("node_filesystem_readonly");
  // Volumes without a drive letter are mostly recovery and boot partitions, which are nearly full by design.
  const windows = (part: string): string =>
    gauge(`windows_logical_disk_${part}_bytes`, 'volume!~"HarddiskVolume.*|_Total"');
  const ratio = "system_filesystem_utilization_ratio";
  return [
    usedShare(ratio, "system_filesystem_"),
    inState(ratio, "system_filesystem_", "used"),
    isPresent(readOnly) ? `(${node} unless ${readOnly} == 1)` : node,
    usedShare("system_filesystem_usage_bytes", ""),
    `1 - ${windows("free")} / (${windows("size")} > 0)`,
    `${gauge("disk_used_percent", `mode!="ro",fstype!~"${virtualTypes}"`)} / 100`,
  ];
}

function load(gauge: Select): string[] {
  const names = [
    "system_cpu_load_average_1m",
    "system_cpu_load_average_1m_ratio",
    "node_load1",
    "system_load1",
  ];
  return names.map((name) => gauge(name));
}

function network(rate: Select, firstOf: Choose): string {
  const real = (label: string): string => `${label}!~"${virtualInterfaces}"`;
  const agent = rate(
    "system_network_io_bytes_total",
    `network_io_direction!="",${real("network_interface_name")}`,
  );
  const directions = (receive: string, transmit: string, matchers?: string): string =>
    byDirection(rate, { receive, transmit }, matchers);
  const all = firstOf(
    `label_replace(${agent}, "direction", "$1", "network_io_direction", "(.*)")`,
    directions("node_network_receive_bytes_total", "node_network_transmit_bytes_total", real("device")),
    directions("windows_net_bytes_received_total", "windows_net_bytes_sent_total"),
    directions("net_bytes_recv", "net_bytes_sent", real("interface")),
    rate("system_network_io_bytes_total", `direction!="",${real("device")}`),
  );
  return `sum without (device, nic, interface, network_interface_name, network_io_direction) ${enclosed(all)}`;
}

function diskIo(rate: Select, firstOf: Choose): string {
  const real = (label: string): string => `${label}!~"${virtualDisks}"`;
  const agent = rate("system_disk_io_bytes_total", `disk_io_direction!="",${real("system_device")}`);
  const directions = (read: string, write: string, matchers: string): string =>
    byDirection(rate, { read, write }, matchers);
  const all = firstOf(
    `label_replace(${agent}, "direction", "$1", "disk_io_direction", "(.*)")`,
    directions("node_disk_read_bytes_total", "node_disk_written_bytes_total", real("device")),
    directions(
      "windows_logical_disk_read_bytes_total",
      "windows_logical_disk_write_bytes_total",
      'volume!="_Total"',
    ),
    directions("diskio_read_bytes", "diskio_write_bytes", real("name")),
    rate("system_disk_io_bytes_total", `direction!="",${real("device")}`),
  );
  return `sum without (device, volume, name, system_device, disk_io_direction) ${enclosed(all)}`;
}

/** Joins the rates of counters that have their direction in their names. */
function byDirection(rate: Select, names: Readonly<Record<string, string>>, matchers?: string): string {
  const rates = Object.entries(names).map(
    ([direction, name]) => `label_replace(${rate(name, matchers)}, "direction", "${direction}", "", "")`,
  );
  return rates.filter(isPresent).join(" or ") || absent;
}

function anyOf(...expressions: readonly string[]): string {
  return `(${expressions.filter(isPresent).join(" or ") || absent})`;
}

function enclosed(expression: string): string {
  return expression.startsWith("(") ? expression : `(${expression})`;
}

function isPresent(expression: string): boolean {
  return !expression.includes(absent);
}
