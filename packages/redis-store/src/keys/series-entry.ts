import { decodeSamples, encodeSamples, Kind, type Series } from "@mon/store";
import { hasInstance, murmur3 } from "@mon/store/driver";

/** One entry of a host's series hash. */
export interface SeriesEntry {
  /** Its id: 64 bits of a hash of its name and labels, as eight characters of Latin-1. */
  readonly id: string;
  readonly kind: Kind;
  /** The kind as a byte, then the series as the canonical bytes of a sample whose value is 0 (R2). */
  readonly value: Buffer;
  /** Whether the series has an `instance` label. Such series count against a separate, higher limit. */
  readonly hasInstance: boolean;
}

export function seriesEntry(series: Series): SeriesEntry {
  const { name, labels, kind } = series;
  const nameless = encodeSamples([{ name, labels, kind: Kind.unspecified, value: 0, flags: 0 }]);
  const body = encodeSamples([{ name, labels, kind, value: 0, flags: 0 }]);
  const value = Buffer.allocUnsafe(1 + body.length);
  value[0] = kind;
  value.set(body, 1);
  return { id: idText(nameless), kind, value, hasInstance: hasInstance(series) };
}

/**
 * Decodes a stored entry.
 *
 * @throws {StoreError} STORE_FRAGMENT_INVALID if the entry is malformed
 */
export function seriesOfEntry(value: Uint8Array): Series {
  const [sample] = decodeSamples(value.subarray(1));
  const { name, labels, kind } = sample!;
  return { name, labels, kind };
}

/** The bytes with which a label named `instance` begins in the canonical encoding. */
const instanceField = Buffer.from("\x0a\x08instance\x12");

/** Whether a stored entry's series has an `instance` label. Returns false if the entry is damaged or has a newer format. */
export function entryHasInstance(value: Uint8Array): boolean {
  if (!Buffer.from(value.buffer, value.byteOffset, value.length).includes(instanceField)) return false;
  try {
    return hasInstance(seriesOfEntry(value));
  } catch {
    // Readers report the damaged entry. It must not block writes to the host.
    return false;
  }
}

/** The 64-bit hash of some bytes, as eight characters of Latin-1. */
function idText(bytes: Uint8Array): string {
  const { high, low } = murmur3(bytes);
  const id = Buffer.allocUnsafe(8);
  id.writeUInt32BE(high, 0);
  id.writeUInt32BE(low, 4);
  return id.toString("latin1");
}
