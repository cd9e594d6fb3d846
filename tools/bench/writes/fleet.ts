import { Labels } from "@mon/promql";
import { encodeLabels, varint } from "../queries/fleet/load.ts";
import { templates } from "../queries/fleet/workload.ts";
import { createRandom } from "../random.ts";

/** A series by its number in the fleet, and one of its samples. */
export interface NumberedSample {
  readonly series: number;
  readonly timestampMs: number;
  readonly value: number;
}

type Template = Pick<(typeof templates)[number], "labels" | "behaviour" | "value" | "changeIn15s">;

function ownSeries(name: string, value: number, changeIn15s = 0): Template {
  const behaviour = changeIn15s === 0 ? "constant" : "gauge";
  return { labels: Labels.from([["__name__", name]]), behaviour, value, changeIn15s };
}

/** The series of a node_exporter, followed by those that Prometheus adds to each scrape. */
const scraped: readonly Template[] = [
  ...templates,
  ownSeries("up", 1),
  ownSeries("scrape_duration_seconds", 0.02, 0.01),
  ownSeries("scrape_samples_scraped", templates.length),
  ownSeries("scrape_samples_post_metric_relabeling", templates.length),
  ownSeries("scrape_series_added", 0),
];

export const seriesPerHost: number = scraped.length;

/** Hosts whose series are numbered in the order in which Prometheus would create them. */
export class NumberedFleet {
  readonly #labels: readonly Buffer[];
  readonly #values: Float64Array;
  readonly #random = createRandom(1);

  constructor(hosts: number) {
    this.#labels = Array.from({ length: hosts }, (_, host) => labelsOfHost(host)).flat();
    this.#values = Float64Array.from(this.#labels, (_, series) => scraped[series % seriesPerHost]!.value);
  }

  /** Returns the next samples of a host, in the order of its exporter. */
  scrape(host: number, timestampMs: number): NumberedSample[] {
    return scraped.map((template, index) => {
      const series = host * seriesPerHost + index;
      const value = this.#nextValue(template, this.#values[series]!);
      this.#values[series] = value;
      return { series, timestampMs, value };
    });
  }

  /** Encodes samples as an uncompressed request of remote write 1.0. */
  encode(samples: readonly NumberedSample[]): Buffer {
    return encodeSamples(samples, (series) => this.#labels[series]!);
  }

  #nextValue({ behaviour, value: first, changeIn15s }: Template, value: number): number {
    if (behaviour === "constant") return value;
    const change =
      behaviour === "counter"
        ? changeIn15s * (0.7 + 0.6 * this.#random())
        : changeIn15s * (this.#random() - 0.5) + (first - value) / 50;
    const scale = Number.isInteger(first) && Number.isInteger(changeIn15s) ? 1 : 100;
    return Math.round(Math.abs(value + change) * scale) / scale;
  }
}

/** Encodes samples as an uncompressed request of remote write 1.0, given the encoded labels of their series. */
export function encodeSamples(
  samples: readonly NumberedSample[],
  labelsOf: (series: number) => Buffer,
): Buffer {
  // The tags, the lengths, a value and a timestamp take at most this much.
  const sampleBytesMax = 32;
  const size = samples.reduce((sum, { series }) => sum + labelsOf(series).length + sampleBytesMax, 0);
  const body = Buffer.allocUnsafe(size);
  let at = 0;
  let time = { timestampMs: -1, bytes: varint(0) };
  for (const { series, timestampMs, value } of samples) {
    if (timestampMs !== time.timestampMs) time = { timestampMs, bytes: varint(timestampMs) };
    const labels = labelsOf(series);
    // Protobuf leaves out a value of 0.
    const sampleBytes = (value === 0 ? 1 : 10) + time.bytes.length;
    const seriesBytes = labels.length + 2 + sampleBytes;
    body[at++] = 0x0a;
    if (seriesBytes > 0x7f) body[at++] = (seriesBytes & 0x7f) | 0x80;
    body[at++] = seriesBytes > 0x7f ? seriesBytes >> 7 : seriesBytes;
    body.set(labels, at);
    at += labels.length;
    body[at++] = 0x12;
    body[at++] = sampleBytes;
    if (value !== 0) at = body.writeDoubleLE(value, body.writeUInt8(0x09, at));
    body[at++] = 0x10;
    for (const byte of time.bytes) body[at++] = byte;
  }
  return body.subarray(0, at);
}

const encodedLabels = new Map<string, Buffer>();

/** Returns the encoded labels of each series of a host. */
function labelsOfHost(host: number): Buffer[] {
  const instance = `127.1.${host >> 8}.${host & 255}:9100`;
  return scraped.map(({ labels }) => {
    const all = labels
      .with("instance", instance)
      .with("job", "node")
      .with("region", `r${host % 5}`);
    return Buffer.concat(
      Array.from(all, (label) => {
        const key = label.join("=");
        if (!encodedLabels.has(key)) encodedLabels.set(key, encodeLabels([label]));
        return encodedLabels.get(key)!;
      }),
    );
  });
}
