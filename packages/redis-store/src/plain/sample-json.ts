import { Kind, type Label, type Sample, type Series } from "@mon/store";
import { valueBits } from "@mon/store/internal";

/** A sample as the plain layout stores it. `kind` and `flags` are left out when they are 0. */
export interface SampleJson {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number | string;
  readonly kind?: string | number;
  readonly flags?: number;
}

/** The values that JSON has no number for, by their bits. Any other NaN is spelled `NaN:` and its 16 hexadecimal digits. */
const spellings: ReadonlyMap<string, string> = new Map([
  ["7ff0000000000000", "+Inf"],
  ["fff0000000000000", "-Inf"],
  ["7ff8000000000000", "NaN"],
  ["7ff0000000000002", "stale"],
  ["8000000000000000", "-0"],
]);
const bitsBySpelling: ReadonlyMap<string, string> = new Map(
  [...spellings].map(([bits, text]) => [text, bits]),
);
const kindNames: readonly string[] = Object.keys(Kind);

export function sampleToJson(sample: Sample): SampleJson {
  const { name, labels, kind, flags } = sample;
  return {
    name,
    labels: Object.fromEntries(labels.map((label) => [label.name, label.value])),
    value: valueToJson(sample),
    ...(kind !== Kind.unspecified && { kind: kindNames[kind] ?? kind }),
    ...(flags !== 0 && { flags }),
  };
}

/** @throws {TypeError} when it is not a sample: other programs can write to Redis too */
export function sampleFromJson({ name, labels = {}, value, kind = 0, flags = 0 }: SampleJson): Sample {
  if (typeof name !== "string")
    throw new TypeError(`expected name to be a string, got ${JSON.stringify(name)}`);
  return { name, labels: labelsFromJson(labels), kind: kindFromJson(kind), flags, ...valueFromJson(value) };
}

function valueToJson(sample: Sample): number | string {
  if (Number.isFinite(sample.value) && !Object.is(sample.value, -0)) return sample.value;
  const { high, low } = valueBits(sample);
  const bits = [high, low].map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("");
  return spellings.get(bits) ?? `NaN:${bits}`;
}

function valueFromJson(json: number | string): Pick<Sample, "value" | "nan"> {
  if (typeof json === "number") return { value: json };
  const bits = bitsBySpelling.get(json) ?? /^NaN:([0-9a-f]{16})$/.exec(json)?.[1];
  if (bits === undefined) throw new TypeError(`expected value to be a number, got ${JSON.stringify(json)}`);
  const bytes = Buffer.from(bits, "hex");
  const value = bytes.readDoubleBE();
  return Number.isNaN(value)
    ? { value, nan: { high: bytes.readUInt32BE(0), low: bytes.readUInt32BE(4) } }
    : { value };
}

function kindFromJson(json: string | number): Series["kind"] {
  const kind = typeof json === "number" ? json : kindNames.indexOf(json);
  if (kind < 0) throw new TypeError(`expected kind to be gauge or counter, got ${JSON.stringify(json)}`);
  // A numeric kind comes from a newer protocol version, and is kept unchanged.
  return kind as Series["kind"];
}

function labelsFromJson(json: SampleJson["labels"]): Label[] {
  const labels = Object.entries(json).map(([name, value]) => ({ name, value: String(value) }));
  // Labels are stored in order, but JavaScript moves integer keys to the front of an object.
  if (/^\d/.test(labels[0]?.name ?? ""))
    labels.sort((a, b) => Buffer.from(a.name).compare(Buffer.from(b.name)));
  return labels;
}
