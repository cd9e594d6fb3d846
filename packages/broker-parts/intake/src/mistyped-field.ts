import type { SampleFault } from "./fault.ts";
import type { Reason } from "./reason.ts";

/**
 * The expected type of a field, used to detect a wrong wire type, such as a value sent as a float or a timestamp as a varint.
 * Protobuf treats such a field as unknown and uses the default, so the stored value would differ from the one that was sent.
 */
interface Expectation {
  readonly reason: Reason;
  /** The field's path, relative to the message. */
  readonly field: string;
  readonly type: string;
}

/** Indexed by field number. */
type Expectations = readonly (Expectation | undefined)[];

const reportFields: Expectations = [
  undefined,
  { reason: "host_id_invalid", field: "host_id", type: "text" },
  { reason: "field_invalid", field: "timestamp_ms", type: "a fixed64" },
  { reason: "field_invalid", field: "samples", type: "a message" },
  { reason: "field_invalid", field: "time", type: "a google.protobuf.Timestamp" },
];

const sampleFields: Expectations = [
  undefined,
  { reason: "name_invalid", field: ".name", type: "text" },
  { reason: "value_nan", field: ".value", type: "a double" },
  { reason: "field_invalid", field: ".labels", type: "a message" },
  { reason: "kind_invalid", field: ".kind", type: "a varint" },
  { reason: "field_invalid", field: ".flags", type: "a varint" },
];

const labelFields: Expectations = [
  undefined,
  { reason: "label_name_invalid", field: ".name", type: "text" },
  { reason: "label_value_invalid", field: ".value", type: "text" },
];

/** Descriptions for error messages, indexed by wire type. */
const contents = ["a varint", "64 bits", "text or bytes", "a group", "", "32 bits"] as const;

/** Whether a tag's field number belongs to `Report`. For a tag that matched no expected one, true means a wrong wire type. */
export function isReportField(fieldTag: number): boolean {
  return fieldTag >>> 3 < reportFields.length;
}

/** As {@link isReportField}, for a sample. */
export function isSampleField(fieldTag: number): boolean {
  return fieldTag >>> 3 < sampleFields.length;
}

/** As {@link isReportField}, for a label. */
export function isLabelField(fieldTag: number): boolean {
  return fieldTag >>> 3 < labelFields.length;
}

/** The fault of a report with a mistyped field. */
export function reportTypeFault(fieldTag: number): SampleFault {
  return typeFault(reportFields, fieldTag);
}

/**
 * Returns the fault of a sample with a mistyped field.
 *
 * @param label - the index of the label that has the field, or −1
 */
export function sampleTypeFault(fieldTag: number, label: number): SampleFault {
  if (label < 0) return typeFault(sampleFields, fieldTag);
  const fault = typeFault(labelFields, fieldTag);
  return { ...fault, field: `.labels[${label}]${fault.field}` };
}

function typeFault(fields: Expectations, fieldTag: number): SampleFault {
  // Callers have checked that the field is known.
  const { reason, field, type } = fields[fieldTag >>> 3]!;
  return { reason, field, message: `expected ${type}, got ${contents[fieldTag & 7]}` };
}
