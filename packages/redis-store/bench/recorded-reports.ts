import { readFileSync } from "node:fs";
import { zstdDecompressSync } from "node:zlib";
import { blockMs, blockStart, type Fragment, fragmentFromSamples, type Series, seriesKey } from "@mon/store";

/** Readings of a real machine, as `tools/bench/record.ts` writes them. */
interface Recording {
  readonly timestampsMs: readonly number[];
  readonly series: readonly (Series & { readonly values: readonly number[] })[];
}

/** The number of reports of a host in a block: one every 15 seconds for an hour. */
export const reportsPerBlock = 240;

/** The recording has one reading a second for 26 minutes. A block uses every sixth, starting at one of several offsets. */
const stride = 6;
const beginnings = [0, 20, 40, 60, 80, 100];

/** The ten metrics that an operator would look at first. All of them change over time. */
const firstLook = new Set([
  "system_cpu_load_average_1m",
  'system_cpu_utilization_ratio{cpu_mode="system"}',
  'system_cpu_utilization_ratio{cpu_mode="user"}',
  'system_disk_io_bytes_total{disk_io_direction="read",system_device="vda"}',
  'system_disk_io_bytes_total{disk_io_direction="write",system_device="vda"}',
  'system_memory_usage_bytes{system_memory_state="cached"}',
  'system_memory_usage_bytes{system_memory_state="used"}',
  'system_network_io_bytes_total{network_interface_name="eth0",network_io_direction="receive"}',
  'system_network_io_bytes_total{network_interface_name="eth0",network_io_direction="transmit"}',
  'system_process_count{process_state="sleeping"}',
]);

/** A report, and its offset from the first report of its block. */
interface Reading {
  readonly afterMs: number;
  readonly fragment: Fragment;
}

/** Reports that were recorded on a real machine, with 10 or 100 metrics. */
export class RecordedReports {
  readonly reportBytes: number;
  readonly #blocks: readonly (readonly Reading[])[];

  constructor(metrics: 10 | 100) {
    const file = readFileSync(new URL("../../store/bench/fixtures/host.json.zst", import.meta.url));
    const { timestampsMs, series } = JSON.parse(zstdDecompressSync(file).toString()) as Recording;
    const chosen =
      metrics === 10 ? series.filter((one) => firstLook.has(seriesKey(one))) : series.slice(0, metrics);
    if (chosen.length !== metrics) throw new Error(`expected ${metrics} series, got ${chosen.length}`);
    this.#blocks = beginnings.map((begin) =>
      Array.from({ length: reportsPerBlock }, (_, i) => {
        const at = begin + i * stride;
        const samples = chosen.map(({ name, labels, kind, values }) => {
          return { name, labels, kind, value: values[at]!, flags: 0 };
        });
        const afterMs = timestampsMs[at]! - timestampsMs[begin]!;
        return { afterMs, fragment: fragmentFromSamples("recorded", afterMs, samples) };
      }),
    );
    this.reportBytes = this.#blocks[0]![0]!.fragment.bytes.length;
  }

  /** Yields a host's reports block by block, starting with the block that contains `sinceMs`. */
  *of(hostId: string, sinceMs: number, blocks: number): Generator<Fragment[]> {
    const firstMs = blockStart(hostId, sinceMs);
    for (let block = 0; block < blocks; block++) {
      const startMs = firstMs + block * blockMs;
      yield this.#blocks[block % this.#blocks.length]!.map(({ afterMs, fragment }) => ({
        ...fragment,
        hostId,
        timestampMs: startMs + afterMs,
      }));
    }
  }
}
