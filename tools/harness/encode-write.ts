import type { Histogram, HistogramSample } from "@mon/promql/histograms";

/** A series that a test sends. Its labels are encoded in the given order. */
export interface SentSeries {
  readonly labels: Readonly<Record<string, string>>;
  readonly samples: readonly (readonly [timestampMs: number, value: number])[];
  /** Native histograms. One whose counts are all whole numbers is sent as an integer histogram. */
  readonly histograms?: readonly HistogramSample[];
  /** Sent by version 2 only. */
  readonly metadata?: Description;
}

interface Description {
  readonly type: number;
  readonly help: string;
  readonly unit: string;
}

/** A `prometheus.WriteRequest` that describes one metric family. */
export function encodeFamily(name: string, { type, help, unit }: Description): Buffer {
  return block(3, [Buffer.of(0x08, type), text(2, name), text(4, help), text(5, unit)]);
}

/** A `prometheus.WriteRequest`. */
export function encodeWrite(series: readonly SentSeries[]): Buffer {
  return Buffer.concat(
    series.map(({ labels, samples, histograms = [] }) =>
      block(1, [
        ...Object.entries(labels).map(([name, value]) => block(1, [text(1, name), text(2, value)])),
        ...samples.map(encodeSample),
        ...histograms.map((sample) => block(4, histogramFields(sample))),
      ]),
    ),
  );
}

/** An `io.prometheus.write.v2.Request`. */
export function encodeWrite2(series: readonly SentSeries[]): Buffer {
  const textsOf = ({ labels, metadata }: SentSeries): string[] =>
    Object.entries(labels)
      .flat()
      .concat(metadata === undefined ? [] : [metadata.help, metadata.unit]);
  const symbols = ["", ...new Set(series.flatMap(textsOf))];
  const encodeMetadata = ({ type, help, unit }: Description): Buffer =>
    block(5, [0x08, type, 0x18, symbols.indexOf(help), 0x20, symbols.indexOf(unit)].map(varint));
  return Buffer.concat([
    ...symbols.map((symbol) => text(4, symbol)),
    ...series.map(({ labels, samples, histograms = [], metadata }) =>
      block(5, [
        block(
          1,
          Object.entries(labels)
            .flat()
            .map((part) => varint(symbols.indexOf(part))),
        ),
        ...samples.map(encodeSample),
        ...histograms.map((sample) => block(3, histogramFields(sample))),
        ...(metadata === undefined ? [] : [encodeMetadata(metadata)]),
      ]),
    ),
  ]);
}

/** A request as a Snappy block of one literal, which needs no compressor. */
export function snappyLiteral(request: Buffer): Buffer {
  const head = Buffer.of(0xfc, 0, 0, 0, 0);
  head.writeUInt32LE(request.length - 1, 1);
  return Buffer.concat([varint(request.length), head, request]);
}

function encodeSample([timestampMs, value]: readonly [number, number]): Buffer {
  const double = Buffer.alloc(9);
  double[0] = 0x09;
  double.writeDoubleLE(value, 1);
  return block(2, [double, Buffer.of(0x10), varint(timestampMs)]);
}

function histogramFields({ timestampMs, histogram }: HistogramSample): Buffer[] {
  const { layout, count, zeroCount, buckets } = histogram;
  const { length } = layout.positiveIndexes;
  const isInteger = [count, zeroCount, ...buckets].every(Number.isSafeInteger);
  const countField = (field: number, value: number): Buffer =>
    isInteger ? integer(field, value) : double(field + 1, value);
  const side = (field: number, indexes: readonly number[], counts: readonly number[]): Buffer[] => [
    ...spanFields(field, indexes),
    isInteger ? deltasField(field + 1, counts) : block(field + 2, [doubles(counts)]),
  ];
  return [
    countField(1, count),
    double(3, histogram.sum),
    integer(4, zigzag(layout.schema)),
    double(5, layout.zeroThreshold),
    countField(6, zeroCount),
    ...side(8, layout.negativeIndexes, buckets.slice(length)),
    ...side(11, layout.positiveIndexes, buckets.slice(0, length)),
    integer(14, histogram.resetHint),
    integer(15, timestampMs),
    block(16, [doubles(layout.customBounds)]),
  ];
}

/** An integer histogram without labels, as a target exposes it: a delimited `io.prometheus.client.MetricFamily`. */
export function encodeScrapedHistogram(
  name: string,
  { layout, count, sum, zeroCount, buckets }: Histogram,
): Buffer {
  const { length } = layout.positiveIndexes;
  const histogram = block(7, [
    integer(1, count),
    double(2, sum),
    integer(5, zigzag(layout.schema)),
    double(6, layout.zeroThreshold),
    integer(7, zeroCount),
    ...spanFields(9, layout.negativeIndexes),
    deltasField(10, buckets.slice(length)),
    ...spanFields(12, layout.positiveIndexes),
    deltasField(13, buckets.slice(0, length)),
  ]);
  const family = Buffer.concat([text(1, name), integer(3, 4), block(4, [histogram])]);
  return Buffer.concat([varint(family.length), family]);
}

function spanFields(field: number, indexes: readonly number[]): Buffer[] {
  const starts = [...indexes.keys()].filter((i) => indexes[i - 1] !== indexes[i]! - 1);
  return starts.map((start, span) => {
    const offset = indexes[start]! - (indexes[start - 1] ?? -1) - 1;
    return block(field, [
      integer(1, zigzag(offset)),
      integer(2, (starts[span + 1] ?? indexes.length) - start),
    ]);
  });
}

function deltasField(field: number, counts: readonly number[]): Buffer {
  // The benchmark encodes too many buckets to give each a buffer.
  const bytes: number[] = [];
  for (let i = 0; i < counts.length; i++)
    pushVarint(bytes, zigzag(counts[i]! - (i === 0 ? 0 : counts[i - 1]!)));
  return block(field, [Buffer.from(bytes)]);
}

function zigzag(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * value;
}

function integer(field: number, value: number): Buffer {
  return Buffer.concat([Buffer.of(field << 3), varint(value)]);
}

function double(field: number, value: number): Buffer {
  return Buffer.concat([Buffer.of((field << 3) | 1), doubles([value])]);
}

function doubles(values: readonly number[]): Buffer {
  return Buffer.from(Float64Array.from(values).buffer);
}

function varint(value: number): Buffer {
  const bytes: number[] = [];
  pushVarint(bytes, value);
  return Buffer.from(bytes);
}

/** A negative number takes ten bytes, as its 64-bit two's complement. */
function pushVarint(bytes: number[], value: number): void {
  let rest = value;
  for (let i = 0; i < 9 && (rest < 0 || rest >= 0x80); i++, rest = Math.floor(rest / 0x80))
    bytes.push((rest & 0x7f) | 0x80);
  bytes.push(rest < 0 ? 1 : rest);
}

function text(field: number, value: string): Buffer {
  return block(field, [Buffer.from(value)]);
}

function block(field: number, parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([
    field < 16 ? Buffer.of((field << 3) | 2) : varint((field << 3) | 2),
    varint(content.length),
    content,
  ]);
}
