import { isUtf8 } from "node:buffer";
import { WireType } from "@bufbuild/protobuf/wire";
import type { Timestamp } from "@bufbuild/protobuf/wkt";
import { Kind, type Label, type Sample, seriesKey } from "@mon/store";
import { SampleFlag, type ValueBits } from "@mon/store/internal";
import { conventionalUnits } from "../../src/conventional-units.ts";
import { prometheusLabel, prometheusName } from "../../src/prometheus-name.ts";
import type { Reason } from "../../src/reason.ts";
import { type IntakeRules, isInRange, type RangeRules } from "../../src/rules.ts";
import { hostIdPattern, labelNamePattern, metricNamePattern, openTelemetryPattern } from "./patterns.ts";
import { type MistypedField, type RawSample, readRawReport } from "./raw-report.ts";

/** Something wrong with a report or a sample of it. */
export interface Fault {
  /** The sample's index in its report; absent when the whole report is at fault. */
  readonly sampleIndex?: number;
  readonly name: string;
  readonly reason: Reason;
  /** The field, as a path from the report. */
  readonly field: string;
  readonly message: string;
}

/** What is left of a report, and what was wrong with it. */
export interface PlainlyCleaned {
  readonly hostId: string;
  readonly timestamp: { readonly high: number; readonly low: number };
  readonly timeMs: number | undefined;
  /** Samples that pass every rule. */
  readonly samples: readonly Sample[];
  /** Samples that were sent. */
  readonly samplesSent: number;
  readonly faults: readonly Fault[];
}

/**
 * The oracle: decodes a `mon.v1.Report` into objects and strings, and checks each field against the rules. It is written for
 * clarity, not for speed.
 *
 * @throws {MalformedError} when the bytes are not a valid message
 */
export function cleanPlainly(bytes: Uint8Array, rules: IntakeRules, ranges: RangeRules): PlainlyCleaned {
  const raw = readRawReport(bytes);
  const faults: Fault[] = [];
  const mistyped = raw.mistyped.find(({ path }) => !path.startsWith(".samples["));
  if (mistyped !== undefined) faults.push({ name: "", ...typeFault(mistyped), field: headerField(mistyped) });
  const hostFault = checkHostId(raw.hostId);
  if (hostFault !== undefined) faults.push(hostFault);
  if (raw.samples.length === 0) {
    faults.push({
      name: "",
      reason: "samples_missing",
      field: "samples",
      message: "the report has no samples",
    });
  }
  const kept = new Map<string, Sample>();
  for (const [sampleIndex, body] of raw.samples.entries()) {
    const sent = sentSample(body);
    const labelled = { ...sent, labels: sent.labels.filter(({ value }) => value !== "") };
    const sample = rules.names === "translate" ? translated(labelled, rules) : labelled;
    const path = `samples[${sampleIndex}]`;
    const ownMistyped = raw.mistyped.find((one) => one.path.startsWith(`.${path}`));
    const fault =
      (ownMistyped && { ...typeFault(ownMistyped), field: ownMistyped.path.slice(path.length + 1) }) ??
      checkTexts(sent, rules) ??
      checkTexts(sample, rules) ??
      checkValue(sample, rules, ranges);
    if (fault !== undefined) {
      faults.push({ ...fault, sampleIndex, name: cut(sent.name), field: `${path}${fault.field}` });
      continue;
    }
    const checked = markOutlier(sample, ranges);
    const key = seriesKey({ name: checked.name, labels: sortedLabels(checked.labels) });
    if (kept.has(key)) {
      const message = `${cut(sample.name)} occurs twice with the same labels`;
      faults.push({ sampleIndex, name: cut(sample.name), reason: "duplicate_series", field: path, message });
      continue;
    }
    kept.set(key, checked);
  }
  return {
    hostId: cut(lenientText(raw.hostId)),
    timestamp: halves(raw.timestampMs),
    timeMs: raw.time === undefined ? undefined : millisecondsOf(raw.time),
    samples: [...kept.values()],
    samplesSent: raw.samples.length,
    faults,
  };
}

/** The expected type of each field, and the rejection reason for a wrong one, by the suffix of the field's path. */
const typeReasons: readonly (readonly [path: RegExp, reason: Reason, type: string])[] = [
  [/^\.host_id$/, "host_id_invalid", "text"],
  [/^\.timestamp_ms$/, "field_invalid", "a fixed64"],
  [/^\.time(\.|$)/, "field_invalid", "a google.protobuf.Timestamp"],
  [/^\.samples$/, "field_invalid", "a message"],
  [/\.labels$/, "field_invalid", "a message"],
  [/\.labels\[\d+\]\.name$/, "label_name_invalid", "text"],
  [/\.labels\[\d+\]\.value$/, "label_value_invalid", "text"],
  [/\.name$/, "name_invalid", "text"],
  [/\.value$/, "value_nan", "a double"],
  [/\.kind$/, "kind_invalid", "a varint"],
  [/\.flags$/, "field_invalid", "a varint"],
];

function typeFault({ path, wireType }: MistypedField): Pick<Fault, "reason" | "message"> {
  const [, reason, type] = typeReasons.find(([pattern]) => pattern.test(path))!;
  // A mistyped field inside `time` is reported as a fault of `time` itself.
  const got = path.startsWith(".time.") ? WireType.LengthDelimited : wireType;
  return { reason, message: `expected ${type}, got ${contents[got]}` };
}

function headerField({ path }: MistypedField): string {
  return path.split(".")[1]!;
}

const contents: Partial<Record<WireType, string>> = {
  [WireType.Varint]: "a varint",
  [WireType.Bit64]: "64 bits",
  [WireType.LengthDelimited]: "text or bytes",
  [WireType.StartGroup]: "a group",
  [WireType.Bit32]: "32 bits",
};

/** Truncates a string for an error message. */
function cut(text: string): string {
  return text.slice(0, 128);
}

/** Converts a Timestamp to milliseconds, rounding down. */
function millisecondsOf({ seconds, nanos }: Timestamp): number {
  return Number(seconds) * 1_000 + Math.floor(nanos / 1e6);
}

/** A sample as sent. */
interface SentSample {
  readonly name: string;
  readonly nameBytes: number;
  readonly value: number;
  readonly bits: ValueBits;
  readonly kind: number;
  readonly flags: number;
  readonly labels: readonly SentLabel[];
}

interface SentLabel {
  readonly name: string;
  readonly value: string;
  readonly valueBytes: number;
  readonly isText: boolean;
}

function sentSample({ name, value, labels, kind, flags }: RawSample): SentSample {
  return {
    name: lenientText(name),
    nameBytes: name.length,
    value: new Float64Array(BigUint64Array.of(value).buffer)[0]!,
    bits: halves(value),
    kind,
    flags,
    labels: labels.map((label) => ({
      name: lenientText(label.name),
      value: lenientText(label.value),
      valueBytes: label.value.length,
      isText: isUtf8(label.value),
    })),
  };
}

function halves(bits: bigint): ValueBits {
  return { high: Number(bits >> 32n), low: Number(bits & 0xffffffffn) };
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Decodes UTF-8. Invalid sequences become U+FFFD. */
function lenientText(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

function checkHostId(bytes: Uint8Array): Fault | undefined {
  const fault = (reason: Reason, message: string): Fault => ({ name: "", reason, field: "host_id", message });
  if (bytes.length === 0) return fault("host_id_missing", "the report has no host id");
  if (bytes.length > 128)
    return fault("host_id_invalid", `expected a host id of at most 128 bytes, got ${bytes.length}`);
  const text = lenientText(bytes);
  if (hostIdPattern.test(text)) return undefined;
  return fault(
    "host_id_invalid",
    `expected a host id of letters, digits, ".", "_" and "-" that starts with a letter or digit, got ${JSON.stringify(text)}`,
  );
}

/** A fault whose field is a path from the sample. */
type SampleFault = Pick<Fault, "reason" | "field" | "message">;

function checkTexts(sample: SentSample, rules: IntakeRules): SampleFault | undefined {
  return checkName(sample, rules) ?? checkLabels(sample.labels, rules) ?? checkKind(sample);
}

/** Translates the sample's OpenTelemetry names to Prometheus names. */
function translated(sample: SentSample, rules: IntakeRules): SentSample {
  const isName = metricNamePattern.test(sample.name) || !openTelemetryPattern.test(sample.name);
  // An invalid kind is rejected before this result is used.
  const kind = (sample.kind || Kind.gauge) as Kind;
  const name = isName
    ? sample.name
    : prometheusName({ name: sample.name, unit: unitOf(sample.name, rules), kind });
  const joined = new Map<string, string[]>();
  const inOrder = sample.labels.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  for (const label of inOrder) {
    const isLabel = labelNamePattern.test(label.name) || !openTelemetryPattern.test(label.name);
    const key = isLabel ? label.name : prometheusLabel(label.name);
    joined.set(key, [...(joined.get(key) ?? []), label.value]);
  }
  const isAsSent =
    name === sample.name && sample.labels.every((label) => joined.get(label.name)?.length === 1);
  if (isAsSent) return sample;
  const labels = [...joined].map(([key, values]) => {
    const value = values.join(";");
    return { name: key, value, valueBytes: Buffer.byteLength(value), isText: true };
  });
  return { ...sample, name, nameBytes: name.length, labels };
}

function unitOf(name: string, { units }: IntakeRules): string {
  const rule = [...units, ...conventionalUnits].find(({ metric }) =>
    new RegExp(`^${metric.replaceAll(".", "\\.").replaceAll("*", ".*")}$`).test(name),
  );
  return rule?.unit ?? "";
}

function checkName({ name, nameBytes }: SentSample, rules: IntakeRules): SampleFault | undefined {
  if (nameBytes > rules.nameBytesMax) {
    return {
      reason: "name_too_long",
      field: ".name",
      message: `expected a name of at most ${rules.nameBytesMax} bytes, got ${nameBytes}`,
    };
  }
  if (metricNamePattern.test(name)) return undefined;
  if (rules.names === "translate" && openTelemetryPattern.test(name)) return undefined;
  const message = `expected a metric name like [a-zA-Z_:][a-zA-Z0-9_:]*, got ${JSON.stringify(cut(name))}`;
  return { reason: "name_invalid", field: ".name", message };
}

function checkLabels(labels: readonly SentLabel[], rules: IntakeRules): SampleFault | undefined {
  if (labels.length > rules.labelsMax) {
    const message = `expected at most ${rules.labelsMax} labels, got ${labels.length}`;
    return { reason: "too_many_labels", field: ".labels", message };
  }
  const names = new Set<string>();
  for (const [index, label] of labels.entries()) {
    const path = `.labels[${index}]`;
    const isTranslated = rules.names === "translate" && openTelemetryPattern.test(label.name);
    if (label.name.length > rules.nameBytesMax || !(labelNamePattern.test(label.name) || isTranslated)) {
      const message = `expected a label name like [a-zA-Z_][a-zA-Z0-9_]* that does not start with "__", at most ${rules.nameBytesMax} bytes, got ${JSON.stringify(cut(label.name))}`;
      return { reason: "label_name_invalid", field: `${path}.name`, message };
    }
    if (names.has(label.name)) {
      return {
        reason: "label_duplicate",
        field: `${path}.name`,
        message: `expected each label once, got ${cut(label.name)} again`,
      };
    }
    names.add(label.name);
    if (label.valueBytes > rules.labelValueBytesMax) {
      const message = `expected a label value of at most ${rules.labelValueBytesMax} bytes, got ${label.valueBytes}`;
      return { reason: "label_value_invalid", field: `${path}.value`, message };
    }
    if (!label.isText) {
      return {
        reason: "label_value_invalid",
        field: `${path}.value`,
        message: "the label's value is not UTF-8",
      };
    }
  }
  return undefined;
}

function checkKind({ kind }: SentSample): SampleFault | undefined {
  if (kind === Kind.unspecified || kind === Kind.gauge || kind === Kind.counter) return undefined;
  return { reason: "kind_invalid", field: ".kind", message: `expected a kind of 0, 1 or 2, got ${kind}` };
}

function checkValue(
  { name, value, bits }: SentSample,
  rules: IntakeRules,
  ranges: RangeRules,
): SampleFault | undefined {
  if (Number.isNaN(value)) {
    if (rules.nan === "keep" || isStaleMarker(bits)) return undefined;
    return { reason: "value_nan", field: ".value", message: "expected a number, got NaN" };
  }
  if (!Number.isFinite(value) && rules.infinite === "reject") {
    return { reason: "value_infinite", field: ".value", message: `expected a finite number, got ${value}` };
  }
  const rule = ranges.find(name);
  if (rule === undefined || rule.action === "mark" || isInRange(rule, value)) return undefined;
  const message = `expected a value from ${rule.min ?? "-Inf"} to ${rule.max ?? "+Inf"}, got ${value}`;
  return { reason: "value_out_of_range", field: ".value", message };
}

/** The sample, marked when its value is outside its metric's range. Only for samples that have passed every check. */
function markOutlier(sample: SentSample, ranges: RangeRules): Sample {
  const rule = ranges.find(sample.name);
  const isOutlier = rule !== undefined && !Number.isNaN(sample.value) && !isInRange(rule, sample.value);
  return {
    name: sample.name,
    value: sample.value,
    ...(Number.isNaN(sample.value) && { nan: sample.bits }),
    labels: sample.labels.map(({ name, value }): Label => ({ name, value })),
    // checkKind has validated it.
    kind: sample.kind as Kind,
    flags: isOutlier ? (sample.flags | SampleFlag.outlier) >>> 0 : sample.flags,
  };
}

function sortedLabels(labels: readonly Label[]): readonly Label[] {
  return labels.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Whether a value is Prometheus's stale marker. */
function isStaleMarker({ high, low }: ValueBits): boolean {
  return high === 0x7ff00000 && low === 2;
}
