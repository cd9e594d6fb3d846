import { crc32 } from "node:zlib";

/** The version of a backup's format. Version 1 has samples as fragments, and version 2 as chunks. */
export type BackupVersion = 1 | 2;

/** Returns the first bytes of a backup: "MONBAK" and the version of the format. */
export function preambleOf(version: BackupVersion): Uint8Array {
  return Uint8Array.of(0x4d, 0x4f, 0x4e, 0x42, 0x41, 0x4b, 0, version);
}

/** Bytes of the preamble before the version. */
export const magicBytes = 6;

/** What a frame holds. */
export const frameType = { header: 1, fragments: 2, hosts: 3, trailer: 4, chunks: 5, parts: 6 } as const;

export type FrameType = (typeof frameType)[keyof typeof frameType];

/** Bytes of a frame around its payload: type and length before it, checksum after it. */
export const frameHeadBytes = 5;
export const frameTailBytes = 4;

/** The maximum payload size. It fits a single fragment of 64 MiB, which is more than any port accepts. */
export const payloadBytesMax = 68_157_440;

/** An encoded frame, and its checksum, which is the initial value of the next frame's checksum. */
export interface EncodedFrame {
  readonly bytes: Uint8Array;
  readonly checksum: number;
}

/**
 * Encodes a frame: type, payload length (32 bits, big-endian), payload, and a CRC-32 of these that starts from the previous
 * frame's checksum. Because the checksums are chained, a missing, repeated or reordered frame is detected like a damaged one.
 */
export function encodeFrame(type: FrameType, payload: Uint8Array, checksumBefore: number): EncodedFrame {
  const bytes = new Uint8Array(frameHeadBytes + payload.length + frameTailBytes);
  const view = new DataView(bytes.buffer);
  bytes[0] = type;
  view.setUint32(1, payload.length);
  bytes.set(payload, frameHeadBytes);
  const end = frameHeadBytes + payload.length;
  const checksum = crc32(bytes.subarray(0, end), checksumBefore);
  view.setUint32(end, checksum);
  return { bytes, checksum };
}
