import { Kind } from "@mon/store";
import { partLabel } from "@mon/store/internal";
import { isSameText, isUtf8, utf8Text } from "./characters.ts";
import { doubleAt, isFiniteAt, isStaleMarkerAt, isZeroAt } from "./double.ts";
import type { SampleFault } from "./fault.ts";
import { acceptsUtf8, isPartLabel, labelNameAction, metricNameAction } from "./name-rules.ts";
import { type IntakeRules, isInRange, type RangeRule } from "./rules.ts";
import type { SentLabel, SentSample } from "./sent-sample.ts";

/** Decodes bytes for an error message, truncated to 128 characters. Invalid UTF-8 becomes U+FFFD. */
export function quotable(bytes: Uint8Array, start: number, end: number): string {
  return utf8Text(bytes, start, Math.min(end, start + 512)).slice(0, 128);
}

/**
 * Validates the name, the labels and the kind of a sample in `bytes`. A name that will be translated passes, so call this again
 * after the translation.
 */
export function checkTexts(
  bytes: Uint8Array,
  sample: SentSample,
  rules: IntakeRules,
): SampleFault | undefined {
  return checkName(bytes, sample, rules) ?? checkLabels(bytes, sample, rules) ?? checkKind(sample);
}

function checkName(
  bytes: Uint8Array,
  { nameStart, nameEnd }: SentSample,
  rules: IntakeRules,
): SampleFault | undefined {
  const length = nameEnd - nameStart;
  if (length > rules.nameBytesMax) {
    const message = `expected a name of at most ${rules.nameBytesMax} bytes, got ${length}`;
    return { reason: "name_too_long", field: ".name", message };
  }
  if (metricNameAction(bytes, nameStart, nameEnd, rules) !== "reject") return undefined;
  const syntax = acceptsUtf8(rules) ? "in UTF-8" : "like [a-zA-Z_:][a-zA-Z0-9_:]*";
  const got = JSON.stringify(quotable(bytes, nameStart, nameEnd));
  const message = `expected a metric name ${syntax}, got ${got}`;
  return { reason: "name_invalid", field: ".name", message };
}

function checkLabels(
  bytes: Uint8Array,
  { labels, labelCount }: SentSample,
  rules: IntakeRules,
): SampleFault | undefined {
  const sentCount = rules.histogramParts === true ? labelCount - 1 : labelCount;
  if (sentCount > rules.labelsMax) {
    const message = `expected at most ${rules.labelsMax} labels, got ${sentCount}`;
    return { reason: "too_many_labels", field: ".labels", message };
  }
  for (let i = 0; i < labelCount; i++) {
    const fault = checkLabel(bytes, labels, i, rules);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function checkLabel(
  bytes: Uint8Array,
  labels: readonly SentLabel[],
  index: number,
  rules: IntakeRules,
): SampleFault | undefined {
  const { nameStart, nameEnd, valueStart, valueEnd } = labels[index]!;
  if (isPartLabel(bytes, nameStart, nameEnd) && rules.histogramParts !== true) {
    const message = `the label ${partLabel} is reserved: rename it`;
    return { reason: "label_name_invalid", field: `.labels[${index}].name`, message };
  }
  if (
    nameEnd - nameStart > rules.nameBytesMax ||
    labelNameAction(bytes, nameStart, nameEnd, rules) === "reject"
  ) {
    const syntax = acceptsUtf8(rules)
      ? "in UTF-8"
      : 'like [a-zA-Z_][a-zA-Z0-9_]* that does not start with "__"';
    const got = JSON.stringify(quotable(bytes, nameStart, nameEnd));
    const message = `expected a label name ${syntax}, at most ${rules.nameBytesMax} bytes, got ${got}`;
    return { reason: "label_name_invalid", field: `.labels[${index}].name`, message };
  }
  for (let i = 0; i < index; i++) {
    const other = labels[i]!;
    if (!isSameText(bytes, other.nameStart, other.nameEnd, nameStart, nameEnd)) continue;
    const message = `expected each label once, got ${quotable(bytes, nameStart, nameEnd)} again`;
    return { reason: "label_duplicate", field: `.labels[${index}].name`, message };
  }
  const length = valueEnd - valueStart;
  if (length > rules.labelValueBytesMax) {
    const message = `expected a label value of at most ${rules.labelValueBytesMax} bytes, got ${length}`;
    return { reason: "label_value_invalid", field: `.labels[${index}].value`, message };
  }
  if (isUtf8(bytes, valueStart, valueEnd)) return undefined;
  const message = "the label's value is not UTF-8";
  return { reason: "label_value_invalid", field: `.labels[${index}].value`, message };
}

function checkKind({ kind }: SentSample): SampleFault | undefined {
  if (kind === Kind.unspecified || kind === Kind.gauge || kind === Kind.counter) return undefined;
  return { reason: "kind_invalid", field: ".kind", message: `expected a kind of 0, 1 or 2, got ${kind}` };
}

/** Returns the value of a sample in `bytes`. A NaN loses its payload. */
export function sampleValue(bytes: Uint8Array, { valueStart }: SentSample): number {
  return valueStart < 0 ? 0 : doubleAt(bytes, valueStart);
}

/** Checks the value of a sample in `bytes`. @param range - the rule for its metric */
export function checkValue(
  bytes: Uint8Array,
  sample: SentSample,
  rules: IntakeRules,
  range: RangeRule | undefined,
): SampleFault | undefined {
  if (range === undefined && (sample.valueStart < 0 || isFiniteAt(bytes, sample.valueStart)))
    return undefined;
  const value = sampleValue(bytes, sample);
  if (Number.isNaN(value)) {
    if (rules.nan === "keep" || isStaleMarkerAt(bytes, sample.valueStart)) return undefined;
    return { reason: "value_nan", field: ".value", message: "expected a number, got NaN" };
  }
  if (!Number.isFinite(value) && rules.infinite === "reject") {
    return { reason: "value_infinite", field: ".value", message: `expected a finite number, got ${value}` };
  }
  if (range === undefined || range.action === "mark" || isInRange(range, value)) return undefined;
  return rangeFault(range, value);
}

/** Describes a value that is outside its range. */
export function rangeFault({ min, max }: RangeRule, value: number): SampleFault {
  const message = `expected a value from ${min ?? "-Inf"} to ${max ?? "+Inf"}, got ${value}`;
  return { reason: "value_out_of_range", field: ".value", message };
}

/** Whether the eight bytes at `at` are a value that is stored as sent, ranges aside. Canonical bytes leave out +0. */
export function isKeptValueAt(bytes: Uint8Array, at: number, rules: IntakeRules): boolean {
  if (isFiniteAt(bytes, at)) return !isZeroAt(bytes, at);
  if (Number.isNaN(doubleAt(bytes, at))) return rules.nan === "keep" || isStaleMarkerAt(bytes, at);
  return rules.infinite === "keep";
}
