/**
 * The encoding of commands and of the items of snapshots. Each value is a kind in one byte, its length in four bytes, and its content.
 */
import { RaftError } from "@mon/raft";
import { parseResult, stringifyResult, survivesJson } from "@mon/raft/internal";

const kinds = { bytes: 0, json: 1 } as const;
const headBytes = 5;

/** The content of a value: its bytes, or its JSON. */
export type Content = Uint8Array | string;

/** @throws {TypeError} if other replicas would get a different value */
export function contentOf(value: unknown, what: string): Content {
  if (value instanceof Uint8Array) return value;
  if (survivesJson(value)) return stringifyResult(value);
  throw new TypeError(
    `${what} must be a Uint8Array or a JSON value, without undefined, NaN, Infinity, nested bytes, or instances of classes such as Map and Date`,
  );
}

export function encodedBytes(content: Content): number {
  return headBytes + Buffer.byteLength(content);
}

/** Writes a value into a buffer that has room for it, and returns the offset after it. */
export function writeValue(target: Buffer, offset: number, content: Content): number {
  const start = offset + headBytes;
  let { length } = content;
  if (typeof content === "string") length = target.write(content, start);
  else target.set(content, start);
  target[offset] = typeof content === "string" ? kinds.json : kinds.bytes;
  target.writeUInt32BE(length, offset + 1);
  return start + length;
}

/**
 * Decodes the complete values at the start of `bytes`, and adds them to `values`. Bytes are copied, so a state machine may keep and change them.
 *
 * @returns the number of bytes that were read
 */
export function readValues(bytes: Buffer, values: unknown[]): number {
  let offset = 0;
  while (offset + headBytes <= bytes.length) {
    const start = offset + headBytes;
    const end = start + bytes.readUInt32BE(offset + 1);
    if (end > bytes.length) break;
    const kind = bytes[offset];
    if (kind === kinds.json) values.push(parseResult(bytes.toString("utf8", start, end)));
    else if (kind === kinds.bytes) values.push(Buffer.from(bytes.subarray(start, end)));
    else
      throw new RaftError(
        "RAFT_STORAGE_UNSUPPORTED",
        `a value has the unknown kind ${kind}: upgrade this replica`,
      );
    offset = end;
  }
  return offset;
}
