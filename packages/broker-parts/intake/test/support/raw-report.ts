import { clone, createFileRegistry, type DescField, type DescMessage, fromBinary } from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import {
  FieldDescriptorProto_Type as FieldType,
  FileDescriptorProtoSchema,
  type Timestamp,
} from "@bufbuild/protobuf/wkt";
import { ReportSchema } from "@mon/proto";
import { MalformedError } from "../../src/wire-reader.ts";

/** A `mon.v1.Report` as protobuf-es reads it, with strings and doubles left as raw bytes and bits. */
export interface RawReport {
  readonly hostId: Uint8Array;
  readonly timestampMs: bigint;
  readonly samples: readonly RawSample[];
  readonly time?: Timestamp;
}

/** A field that holds another type than its schema has: the path to it, and the wire type. */
export interface MistypedField {
  readonly path: string;
  readonly wireType: WireType;
}

export interface RawSample {
  readonly name: Uint8Array;
  /** The bits of a double. */
  readonly value: bigint;
  readonly labels: readonly { readonly name: Uint8Array; readonly value: Uint8Array }[];
  readonly kind: number;
  readonly flags: number;
}

const rawReportSchema = rawTwin();

/** Builds a copy of the report schema with wire-compatible types that preserve the raw bytes. */
function rawTwin(): DescMessage {
  const file = clone(FileDescriptorProtoSchema, ReportSchema.file.proto);
  for (const field of file.messageType.flatMap((message) => message.field)) {
    if (field.type === FieldType.STRING) field.type = FieldType.BYTES;
    if (field.type === FieldType.DOUBLE) field.type = FieldType.FIXED64;
  }
  const registry = createFileRegistry(file, (name) =>
    ReportSchema.file.dependencies.find(({ proto }) => proto.name === name),
  );
  return registry.getMessage(ReportSchema.typeName)!;
}

/**
 * Reads a report with protobuf-es, and corrects three cases in which that library is laxer than the format and other parsers:
 *
 * - A field of another wire type than the schema's is an unknown field, and named. protobuf-es reads on as if it had the
 *   right one.
 * - A field must end where its message ends, or before. protobuf-es reads on behind it.
 * - A varint has at most ten bytes. protobuf-es skips longer ones in unknown fields.
 *
 * The schema's types avoid a fourth difference: protobuf-es refuses a whole message if a string is not UTF-8, whereas here that
 * is a fault of the sample or the host id.
 *
 * @throws {MalformedError} when the bytes are not a valid message
 */
export function readRawReport(
  bytes: Uint8Array,
): RawReport & { readonly mistyped: readonly MistypedField[] } {
  const strict = bytes.slice();
  try {
    const reader = new StrictReader(strict);
    reader.read(rawReportSchema, strict.length, "");
    // The twin has these fields.
    const report = fromBinary(rawReportSchema, strict) as unknown as RawReport;
    return { ...report, mistyped: reader.mistyped };
  } catch (error) {
    throw new MalformedError(String(error));
  }
}

/** Walks a message, throws for what protobuf-es should refuse, and renumbers mistyped fields so that they are unknown to it. */
class StrictReader extends BinaryReader {
  readonly mistyped: MistypedField[] = [];
  readonly #bytes: Uint8Array;
  #tagStart = 0;

  constructor(bytes: Uint8Array) {
    super(bytes);
    this.#bytes = bytes;
  }

  read(message: DescMessage, end: number, path: string): void {
    const items = new Map<number, number>();
    while (this.pos < end) {
      const [number, wireType] = this.tag();
      const tagStart = this.#tagStart;
      const field = message.fields.find((one) => one.number === number);
      if (field?.message && wireType === WireType.LengthDelimited) {
        const length = this.uint32();
        const index = items.get(number) ?? 0;
        items.set(number, index + 1);
        const item = field.fieldKind === "list" ? `[${index}]` : "";
        this.read(field.message, this.pos + length, `${path}.${field.name}${item}`);
      } else {
        this.skip(wireType, number);
        if (field !== undefined && wireTypeOf(field) !== wireType) {
          this.mistyped.push({ path: `${path}.${field.name}`, wireType });
          this.#rename(tagStart);
          // A group has its number at both ends.
          if (wireType === WireType.StartGroup) this.#rename(this.#tagStart);
        }
      }
      if (this.pos > end) throw new RangeError("expected a field to end within its message");
    }
  }

  override tag(): [number, WireType] {
    this.#tagStart = this.pos;
    return super.tag();
  }

  override skip(wireType: WireType, number?: number, recursionLimit?: number): Uint8Array {
    const skipped = super.skip(wireType, number, recursionLimit);
    if (wireType === WireType.Varint && skipped.length > 10)
      throw new RangeError("expected a varint of at most ten bytes");
    return skipped;
  }

  /** Changes a field number below 16 to 15, which no message here uses. */
  #rename(tagStart: number): void {
    this.#bytes[tagStart]! |= 0x78;
  }
}

function wireTypeOf(field: DescField): WireType {
  if (field.message !== undefined || field.proto.type === FieldType.BYTES) return WireType.LengthDelimited;
  return field.proto.type === FieldType.FIXED64 ? WireType.Bit64 : WireType.Varint;
}
