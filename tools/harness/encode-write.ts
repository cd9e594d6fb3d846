/** A series that a test sends. Its labels are encoded in the given order. */
export interface SentSeries {
  readonly labels: Readonly<Record<string, string>>;
  readonly samples: readonly (readonly [timestampMs: number, value: number])[];
  /** Whether it has a native histogram as well. */
  readonly histogram?: boolean;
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
    series.map(({ labels, samples, histogram = false }) =>
      block(1, [
        ...Object.entries(labels).map(([name, value]) => block(1, [text(1, name), text(2, value)])),
        ...samples.map(encodeSample),
        ...(histogram ? [block(4, [])] : []),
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
    ...series.map(({ labels, samples, histogram = false, metadata }) =>
      block(5, [
        block(
          1,
          Object.entries(labels)
            .flat()
            .map((part) => varint(symbols.indexOf(part))),
        ),
        ...samples.map(encodeSample),
        ...(histogram ? [block(3, [])] : []),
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

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(rest)]);
}

function text(field: number, value: string): Buffer {
  return block(field, [Buffer.from(value)]);
}

function block(field: number, parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of((field << 3) | 2), varint(content.length), content]);
}
