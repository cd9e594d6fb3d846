import { fromBinary } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { SampleSchema } from "@mon/proto";
import type { EncodedReport } from "./session.ts";

/** The kind of a series: a gauge goes up and down, a counter only up until a restart. */
export type SampleKind = "gauge" | "counter";

/** One measurement. */
export interface SampleInput {
  /** Metric name, `[a-zA-Z_:][a-zA-Z0-9_:]*`, unit last: `http_requests_total`, `queue_bytes`. */
  readonly name: string;
  /** In the unit that the name ends with. */
  readonly value: number;
  /** Labels that tell this series from others of the same name and host. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Default: none, which brokers treat as a gauge. */
  readonly kind?: SampleKind | undefined;
  /** If true, the sample is a stale marker, which ends its series in queries, and `value` is ignored. Default false. */
  readonly stale?: boolean | undefined;
}

/** A sample whose labels may also be a list and whose kind a number, as in `@mon/proto` and `@mon/store`. */
export interface AnySampleInput extends Pick<SampleInput, "name" | "value" | "stale"> {
  readonly labels?: SampleInput["labels"] | readonly { readonly name: string; readonly value: string }[];
  readonly kind?: SampleInput["kind"] | 0 | 1 | 2;
}

/** The samples of one host at one time. */
export interface ReportInput<Sample extends AnySampleInput = SampleInput> {
  /** The host, `[A-Za-z0-9][A-Za-z0-9._-]{0,127}`. */
  readonly hostId: string;
  /** Milliseconds since the Unix epoch, truncated to an integer, or a Date. Default: now. */
  readonly timestampMs?: number | Date | undefined;
  /** At least one; a series may appear once. */
  readonly samples: readonly Sample[];
  /**
   * Whether the samples were scraped from a Prometheus exporter. A broker then checks them as it checks remote write, and stores
   * NaN and infinities. Default false.
   */
  readonly scraped?: boolean | undefined;
}

const kinds: ReadonlyMap<AnySampleInput["kind"], number> = new Map<AnySampleInput["kind"], number>([
  [undefined, 0],
  ["gauge", 1],
  ["counter", 2],
  [0, 0],
  [1, 1],
  [2, 2],
]);

/** Prometheus's stale marker is a NaN with these bits, which a JavaScript number does not preserve. */
export const staleMarkerBits = 0x7ff0000000000002n;

type LabelEntry = readonly [name: string, value: string];

interface SortableSample {
  readonly sample: AnySampleInput;
  readonly kind: number;
  readonly labels: readonly LabelEntry[];
}

/**
 * Encodes a report as `mon.v1.Report` in canonical form (rule R2): labels sorted by name, samples by name and labels,
 * both bytewise, defaults left out. A broker copies such bytes instead of encoding them again.
 *
 * Only types are checked here. The broker checks names, limits and timestamps, and gives exact reasons.
 *
 * @throws {TypeError} that names the field, when a value has the wrong type
 * @throws {RangeError} when the timestamp is not a number that a report can hold
 */
export function reportBytes(report: ReportInput<AnySampleInput>, nowMs: number): EncodedReport {
  if (typeof report?.hostId !== "string") throw wrongType("hostId", "a string", report?.hostId);
  if (!Array.isArray(report.samples)) throw wrongType("samples", "an array", report.samples);

  const writer = new BinaryWriter();
  if (report.hostId !== "") writer.tag(1, WireType.LengthDelimited).string(report.hostId);
  const timestampMs = timestampMsOf(report.timestampMs, nowMs);
  if (timestampMs !== 0n) writer.tag(2, WireType.Bit64).fixed64(timestampMs);
  const samples = report.samples.map((sample: AnySampleInput, index) => sortableSample(sample, index));
  for (const sample of sorted(samples, compareSamples)) writeSample(writer, sample);
  return {
    bytes: writer.finish(),
    samples: samples.length,
    ...(report.scraped === true && { scraped: true }),
  };
}

/** Decodes the samples of a report. It is the inverse of {@link reportBytes}. */
export function decodeSamples(report: Uint8Array): SampleInput[] {
  return Array.from(fieldsOf(report, 3), (field) => {
    const bytes = field.bytes();
    const { name, labels, kind, value } = fromBinary(SampleSchema, bytes);
    const [valueField] = fieldsOf(bytes, 2);
    return {
      name,
      labels: Object.fromEntries(labels.map((label) => [label.name, label.value])),
      kind: ([undefined, "gauge", "counter"] as const)[kind],
      value,
      ...(valueField?.fixed64() === staleMarkerBits && { stale: true }),
    };
  });
}

/** Returns the host of an encoded report. */
export function decodeHostId(report: Uint8Array): string {
  const [field] = fieldsOf(report, 1);
  return field?.string() ?? "";
}

/** Yields a reader at each field with a number. The caller must read the field before it continues. */
function* fieldsOf(message: Uint8Array, wanted: number): Generator<BinaryReader, void, void> {
  for (const reader = new BinaryReader(message); reader.pos < reader.len; ) {
    const [number, wireType] = reader.tag();
    if (number === wanted) yield reader;
    else reader.skip(wireType);
  }
}

function timestampMsOf(timestamp: number | Date | undefined, nowMs: number): bigint {
  if (timestamp !== undefined && typeof timestamp !== "number" && !(timestamp instanceof Date)) {
    throw wrongType("timestampMs", "a number or a Date", timestamp);
  }
  const milliseconds = Math.floor(Number(timestamp ?? nowMs));
  if (!(milliseconds >= 0 && milliseconds < 2 ** 64)) {
    throw new RangeError(`expected timestampMs to be milliseconds since 1970, got ${String(timestamp)}`);
  }
  return BigInt(milliseconds);
}

function sortableSample(sample: AnySampleInput, index: number): SortableSample {
  if (typeof sample?.name !== "string") throw wrongType(`samples[${index}].name`, "a string", sample?.name);
  if (typeof sample.value !== "number") throw wrongType(`samples[${index}].value`, "a number", sample.value);
  const kind = kinds.get(sample.kind);
  if (kind === undefined) throw wrongType(`samples[${index}].kind`, `"gauge" or "counter"`, sample.kind);
  const labels = labelEntries(sample.labels ?? {});
  for (const [name, value] of labels) {
    if (typeof name !== "string") throw wrongType(`a name in samples[${index}].labels`, "a string", name);
    if (typeof value !== "string") throw wrongType(`samples[${index}].labels.${name}`, "a string", value);
  }
  return { sample, kind, labels: sorted(labels, compareLabelNames) };
}

function labelEntries(labels: NonNullable<AnySampleInput["labels"]>): LabelEntry[] {
  return Array.isArray(labels) ? labels.map((label) => [label?.name, label?.value]) : Object.entries(labels);
}

function writeSample(writer: BinaryWriter, { sample, kind, labels }: SortableSample): void {
  writer.tag(3, WireType.LengthDelimited).fork();
  if (sample.name !== "") writer.tag(1, WireType.LengthDelimited).string(sample.name);
  if (sample.stale === true) writer.tag(2, WireType.Bit64).fixed64(staleMarkerBits);
  // Minus zero is encoded; only plus zero is the default.
  else if (!Object.is(sample.value, 0)) writer.tag(2, WireType.Bit64).double(sample.value);
  for (const [name, value] of labels) {
    writer.tag(3, WireType.LengthDelimited).fork();
    if (name !== "") writer.tag(1, WireType.LengthDelimited).string(name);
    if (value !== "") writer.tag(2, WireType.LengthDelimited).string(value);
    writer.join();
  }
  if (kind !== 0) writer.tag(4, WireType.Varint).uint32(kind);
  writer.join();
}

/** `items` in order: the array itself when it is sorted, which is the common case, else a sorted copy. */
function sorted<T>(items: readonly T[], compare: (a: T, b: T) => number): readonly T[] {
  for (let index = 1; index < items.length; index += 1) {
    // Both indexes are below the length.
    if (compare(items[index - 1] as T, items[index] as T) > 0) return items.toSorted(compare);
  }
  return items;
}

function compareSamples(a: SortableSample, b: SortableSample): number {
  const byName = compareBytewise(a.sample.name, b.sample.name);
  if (byName !== 0) return byName;
  const shared = Math.min(a.labels.length, b.labels.length);
  for (let index = 0; index < shared; index += 1) {
    const [nameA, valueA] = a.labels[index] as LabelEntry; // The index is below both lengths.
    const [nameB, valueB] = b.labels[index] as LabelEntry;
    const byLabel = compareBytewise(nameA, nameB) || compareBytewise(valueA, valueB);
    if (byLabel !== 0) return byLabel;
  }
  return a.labels.length - b.labels.length;
}

function compareLabelNames(a: LabelEntry, b: LabelEntry): number {
  return compareBytewise(a[0], b[0]);
}

/**
 * Compares strings by their UTF-8 bytes. That equals UTF-16 order, except that surrogates, which encode code points above
 * U+FFFF, must be moved after U+E000 to U+FFFF.
 */
function compareBytewise(a: string, b: string): number {
  if (a === b) return 0;
  const shared = Math.min(a.length, b.length);
  for (let index = 0; index < shared; index += 1) {
    const unitA = a.charCodeAt(index);
    const unitB = b.charCodeAt(index);
    if (unitA !== unitB) return codePointRank(unitA) - codePointRank(unitB);
  }
  return a.length - b.length;
}

function codePointRank(unit: number): number {
  return unit >= 0xd800 && unit < 0xe000 ? unit + 0x10000 : unit;
}

function wrongType(field: string, expected: string, value: unknown): TypeError {
  return new TypeError(`expected ${field} to be ${expected}, got ${value === null ? "null" : typeof value}`);
}
