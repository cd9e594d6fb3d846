/**
 * The Collector passes on strings that are not UTF-8, and does not retry a request that is refused. Such strings are therefore marked
 * before a request is decoded, and the translation rejects only the data points that they belong to.
 */
import { isUtf8 } from "node:buffer";
import { type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { BinaryReader, BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { checkBinary, MessageError } from "@mon/proto/check";
import { ExportMetricsServiceRequestSchema } from "@mon/proto/internal";

/** Replaces each invalid sequence. Unicode reserves it for use within a program, whereas senders do send U+FFFD. */
const mark = "\ufdd0";
const replacementBytes = "\xef\xbf\xbd";
const depthMax = 100;
/** The number of fields that may be read for each element that a request may have. */
const fieldsPerElement = 8;
/** Matches every escape of JSON, and captures those that are half of a surrogate pair. */
const jsonEscape = /\\(?:ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|(ud[89a-f][\da-f]{2})|.)/gis;

/** Whether a decoded string was not UTF-8. */
export function isInvalidText(text: string): boolean {
  return text.includes(mark);
}

/** Returns a decoded string with U+FFFD in place of what was not UTF-8. */
export function readableText(text: string): string {
  return text.replaceAll(mark, "\ufffd");
}

/**
 * Validates an export in Protobuf.
 *
 * @returns the same bytes, or a copy in which invalid text is marked
 * @throws {MessageError} if the bytes are not an export, or have too many elements
 */
export function checkedExport(bytes: Uint8Array, elementsMax: number, numbersPerElement: number): Uint8Array {
  const schema = ExportMetricsServiceRequestSchema;
  try {
    checkBinary(schema, bytes, elementsMax, numbersPerElement);
    return bytes;
  } catch (error) {
    if (!(error instanceof MessageError) || error.code !== "MESSAGE_INVALID") throw error;
    let marked: Pieces | undefined;
    try {
      marked = markedMessage(schema, bytes, 0, { fields: fieldsPerElement * elementsMax });
    } catch {
      // The request is malformed, and the first error names a field.
      throw error;
    }
    if (marked === undefined) throw error;
    const copy = Buffer.concat(marked.pieces, marked.length);
    checkBinary(schema, copy, elementsMax, numbersPerElement);
    return copy;
  }
}

/** Returns JSON in which invalid text is marked. That includes half of a surrogate pair, as JavaScript writes a truncated emoji. */
export function markedJson(body: Uint8Array): Uint8Array {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
  if (isUtf8(bytes) && !bytes.includes("\\ud") && !bytes.includes("\\uD")) return body;
  return Buffer.from(markedText(bytes).replace(jsonEscape, (all, half) => (half === undefined ? all : mark)));
}

function markedText(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    .toString("latin1")
    .split(replacementBytes)
    .map((part) => Buffer.from(part, "latin1").toString().replaceAll("\ufffd", mark))
    .join("\ufffd");
}

interface Pieces {
  readonly pieces: readonly Uint8Array[];
  readonly length: number;
}

/** Encodes a message again with its invalid text marked. @returns undefined if it has none */
function markedMessage(
  desc: DescMessage,
  bytes: Uint8Array,
  depth: number,
  left: { fields: number },
): Pieces | undefined {
  const reader = new BinaryReader(bytes);
  const pieces: Uint8Array[] = [];
  let copied = 0;
  while (reader.pos < reader.len) {
    if (depth > depthMax || --left.fields < 0) throw new Error("the message is too large");
    const [number, wireType] = reader.tag();
    const field = desc.fields.find((candidate) => candidate.number === number);
    if (field === undefined || wireType !== WireType.LengthDelimited) {
      reader.skip(wireType, number);
      continue;
    }
    const start = reader.pos;
    const content = reader.bytes();
    let marked: Pieces | undefined;
    if (field.message !== undefined) marked = markedMessage(field.message, content, depth + 1, left);
    else if (field.scalar === ScalarType.STRING && !isUtf8(content)) {
      const text = Buffer.from(markedText(content));
      marked = { pieces: [text], length: text.length };
    }
    if (marked === undefined) continue;
    pieces.push(bytes.subarray(copied, start), new BinaryWriter().uint32(marked.length).finish());
    for (const piece of marked.pieces) pieces.push(piece);
    copied = reader.pos;
  }
  if (copied === 0) return undefined;
  pieces.push(bytes.subarray(copied));
  return { pieces, length: pieces.reduce((sum, { length }) => sum + length, 0) };
}
