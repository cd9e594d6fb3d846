import { create, toBinary } from "@bufbuild/protobuf";
import { Kind, ReportSchema } from "@mon/proto";
import fc from "fast-check";
import type { PlainLabel, PlainReport, PlainSample, PlainText } from "../../src/plain-report.ts";

/** A sample as tests write it. */
export interface TestSample {
  readonly name: string;
  readonly value: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly kind?: Kind;
  readonly flags?: number;
}

/** The encoded report, samples and labels in the order given. */
export function encodeReport(
  hostId: string,
  timestampMs: number | bigint,
  samples: readonly TestSample[],
): Uint8Array {
  return toBinary(
    ReportSchema,
    create(ReportSchema, {
      hostId,
      timestampMs: BigInt(timestampMs),
      samples: samples.map(({ name, value, labels = {}, kind = Kind.UNSPECIFIED, flags = 0 }) => ({
        name,
        value,
        kind,
        flags,
        labels: Object.entries(labels).map(([label, text]) => ({ name: label, value: text })),
      })),
    }),
  );
}

/** The report with a `time` after its samples; whatever `timestamp_ms` it has stays. */
export function withTime(report: Uint8Array, timeMs: number): Uint8Array {
  const seconds = Math.floor(timeMs / 1_000);
  const time = { seconds: BigInt(seconds), nanos: (timeMs - seconds * 1_000) * 1_000_000 };
  return Uint8Array.from([...report, ...toBinary(ReportSchema, create(ReportSchema, { time }))]);
}

/** The encoded report of plain values. */
export function encodePlain({ hostId, timestampMs, time, samples }: PlainReport): Uint8Array {
  const sent = samples.map(({ name, value, labels = [], kind = 0, flags = 0 }) => ({
    name: textOf(name),
    value,
    kind: kind as Kind,
    flags,
    labels: (labels as readonly PlainLabel[]).map((label) => ({
      name: textOf(label.name),
      value: textOf(label.value),
    })),
  }));
  const report = { hostId, timestampMs: BigInt(timestampMs), samples: sent, ...(time && { time }) };
  return toBinary(ReportSchema, create(ReportSchema, report));
}

function textOf(text: PlainText): string {
  return typeof text === "string" ? text : Buffer.from(text.bytes).toString("utf8", text.start, text.end);
}

/** Returns the string itself, or a range of a larger buffer that holds it. */
function asSent(text: string, isRange: boolean): PlainText {
  if (!isRange) return text;
  const bytes = Buffer.from(`<${text}>`);
  return { bytes, start: 1, end: bytes.length - 1 };
}

const labelName = fc.constantFrom(
  "a",
  "b",
  "device",
  "__bad",
  "x9",
  "é",
  "",
  "cpu_mode",
  "cpu.mode",
  "cpu-mode",
);
const sample = fc.record({
  name: fc.oneof(
    { weight: 8, arbitrary: fc.constantFrom("cpu", "cpu_total", "disk_bytes", "a", "b:c", "net_io") },
    { weight: 1, arbitrary: fc.constantFrom("disk.bytes", "net/io", "cpu-total.total", "system.uptime") },
    { weight: 1, arbitrary: fc.constantFrom("", "9x", "a b", "é", "n".repeat(1_025)) },
  ),
  value: fc.oneof({ weight: 6, arbitrary: fc.double({ noNaN: true, noDefaultInfinity: true }) }, fc.double()),
  labels: fc.oneof(
    { weight: 6, arbitrary: fc.constant({}) },
    {
      weight: 4,
      arbitrary: fc.dictionary(labelName, fc.string({ unit: "binary", maxLength: 12 }), { maxKeys: 4 }),
    },
  ),
  kind: fc.constantFrom(0, 1, 2, 1, 2, 7) as fc.Arbitrary<Kind>,
  flags: fc.constantFrom(0, 0, 0, 0, 1, 3, 0xffffffff),
});

/** Reports of plain values: some samples with a fault, some twice, labels in any order. */
export function arbitraryPlainReport(nowMs: number): fc.Arbitrary<PlainReport> {
  const text = fc.string({ unit: "binary", maxLength: 12 });
  const label = fc
    .tuple(labelName, text, fc.boolean())
    .map(([name, value, isRange]) => ({ name: asSent(name, isRange), value: asSent(value, isRange) }));
  const labels = fc.option(fc.array(label, { maxLength: 4 }), { nil: undefined });
  const plain = fc
    .tuple(sample, labels, fc.boolean())
    .map(([{ labels: _, name, ...rest }, list, isRange]): PlainSample => {
      return { ...rest, name: asSent(name, isRange), ...(list && { labels: list }) };
    });
  return fc.record({
    hostId: fc.oneof(
      { weight: 9, arbitrary: fc.constantFrom("web-1", "db.2", "h") },
      fc.constantFrom("", "-x", "é", "h".repeat(129)),
    ),
    timestampMs: fc.oneof(
      { weight: 9, arbitrary: fc.integer({ min: nowMs - 3_600_000, max: nowMs }) },
      fc.constantFrom(
        0,
        1,
        nowMs - 8 * 86_400_000,
        nowMs + 700_000,
        Math.floor(nowMs / 1_000),
        nowMs * 1_000,
        BigInt(nowMs) * 1_000_000n - 1n,
      ),
    ),
    time: fc.option(
      fc.record({
        seconds: fc.constantFrom(BigInt(Math.floor(nowMs / 1_000)), -1n),
        nanos: fc.constantFrom(0, 999_999_999),
      }),
      { nil: undefined, freq: 1 },
    ),
    samples: fc.array(plain, { maxLength: 8 }),
  });
}

const goodSample = fc.record({
  name: fc.constantFrom("cpu", "cpu_total", "disk_bytes", "a", "b:c", "net_io"),
  value: fc.double({ noNaN: true, noDefaultInfinity: true }),
  labels: fc.dictionary(
    fc.constantFrom("a", "b", "cpu_mode", "device"),
    fc.string({ unit: "grapheme", maxLength: 12 }),
    {
      maxKeys: 3,
    },
  ),
  kind: fc.constantFrom(0, 1, 2) as fc.Arbitrary<Kind>,
});

/** Samples by name, their labels by name. */
function sorted(samples: readonly TestSample[]): TestSample[] {
  return samples
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map((one) => ({ ...one, labels: Object.fromEntries(Object.entries(one.labels ?? {}).sort()) }));
}

/** Encoded reports, half of them good and in canonical order. */
export function arbitraryReport(nowMs: number): fc.Arbitrary<Uint8Array> {
  const wild = fc.record({
    hostId: fc.oneof(
      { weight: 9, arbitrary: fc.constantFrom("web-1", "db.2", "h") },
      fc.constantFrom("", "-x", "a b", "h".repeat(129)),
    ),
    timestampMs: fc.oneof(
      { weight: 9, arbitrary: fc.integer({ min: nowMs - 3_600_000, max: nowMs }) },
      fc.constantFrom(0, 1, nowMs - 8 * 86_400_000, nowMs + 700_000, Math.floor(nowMs / 1_000)),
    ),
    samples: fc.array(sample, { minLength: 0, maxLength: 8 }),
    timeMs: fc.option(fc.integer({ min: nowMs - 3_600_000, max: nowMs }), { nil: undefined }),
  });
  const good = fc.record({
    hostId: fc.constantFrom("web-1", "db.2", "h"),
    timestampMs: fc.integer({ min: nowMs - 3_600_000, max: nowMs }),
    samples: fc
      .uniqueArray(goodSample, { minLength: 1, maxLength: 6, selector: ({ name }) => name })
      .map(sorted),
    timeMs: fc.constant(undefined),
  });
  return fc.oneof(wild, good).map(({ hostId, timestampMs, samples, timeMs }) => {
    const report = encodeReport(hostId, timestampMs, samples);
    return timeMs === undefined ? report : withTime(report, timeMs);
  });
}

const oddFields = fc.constantFrom(
  [],
  // Unknown fields: 15 as a varint, 16 as a text, 17 as a group that holds field 1.
  [0x78, 0xff, 0x01],
  [0x82, 0x01, 0x02, 0x41, 0x42],
  [0x8b, 0x01, 0x08, 0x01, 0x8c, 0x01],
  // Parts of a `time`: its seconds, and −1 nanoseconds.
  [0x22, 0x02, 0x08, 0x05],
  [0x22, 0x0b, 0x10, ...Array<number>(9).fill(0xff), 0x01],
);

/** Encoded reports, some of them concatenated from parts that Protobuf merges, with unusual fields after each part. */
export function arbitraryMessage(nowMs: number): fc.Arbitrary<Uint8Array> {
  const report = arbitraryReport(nowMs);
  const parts = fc.array(fc.tuple(report, oddFields), { minLength: 1, maxLength: 3 });
  return fc.oneof(
    { weight: 3, arbitrary: report },
    parts.map((all) => Uint8Array.from(all.flatMap(([part, odd]) => [...part, ...odd]))),
  );
}

/** Successive reports of one sender: the same series in the same order, with few changed values. */
export function arbitraryProgram(nowMs: number): fc.Arbitrary<Uint8Array[]> {
  const value = fc.oneof(
    { weight: 12, arbitrary: fc.double({ min: -10, max: 2e6, noNaN: true }) },
    fc.constantFrom(0, -0, Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY),
  );
  const series = fc
    .tuple(
      fc.uniqueArray(fc.oneof({ weight: 12, arbitrary: goodSample }, sample), {
        minLength: 1,
        maxLength: 6,
        selector: (one) => JSON.stringify([one.name, one.labels]),
      }),
      fc.constantFrom("sorted", "sorted", "as they come"),
    )
    .map(([samples, order]) => (order === "sorted" ? sorted(samples) : samples));
  return series.chain((samples) =>
    fc.array(
      fc
        .tuple(
          fc.constantFrom("web-1", "db.2", "h"),
          fc.oneof(
            { weight: 9, arbitrary: fc.integer({ min: nowMs - 3_600_000, max: nowMs }) },
            fc.constantFrom(0, nowMs - 8 * 86_400_000, Math.floor(nowMs / 1_000)),
          ),
          fc.array(fc.option(value), { minLength: samples.length, maxLength: samples.length }),
        )
        .map(([hostId, timestampMs, values]) =>
          encodeReport(
            hostId,
            timestampMs,
            samples.map((one, i) => ({ ...one, value: values[i] ?? (one.value || 1) })),
          ),
        ),
      { minLength: 2, maxLength: 8 },
    ),
  );
}
