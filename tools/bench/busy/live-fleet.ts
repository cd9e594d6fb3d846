import { encodeLabels, snappyLiteral, varint } from "../queries/fleet/load.ts";
import { instanceOf, seriesPerHost, templates } from "../queries/fleet/workload.ts";
import { createRandom } from "../random.ts";

export const scrapeIntervalMs = 15_000;
export const samplesPerWrite = 2_000;

/** The metrics whose values are recorded, so that responses can be checked. A host has one series of each. */
const recordedMetrics = ["node_filesystem_avail_bytes", "node_memory_MemAvailable_bytes"] as const;
export type RecordedMetric = (typeof recordedMetrics)[number];

/** A `Sample` field with room for a double and for a timestamp, whose varint has six bytes until the year 2109. */
const emptySample = Buffer.from([0x12, 16, 0x09, ...Buffer.alloc(8), 0x10, ...Buffer.alloc(6)]);
/** How far the value and the timestamp are from the end of an encoded series. */
const fromEnd = { value: 15, timestamp: 6 } as const;

interface Host {
  /** One encoded scrape, which also holds the current values. */
  readonly scrape: Buffer;
  /** Where each series begins, and where the last one ends. */
  readonly offsets: Uint32Array;
  readonly recorded: Readonly<Record<RecordedMetric, number[]>>;
}

/**
 * Generates the remote writes of a Prometheus that scrapes a fleet. Each host's scrape is encoded once and then changed in place,
 * because the generator shares its cores with the server.
 */
export class LiveFleet {
  readonly instances: readonly string[];
  readonly #hosts: readonly Host[];
  readonly #recordedAs = templates.map(({ labels }) =>
    recordedMetrics.find((name) => name === labels.get("__name__")),
  );
  readonly #random = createRandom(1);
  readonly #intervalMs: number;
  readonly #scale: number;
  #samples = 0;

  constructor(
    hosts: number,
    { intervalMs = scrapeIntervalMs, decimals = 0 }: { intervalMs?: number; decimals?: number } = {},
  ) {
    this.#intervalMs = intervalMs;
    this.#scale = 10 ** decimals;
    this.instances = Array.from({ length: hosts }, (_, host) => instanceOf(host));
    // Labels that differ between hosts are represented by their names.
    const layouts = templates.map(({ labels }) =>
      Array.from(labels.with("instance", "?").with("job", "node").with("region", "?"), ([name, value]) =>
        name === "instance" || name === "region" ? name : encodeLabels([[name, value]]),
      ),
    );
    this.#hosts = this.instances.map((_, host) => createHost(host, layouts));
  }

  get writeIntervalMs(): number {
    return (this.#intervalMs * samplesPerWrite) / (this.#hosts.length * seriesPerHost);
  }

  /**
   * Returns the body of the next request.
   *
   * @param firstScrapeMs - the timestamp of the first host's first scrape
   */
  nextWrite(firstScrapeMs: number, samples: number = samplesPerWrite): Buffer {
    const parts: Buffer[] = [];
    for (const end = this.#samples + samples; this.#samples < end; ) {
      const scrapes = Math.floor(this.#samples / seriesPerHost);
      const from = this.#samples % seriesPerHost;
      const to = Math.min(seriesPerHost, from + end - this.#samples);
      const timeMs = firstScrapeMs + Math.floor((scrapes * this.#intervalMs) / this.#hosts.length);
      parts.push(this.#advance(this.#hosts[scrapes % this.#hosts.length]!, from, to, timeMs));
      this.#samples += to - from;
    }
    return snappyLiteral(...parts);
  }

  /** Returns all values of a metric that were generated for an instance. */
  sentValues(instance: string, metric: RecordedMetric): readonly number[] {
    return this.#hosts[this.instances.indexOf(instance)]?.recorded[metric] ?? [];
  }

  /** Writes the next samples of a range of series, and returns their bytes. */
  #advance({ scrape, offsets, recorded }: Host, from: number, to: number, timeMs: number): Buffer {
    const time = varint(timeMs);
    for (let index = from; index < to; index++) {
      const end = offsets[index + 1]!;
      for (let i = 0; i < time.length; i++) scrape[end - fromEnd.timestamp + i] = time[i]!;
      const { behaviour, changeIn15s } = templates[index]!;
      if (behaviour === "constant") continue;
      const change = changeIn15s * (this.#random() + (behaviour === "counter" ? 0.5 : -0.5));
      const exact = scrape.readDoubleLE(end - fromEnd.value) + change;
      const value = Math.abs(Math.round(exact * this.#scale) / this.#scale);
      scrape.writeDoubleLE(value, end - fromEnd.value);
      const metric = this.#recordedAs[index];
      if (metric !== undefined) recorded[metric].push(value);
    }
    return scrape.subarray(offsets[from], offsets[to]);
  }
}

function createHost(host: number, layouts: readonly (readonly (Buffer | "instance" | "region")[])[]): Host {
  const own = {
    instance: encodeLabels([["instance", instanceOf(host)]]),
    region: encodeLabels([["region", `r${host % 5}`]]),
  };
  const offsets = new Uint32Array(seriesPerHost + 1);
  const series = layouts.map((layout, index) => {
    const fields = [...layout.map((label) => (typeof label === "string" ? own[label] : label)), emptySample];
    const length = fields.reduce((sum, field) => sum + field.length, 0);
    const bytes = Buffer.concat([varint(0x0a), varint(length), ...fields]);
    bytes.writeDoubleLE(templates[index]!.value, bytes.length - fromEnd.value);
    offsets[index + 1] = offsets[index]! + bytes.length;
    return bytes;
  });
  const recorded = { node_filesystem_avail_bytes: [], node_memory_MemAvailable_bytes: [] };
  return { scrape: Buffer.concat(series), offsets, recorded };
}
