import { isUtf8 } from "node:buffer";
import type { DescMessage } from "@bufbuild/protobuf";
import { MessageError } from "@mon/base/internal";
import { pathOf, tooManyElements } from "./field-errors.ts";
import { type FieldPlan, type MessagePlan, planOf, WireType } from "./message-plan.ts";

/** The maximum nesting depth of messages and groups, as in common decoders. */
const depthMax = 100;

/** Describes each wire type for error messages. */
const contents: Readonly<Record<number, string>> = {
  [WireType.varint]: "a varint",
  [WireType.fixed64]: "64 bits",
  [WireType.bytes]: "a length and bytes",
  [WireType.groupStart]: "a group",
  [WireType.fixed32]: "32 bits",
};

/** A message that is being read, and where in it the reader is. */
interface Level {
  plan: MessagePlan;
  /** The number of the field that is being read. */
  fieldNumber: number;
  /** For each field number, how many items of each repeated field or map have been read. */
  readonly items: number[];
}

/**
 * Validates encoded messages without decoding them. It checks that they are complete, that strings are UTF-8, that each field
 * has the wire type in its schema, and that decoding would not create too many objects. Decoders would silently misread or drop
 * a field of the wrong type.
 */
class BinaryCheck {
  #bytes: Uint8Array = new Uint8Array(0);
  #position = 0;
  #elementsMax = 0;
  #elementsLeft = 0;
  /** The share of an element that a number in a packed list counts as. */
  #numberWeight = 1;
  readonly #levels: Level[] = [];
  #depth = 0;

  run(plan: MessagePlan, bytes: Uint8Array, elementsMax: number, numbersPerElement: number): void {
    this.#numberWeight = 1 / numbersPerElement;
    this.#bytes = bytes;
    this.#position = 0;
    this.#elementsMax = elementsMax;
    this.#elementsLeft = elementsMax;
    this.#depth = 0;
    try {
      this.#message(plan, bytes.length);
    } finally {
      this.#bytes = new Uint8Array(0);
    }
  }

  #message(plan: MessagePlan, end: number): void {
    const level = this.#enter(plan);
    // Encoders write each singular field once, so that many occurrences do not count against the limit.
    let singularLeft = plan.fieldCount;
    while (this.#position < end) {
      const tag = this.#varint(end);
      const number = tag >>> 3;
      level.fieldNumber = number;
      const field = plan.fields[number];
      if (field === undefined) {
        this.#count();
        this.#skip(tag, end, this.#depth);
        continue;
      }
      if (field.isRepeated) level.items[number] = (level.items[number] ?? 0) + 1;
      if (field.isRepeated || --singularLeft < 0) this.#count();
      this.#field(field, tag & 7, end);
    }
    this.#depth--;
  }

  #enter(plan: MessagePlan): Level {
    if (this.#depth === depthMax) throw this.#invalid(`at most ${depthMax} messages in each other`, "more");
    let level = this.#levels[this.#depth];
    if (level === undefined) {
      level = { plan, fieldNumber: 0, items: [] };
      this.#levels.push(level);
    } else {
      level.plan = plan;
      level.fieldNumber = 0;
      level.items.length = 0;
    }
    this.#depth++;
    return level;
  }

  #field(field: FieldPlan, wireType: number, end: number): void {
    if (wireType !== field.wireType) {
      if (!field.isPackable || wireType !== WireType.bytes) {
        throw this.#invalid(contents[field.wireType]!, contents[wireType] ?? `wire type ${wireType}`);
      }
      this.#packed(field.wireType, this.#run(end));
      return;
    }
    if (wireType !== WireType.bytes) {
      this.#scalar(wireType, end);
      return;
    }
    const contentEnd = this.#run(end);
    if (field.message !== undefined) {
      this.#message(field.message, contentEnd);
      return;
    }
    if (field.isText && !this.#isUtf8(contentEnd))
      throw new MessageError("MESSAGE_INVALID", this.#place(), "the text is not UTF-8");
    this.#position = contentEnd;
  }

  #packed(wireType: number, end: number): void {
    while (this.#position < end) {
      this.#count(this.#numberWeight);
      this.#scalar(wireType, end);
    }
  }

  #scalar(wireType: number, end: number): void {
    if (wireType === WireType.varint) this.#skipVarint(end);
    else this.#advance(wireType === WireType.fixed64 ? 8 : 4, end);
  }

  /** Skips an unknown field. */
  #skip(tag: number, end: number, depth: number): void {
    const wireType = tag & 7;
    if (tag >>> 3 === 0) throw this.#invalid("a field number of at least 1", "0");
    if (contents[wireType] === undefined) throw this.#invalid("a wire type of Protobuf", `${wireType}`);
    if (wireType === WireType.bytes) this.#position = this.#run(end);
    else if (wireType === WireType.groupStart) this.#skipGroup(tag, end, depth + 1);
    else this.#scalar(wireType, end);
  }

  #skipGroup(start: number, end: number, depth: number): void {
    if (depth >= depthMax) throw this.#invalid(`at most ${depthMax} groups in each other`, "more");
    // A group ends with a tag that has the same field number and the next wire type.
    for (let tag = this.#varint(end); tag !== start + 1; tag = this.#varint(end)) {
      this.#count();
      this.#skip(tag, end, depth);
    }
  }

  #count(elements = 1): void {
    this.#elementsLeft -= elements;
    if (this.#elementsLeft < 0) throw tooManyElements(this.#place(), this.#elementsMax);
  }

  /** Reads a length prefix. @returns the end of the content */
  #run(end: number): number {
    const length = this.#varint(end);
    this.#assertLeft(length, end);
    return this.#position + length;
  }

  #advance(bytes: number, end: number): void {
    this.#assertLeft(bytes, end);
    this.#position += bytes;
  }

  #assertLeft(bytes: number, end: number): void {
    const left = end - this.#position;
    if (bytes > left) throw this.#invalid(`${bytes} more bytes`, `${left}`);
  }

  /** A varint below 2^32: a tag or a length. */
  #varint(end: number): number {
    const bytes = this.#bytes;
    let value = 0;
    for (let scale = 1; scale <= 2 ** 28 && this.#position < end; scale *= 128) {
      const byte = bytes[this.#position++]!;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80 && value < 2 ** 32) return value;
      if (byte < 0x80) break;
    }
    throw this.#invalid("a tag or length below 2^32", "other bytes");
  }

  #skipVarint(end: number): void {
    const last = Math.min(end, this.#position + 10);
    while (this.#position < last) if (this.#bytes[this.#position++]! < 0x80) return;
    throw this.#invalid("a varint of at most ten bytes", "other bytes");
  }

  #isUtf8(end: number): boolean {
    const bytes = this.#bytes;
    let at = this.#position;
    while (at < end && bytes[at]! < 0x80) at++;
    return at === end || isUtf8(bytes.subarray(at, end));
  }

  #invalid(expected: string, got: string): MessageError {
    return new MessageError("MESSAGE_INVALID", this.#place(), `expected ${expected}, got ${got}`);
  }

  /** The path to what is being read. */
  #place(): string {
    const path: (string | number)[] = [];
    for (const { plan, fieldNumber, items } of this.#levels.slice(0, this.#depth)) {
      const field = plan.fields[fieldNumber];
      if (field !== undefined) path.push(field.name);
      else if (fieldNumber > 0) path.push(`field ${fieldNumber}`);
      if (field?.isRepeated === true) path.push(items[fieldNumber]! - 1);
    }
    return pathOf(path);
  }
}

const check = new BinaryCheck();

/**
 * Validates the bytes of a message before it is decoded, in one pass and without creating objects for it.
 *
 * @param elementsMax - the limit on list items, map entries, unknown fields and repeats of singular fields, at all depths
 * together
 * @param numbersPerElement - how many numbers of a packed list count as one element; they take far less memory than messages
 * @throws {MessageError} that names the field
 */
export function checkBinary(
  desc: DescMessage,
  bytes: Uint8Array,
  elementsMax: number,
  numbersPerElement = 1,
): void {
  check.run(planOf(desc), bytes, elementsMax, numbersPerElement);
}
