import { type Fragment, StoreError } from "@mon/store";
import { murmur3 } from "@mon/store/internal";

/** The format version of an item. */
const itemVersion = 1;
/** The size of the arrival time, which the server prepends to each item. */
const prefixBytes = 8;
const headBytes = 1;
/** The size of a fragment's fixed fields in an item: the length of the host id, the timestamp, and the length of the bytes. */
const fragmentHeadBytes = 1 + 8 + 4;

const latin1 = new TextDecoder("latin1");

/** Bytes that a fragment takes in an item. */
export function queuedBytesOf({ hostId, bytes }: Fragment): number {
  return fragmentHeadBytes + hostId.length + bytes.length;
}

/** Encodes fragments as one item of the queue. */
export function encodeItem(fragments: readonly Fragment[]): Uint8Array {
  let size = headBytes;
  for (const fragment of fragments) size += queuedBytesOf(fragment);
  const item = Buffer.allocUnsafe(size);
  item[0] = itemVersion;
  let at = headBytes;
  for (const { hostId, timestampMs, bytes } of fragments) {
    item[at] = hostId.length;
    at += 1 + item.write(hostId, at + 1, "latin1");
    at = item.writeDoubleBE(timestampMs, at);
    at = item.writeUInt32BE(bytes.length, at);
    item.set(bytes, at);
    at += bytes.length;
  }
  return item;
}

/**
 * Decodes an item as the server returns it, with its arrival time. The fragments are views of the input.
 *
 * @throws {StoreError} STORE_CORRUPT, STORE_VERSION_UNKNOWN
 */
export function decodeItem(prefixed: Uint8Array): Fragment[] {
  const item = prefixed.subarray(prefixBytes);
  const version = item[0];
  if (version !== itemVersion)
    throw new StoreError(
      "STORE_VERSION_UNKNOWN",
      `expected an item of the queue of version ${itemVersion}, got ${version}`,
    );
  const view = new DataView(item.buffer, item.byteOffset, item.length);
  const fragments: Fragment[] = [];
  let at = headBytes;
  try {
    while (at < item.length) {
      const idEnd = at + 1 + view.getUint8(at);
      const hostId = latin1.decode(item.subarray(at + 1, idEnd));
      const timestampMs = view.getFloat64(idEnd);
      const begin = idEnd + 12;
      at = begin + view.getUint32(idEnd + 8);
      if (at > item.length) throw new RangeError("a fragment past the end of an item");
      const bytes = item.subarray(begin, at);
      const { high, low } = murmur3(bytes);
      fragments.push({ hostId, timestampMs, idHigh: high, idLow: low, bytes });
    }
  } catch (cause) {
    // DataView throws a RangeError if the item is truncated.
    throw new StoreError("STORE_CORRUPT", "an item of the queue is damaged", { cause });
  }
  return fragments;
}
