import { encodeSamples } from "../writes/fleet.ts";
import type { Shape } from "./shapes.ts";

/** A sample of one of a source's series. */
export interface ShapeSample {
  readonly source: number;
  readonly index: number;
  /** The number of the series among those of all sources. */
  readonly series: number;
  readonly timestampMs: number;
  readonly value: number;
}

/** The samples of one request, and the queue that sends it. */
export interface ShapeRequest {
  readonly shard: number;
  readonly samples: readonly ShapeSample[];
}

export const shards = 4;
const samplesPerRequest = 2_000;
/** A source with up to this many series stays in one request, as a gateway sends it. A larger one is divided as by Prometheus. */
const undividedMax = 20;
const seriesBytesMax = 256;

/** Numbers the series of a shape, and cuts its rounds into requests. */
export class ShapeRequests {
  readonly shape: Shape;
  /** The number of each source's first series. */
  readonly #firsts: number[] = [0];
  /** The encoded labels of all series, and where those of each start. */
  readonly #labels: Buffer;
  readonly #starts: Uint32Array;

  constructor(shape: Shape) {
    this.shape = shape;
    for (let source = 0; source < shape.sources; source++)
      this.#firsts.push(this.#firsts[source]! + shape.sizeOf(source));
    this.#labels = Buffer.allocUnsafe(seriesBytesMax * this.#firsts.at(-1)!);
    this.#starts = new Uint32Array(this.#firsts.at(-1)! + 1);
    for (let source = 0, series = 0; source < shape.sources; source++) {
      for (let index = 0; index < shape.sizeOf(source); index++, series++) {
        const labels = {
          __name__: shape.metrics[shape.metricOf(source, index)]!,
          ...shape.labelsOf(source, index),
        };
        const fields = Object.entries(labels)
          .sort(([a], [b]) => (a < b ? -1 : 1))
          .map(([name, value]) => fieldOf(0x0a, fieldOf(0x0a, name) + fieldOf(0x12, value)));
        const start = this.#starts[series]!;
        this.#starts[series + 1] = start + this.#labels.write(fields.join(""), start, "latin1");
      }
    }
  }

  /** Yields the requests of a round, each as soon as it is full. */
  *of(round: number, startMs: number, intervalMs: number): Generator<ShapeRequest, void> {
    const { shape } = this;
    const open = Array.from({ length: shards }, (): ShapeSample[] => []);
    for (let source = 0; source < shape.sources; source++) {
      const time = shape.timeOf(source, round);
      if (time === undefined) continue;
      const timestampMs = startMs + Math.floor(time * intervalMs);
      const size = shape.sizeOf(source);
      for (let index = 0, series = this.#firsts[source]!; index < size; index++, series++) {
        const shard = (size <= undividedMax ? source : series) % shards;
        const sample = { source, index, series, timestampMs, value: 1 + (series % 97) + round };
        if (open[shard]!.push(sample) === samplesPerRequest) yield { shard, samples: open[shard]!.splice(0) };
      }
    }
    for (const [shard, samples] of open.entries()) if (samples.length > 0) yield { shard, samples };
  }

  /** Encodes samples as an uncompressed request of remote write 1.0. */
  encode(samples: readonly ShapeSample[]): Buffer {
    return encodeSamples(samples, (series) =>
      this.#labels.subarray(this.#starts[series], this.#starts[series + 1]),
    );
  }
}

/** Encodes a field of fewer than 128 bytes, as Latin-1. */
function fieldOf(tag: number, content: string): string {
  return String.fromCharCode(tag, content.length) + content;
}
