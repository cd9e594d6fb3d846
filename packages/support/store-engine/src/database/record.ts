import { crc32 } from "node:zlib";
import { viewOf } from "./key.ts";

/** Bytes of the checksum before a payload. */
const sealBytes = 4;

/**
 * Returns the stored value for a payload: a CRC-32 of the key and the payload, followed by the payload. Because the checksum
 * covers the key, a corrupted key is detected too.
 */
export function sealed(key: Uint8Array, payload: Uint8Array): Uint8Array {
  const value = Buffer.allocUnsafe(sealBytes + payload.length);
  value.set(payload, sealBytes);
  value.writeUInt32BE(crc32(payload, crc32(key)));
  return value;
}

/** The payload of a record, a view of `value`; undefined when the checksum does not hold. */
export function unseal(key: Uint8Array, value: Uint8Array): Uint8Array | undefined {
  if (value.length < sealBytes) return undefined;
  const payload = value.subarray(sealBytes);
  return viewOf(value).getUint32(0) === crc32(payload, crc32(key)) ? payload : undefined;
}

const textDecoder = new TextDecoder();

/** The payload of a record that holds JSON. */
export function jsonPayload(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

/** Parses a payload of {@link jsonPayload}. The type is not validated, since the checksum has been verified. */
export function jsonOfPayload<T>(payload: Uint8Array): T {
  return JSON.parse(textDecoder.decode(payload)) as T;
}
