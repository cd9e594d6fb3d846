import { Kind, type Label } from "@mon/store";
import { createRandom } from "../random.ts";

/** The interval between the reports of a host. */
export const intervalMs = 15_000;

export interface CorpusSeries {
  readonly name: string;
  readonly labels: readonly Label[];
  readonly kind: Kind;
}

const cpuModes = ["idle", "iowait", "irq", "nice", "softirq", "steal", "system", "user"];
const gauges = [
  "node_boot_time_seconds",
  "node_entropy_available_bits",
  "node_filefd_allocated",
  "node_load1",
  "node_load15",
  "node_load5",
  "node_memory_Buffers_bytes",
  "node_memory_Cached_bytes",
  "node_memory_MemAvailable_bytes",
  "node_memory_MemFree_bytes",
  "node_procs_blocked",
  "node_procs_running",
];

/** What each host reports: 8 counters of one metric, and 12 gauges. */
export const corpusSeries: readonly CorpusSeries[] = [
  ...cpuModes.map((mode) => ({
    name: "node_cpu_seconds_total",
    labels: [{ name: "mode", value: mode }],
    kind: Kind.counter,
  })),
  ...gauges.map((name) => ({ name, labels: [], kind: Kind.gauge })),
];

export function hostName(host: number): string {
  return `web-${String(host).padStart(5, "0")}`;
}

/** The values of one host, report by report: the same for every run. */
export class HostValues {
  readonly #random: () => number;
  readonly #last = new Float64Array(corpusSeries.length);

  constructor(host: number) {
    this.#random = createRandom(host + 1);
    for (let i = 0; i < this.#last.length; i++) this.#last[i] = Math.floor(1e4 * this.#random());
  }

  /** Returns the values of the next report. The array is overwritten by the following call. */
  next(): Float64Array {
    const values = this.#last;
    for (let i = 0; i < values.length; i++) {
      const random = this.#random();
      // Counters grow in hundredths of a second. Gauges do a random walk in whole numbers, and sometimes stay unchanged.
      if (i < cpuModes.length) values[i] = Math.round(100 * values[i]! + 1_500 * random) / 100;
      else if (random < 0.7) values[i] = Math.max(0, values[i]! + Math.floor(200 * random) - 70);
    }
    return values;
  }
}
