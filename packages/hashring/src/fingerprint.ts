import { sha256 } from "js-sha256";
import type { Points } from "./points.ts";
import { encodeRecord, type RingRecord } from "./serialized-ring.ts";

/** Encoded size of a point: its position and its member's index. */
const POINT_BYTES = 6;

/**
 * Returns the first 8 bytes of a SHA-256, in hexadecimal. The input is the record as canonical JSON, followed by each point
 * in ascending order: its position (4 bytes, little-endian) and member index (2 bytes, little-endian).
 *
 * The record determines the points. They are hashed anyway, so that a faulty implementation gets a different fingerprint
 * instead of silently routing keys differently.
 */
export function fingerprintOf(record: RingRecord, points: Points): string {
  const bytes = new DataView(new ArrayBuffer(points.length * POINT_BYTES));
  for (let i = 0; i < points.length; i++) {
    bytes.setUint32(i * POINT_BYTES, points.positions[i]!, true);
    bytes.setUint16(i * POINT_BYTES + 4, points.owners[i]!, true);
  }
  // Browsers and edge workers have no synchronous SHA-256.
  return sha256.create().update(encodeRecord(record)).update(new Uint8Array(bytes.buffer)).hex().slice(0, 16);
}
