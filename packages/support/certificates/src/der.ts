/**
 * Encodes and decodes ASN.1 values in the Distinguished Encoding Rules (DER): a tag, a length and the content.
 *
 * @see ITU-T X.690, §8 and §10
 */

import { InvalidInputError } from "@mon/base/internal";

/** A value with its tag and length. */
export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  if (length < 0x80) return Buffer.concat([Buffer.of(tag, length), content]);
  const bytes = length < 0x100 ? [length] : [length >> 8, length & 0xff];
  return Buffer.concat([Buffer.of(tag, 0x80 | bytes.length, ...bytes), content]);
}

export function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(tags.sequence, ...parts);
}

/** Tags of this package's values. */
export const tags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectIdentifier: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

/** A decoded value. */
export interface DerValue {
  readonly tag: number;
  readonly content: Buffer;
  /** The complete encoding, including tag and length. */
  readonly whole: Buffer;
}

/** Decodes consecutive values. The bytes must be valid: Node has parsed them as a certificate before. */
export function valuesIn(bytes: Buffer): DerValue[] {
  const values: DerValue[] = [];
  for (let at = 0; at < bytes.length; ) {
    let start = at + 2;
    let length = bytes[at + 1]!;
    if (length > 0x80) {
      const size = length & 0x7f;
      length = bytes.readUIntBE(start, size);
      start += size;
    }
    const end = start + length;
    values.push({ tag: bytes[at]!, content: bytes.subarray(start, end), whole: bytes.subarray(at, end) });
    at = end;
  }
  return values;
}

/** A time. @see RFC 5280, §4.1.2.5: two digits of the year until 2049, four from then on */
export function time(ms: number): Buffer {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) throw new InvalidInputError("the certificate's validity is out of range");
  const text = date.toISOString().replace(/\.\d+|[-:T]/g, "");
  return ms < Date.UTC(2050)
    ? der(tags.utcTime, Buffer.from(text.slice(2)))
    : der(tags.generalizedTime, Buffer.from(text));
}

/** Encodes random bytes as a positive serial number, which is unique in practice. */
export function serialNumber(random: Uint8Array): Buffer {
  const bytes = Buffer.from(random);
  // Clearing the top bit makes the number positive, and setting the next one keeps its encoding minimal.
  bytes[0] = (bytes[0]! & 0x7f) | 0x40;
  return der(tags.integer, bytes);
}
