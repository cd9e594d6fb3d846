import type { DescMessage } from "@bufbuild/protobuf";
import type { Fault, PlainLabel, PlainReport, PlainSample, Reason } from "@mon/intake";
import {
  DurabilitySchema,
  KindSchema,
  LabelSchema,
  PushRequestSchema,
  ReportSchema,
  SampleSchema,
} from "@mon/proto";
import { JsonReader } from "@mon/proto/internal";
import { type PushBatch, PushBatchSchema } from "@mon/proto/wire";
import { double, enumeration, instant, readScalar, type Scalar, text, unsigned } from "./json-scalar.ts";

/** A batch that was sent as JSON. */
export interface JsonPush extends Omit<PushBatch, "reports"> {
  readonly reports: readonly PlainReport[];
  /** The size of the JSON. */
  readonly bytesSent: number;
}

/** How JSON is decoded. */
export interface JsonPushOptions {
  /** Maximum number of samples. Decoding stops at the first sample above it. */
  readonly samplesMax: number;
  /** Maximum number of JSON values that may be skipped because they do not fit the schema. */
  readonly elementsMax: number;
  /** Whether the sender omits zeros and empty strings, as Protobuf's JSON encoders do. Otherwise a missing value is an error. */
  readonly omitsDefaults: boolean;
  /** Awaited every few milliseconds, so that other work can run. */
  readonly nextTurn: () => Promise<unknown>;
}

/** Reports a value that cannot be decoded. */
type Complain = (reason: Reason, field: string, message: string) => void;

const durability = enumeration(DurabilitySchema);
const kind = enumeration(KindSchema);
const uint32 = unsigned(32);
const uint64 = unsigned(64);

const pushFields = fieldsOf(PushRequestSchema);
const reportFields = fieldsOf(ReportSchema);
const sampleFields = fieldsOf(SampleSchema);
const labelFields = fieldsOf(LabelSchema);

/** Placeholder for a sample with a fault. */
const emptySample: PlainSample = { name: "", value: 0 };

/** Maximum number of labels decoded per sample. No intake rule allows this many. */
const labelsMax = 1_000;

/** The work done per turn of the event loop, which takes a few milliseconds. Reading one character counts as 1. */
const workPerTurn = 32_768;
/** The work of checking and storing a sample. */
const workPerSample = 32;

/** Thrown to stop decoding a batch that has too many samples. */
const tooManySamples = new Error("the batch has too many samples");

/**
 * Decodes a `mon.v1.PushRequest` in JSON. An invalid value rejects its sample, and an invalid host or time rejects its report.
 * Malformed JSON and unknown fields reject the batch.
 *
 * @throws {MessageError} with the position of the error
 */
export async function pushFromJson(bytes: Uint8Array, options: JsonPushOptions): Promise<JsonPush> {
  return await new PushReader(bytes, options).read();
}

class PushReader {
  readonly #json: JsonReader;
  readonly #bytesSent: number;
  readonly #options: JsonPushOptions;
  readonly #reports: PlainReport[] = [];
  #samples = 0;
  /** Work done when the current turn began. */
  #turnBegan = 0;

  constructor(bytes: Uint8Array, options: JsonPushOptions) {
    this.#json = new JsonReader(bytes, options.elementsMax);
    this.#bytesSent = bytes.length;
    this.#options = options;
  }

  async read(): Promise<JsonPush> {
    let durabilityNumber = 0;
    const refuse = (message: string): never => {
      throw this.#json.invalid(message);
    };
    const complain: Complain = (_reason, _field, message) => refuse(message);
    try {
      for (const field of this.#members(pushFields, complain)) {
        if (field === "reports") for (const _ of this.#items(field, complain)) await this.#report();
        else durabilityNumber = readScalar(this.#json, durability, refuse) ?? 0;
      }
      this.#json.end();
    } catch (error) {
      // The part decoded so far already exceeds the limit, so the intake will reject the batch.
      if (error !== tooManySamples) throw error;
    }
    return {
      $typeName: PushBatchSchema.typeName,
      durability: durabilityNumber,
      reports: this.#reports,
      bytesSent: this.#bytesSent,
    };
  }

  async #report(): Promise<void> {
    // The intake rejects a batch with this many reports without reading them.
    if (this.#reports.length > this.#options.samplesMax) throw tooManySamples;
    const samples: PlainSample[] = [];
    const faults = new Map<number, Fault>();
    const report: Writable<PlainReport> = { hostId: "", timestampMs: 0, samples, faults };
    const complain: Complain = (reason, field, message) => {
      if (!faults.has(-1)) faults.set(-1, { name: "", reason, field, message });
    };
    const wrong = (field: string) => (message: string) => complain("field_invalid", field, message);
    if (this.#isTurnOver) await this.#endTurn();
    for (const field of this.#members(reportFields, complain)) {
      if (field === "host_id") {
        const complainOfHost = (message: string): void => complain("host_id_invalid", field, message);
        report.hostId = readScalar(this.#json, text, complainOfHost) ?? "";
      } else if (field === "samples") {
        for (const _ of this.#items(field, complain)) {
          samples.push(this.#sample(samples, faults));
          if (this.#isTurnOver) await this.#endTurn();
        }
      } else if (field === "timestamp_ms") {
        report.timestampMs = readScalar(this.#json, uint64, wrong(field)) ?? 0;
      } else {
        report.time = readScalar(this.#json, instant, wrong(field));
      }
    }
    this.#reports.push(report);
  }

  /**
   * Decodes a sample.
   *
   * @param before - the earlier samples of the same report
   * @returns the sample, or the placeholder if it is invalid
   */
  #sample(before: readonly PlainSample[], faults: Map<number, Fault>): PlainSample {
    const sampleIndex = before.length;
    if (++this.#samples > this.#options.samplesMax) {
      this.#reports.push({ hostId: "", timestampMs: 0, samples: [...before, emptySample] });
      throw tooManySamples;
    }
    const path = `samples[${sampleIndex}]`;
    let name = "";
    let value = 0;
    let kindNumber = 0;
    let flags = 0;
    const labels: PlainLabel[] = [];
    let hasValue = this.#options.omitsDefaults;
    let fault: Omit<Fault, "name"> | undefined;
    const complain: Complain = (reason, field, message) => {
      fault ??= { sampleIndex, reason, field: `${path}${field}`, message };
    };
    for (const field of this.#members(sampleFields, complain)) {
      const read = <T>(type: Scalar<T>, reason: Reason): T | undefined =>
        readScalar(this.#json, type, (message) => complain(reason, `.${field}`, message));
      switch (field) {
        case "name":
          name = read(text, "name_invalid") ?? "";
          break;
        case "value":
          value = read(double, "value_nan") ?? 0;
          hasValue = true;
          break;
        case "kind":
          kindNumber = read(kind, "kind_invalid") ?? 0;
          break;
        case "flags":
          flags = Number(read(uint32, "field_invalid") ?? 0);
          break;
        default: {
          for (const index of this.#items(".labels", complain)) {
            if (index < labelsMax) labels.push(this.#label(index, complain));
            else this.#json.skip();
            if (index === labelsMax)
              complain("too_many_labels", ".labels", `expected at most ${labelsMax} labels, got more`);
          }
        }
      }
    }
    if (!hasValue) complain("value_nan", ".value", "the value is missing");
    if (fault === undefined) return { name, value, kind: kindNumber, flags, labels };
    faults.set(sampleIndex, { ...fault, name: name.slice(0, 128) });
    return emptySample;
  }

  #label(index: number, complain: Complain): PlainLabel {
    const label = { name: "", value: "" };
    let hasValue = this.#options.omitsDefaults;
    const below: Complain = (reason, field, message) =>
      complain(reason, `.labels[${index}]${field}`, message);
    for (const field of this.#members(labelFields, below)) {
      const isName = field === "name";
      hasValue ||= !isName;
      const reason = isName ? "label_name_invalid" : "label_value_invalid";
      const written = readScalar(this.#json, text, (message) => below(reason, `.${field}`, message));
      label[isName ? "name" : "value"] = written ?? "";
    }
    if (!hasValue) below("label_value_invalid", ".value", "the value is missing");
    return label;
  }

  /**
   * Iterates over the fields of an object; the caller reads their values. A null field counts as absent, except for `value`.
   *
   * @param complain - called if the value is not an object
   * @returns the Protobuf name of each field
   */
  *#members(fields: Fields, complain: Complain): Generator<string, void, void> {
    const json = this.#json;
    if (json.peek() !== "object") {
      complain("field_invalid", "", `expected an object, got ${json.describe()}`);
      return;
    }
    const seen: string[] = [];
    json.beginObject();
    for (let name = json.nextName(); name !== undefined; name = json.nextName()) {
      const field = fields.names.get(name);
      if (field === undefined) throw json.invalid(`unknown field, expected ${fields.jsonNames}`);
      if (seen.includes(field)) throw json.invalid("the field occurs twice");
      seen.push(field);
      if (field !== "value" && json.peek() === "null") json.readWord();
      else yield field;
    }
  }

  /** Iterates over a list; the caller reads the items. @param complain - called if it is not a list */
  *#items(field: string, complain: Complain): Generator<number, void, void> {
    const json = this.#json;
    if (json.peek() !== "list") {
      complain("field_invalid", field, `expected a list, got ${json.describe()}`);
      return;
    }
    json.beginList();
    for (let index = 0; json.hasItem(index); index++) yield index;
  }

  get #work(): number {
    return this.#json.position + workPerSample * this.#samples;
  }

  get #isTurnOver(): boolean {
    return this.#work - this.#turnBegan >= workPerTurn;
  }

  async #endTurn(): Promise<void> {
    this.#turnBegan = this.#work;
    await this.#options.nextTurn();
  }
}

/** Makes an object's fields mutable while it is being decoded. */
type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

/** The fields of a message in JSON. */
interface Fields {
  /** The list of field names, for error messages. */
  readonly jsonNames: string;
  /** Maps each name that JSON may use to the field's Protobuf name. */
  readonly names: ReadonlyMap<string, string>;
}

function fieldsOf({ fields }: DescMessage): Fields {
  const names = fields.flatMap(({ jsonName, name }) => [[jsonName, name] as const, [name, name] as const]);
  return { jsonNames: fields.map(({ jsonName }) => jsonName).join(", "), names: new Map(names) };
}
