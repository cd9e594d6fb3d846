/** The wire form of slots; see `WriteReplicasRequest.slot_fragments`. */
import { Code, ConnectError } from "@connectrpc/connect";
import type { SampleSlots, SeriesDictionary } from "@mon/store/internal";
import { allocateSlots, SlotFragment } from "@mon/store/internal";

/** The size of a fragment without its host id and samples, and the size of a sample. */
const headBytes = 17;
const sampleBytes = 12;

/** The receiver's slots for those of a sender's dictionary. */
export interface SlotMapping {
  /** The receiver's dictionary. */
  readonly dictionary: SeriesDictionary;
  /** The receiver's slot plus 1, or 0 where it is not known. */
  readonly slots: Int32Array | number[];
}

export function encodeSlotNumbers({ count, slots }: SampleSlots): Uint8Array {
  const bytes = Buffer.allocUnsafe(4 * count);
  for (let i = 0; i < count; i++) bytes.writeUInt32LE(slots[i]!, 4 * i);
  return bytes;
}

export function decodeSlotNumbers({ buffer, byteOffset, length }: Uint8Array): number[] {
  const view = new DataView(buffer, byteOffset, length);
  const slots: number[] = [];
  for (let at = 0; at + 4 <= length; at += 4) slots.push(view.getUint32(at, true));
  return slots;
}

export function encodeSlotFragments(fragments: readonly SlotFragment[]): Uint8Array {
  let size = 0;
  for (const { hostId, samples } of fragments)
    size += headBytes + hostId.length + sampleBytes * samples.count;
  const bytes = Buffer.allocUnsafe(size);
  const view = new DataView(bytes.buffer, bytes.byteOffset, size);
  let at = 0;
  for (const { hostId, timestampMs, samples } of fragments) {
    const { dictionary, count, slots, words } = samples;
    bytes[at++] = hostId.length;
    for (let i = 0, { length } = hostId; i < length; i++) bytes[at++] = hostId.charCodeAt(i);
    view.setFloat64(at, timestampMs, true);
    view.setUint32(at + 8, dictionary.serial, true);
    view.setUint32(at + 12, count, true);
    at += headBytes - 1;
    for (let i = 0; i < count; i++, at += sampleBytes) {
      view.setUint32(at, slots[i]!, true);
      view.setInt32(at + 4, words[2 * i]!, true);
      view.setInt32(at + 8, words[2 * i + 1]!, true);
    }
  }
  return bytes;
}

/**
 * Decodes fragments into the receiver's own slots. A fragment with a slot that is not mapped becomes undefined.
 *
 * @param mappingOf - finds the mapping by a host and by the sender's number for its dictionary
 * @throws {ConnectError} INVALID_ARGUMENT if the bytes are malformed
 */
export function decodeSlotFragments(
  { buffer, byteOffset, length }: Uint8Array,
  mappingOf: (hostId: string, dictionary: number) => SlotMapping | undefined,
): (SlotFragment | undefined)[] {
  const bytes = Buffer.from(buffer, byteOffset, length);
  const view = new DataView(buffer, byteOffset, length);
  const fragments: (SlotFragment | undefined)[] = [];
  for (let at = 0; at < length; ) {
    const time = at + 1 + bytes[at]!;
    const start = time + headBytes - 1;
    const count = start <= length ? view.getUint32(time + 12, true) : 0;
    const end = start + sampleBytes * count;
    if (count === 0 || end > length)
      throw new ConnectError(
        `slot_fragments: the fragment at byte ${at} is empty or truncated`,
        Code.InvalidArgument,
      );
    const hostId = bytes.toString("latin1", at + 1, time);
    const mapping = mappingOf(hostId, view.getUint32(time + 8, true));
    const samples = mapping && readSamples(view, start, count, mapping);
    fragments.push(samples && new SlotFragment(hostId, undefined, view.getFloat64(time, true), samples));
    at = end;
  }
  return fragments;
}

function readSamples(
  view: DataView,
  start: number,
  count: number,
  mapping: SlotMapping,
): SampleSlots | undefined {
  const samples = allocateSlots(mapping.dictionary, count);
  const { slots, words } = samples;
  const own = mapping.slots;
  for (let i = 0, at = start; i < count; i++, at += sampleBytes) {
    const sent = view.getUint32(at, true);
    if (sent >= own.length || own[sent] === 0) return undefined;
    slots[i] = own[sent]! - 1;
    words[2 * i] = view.getInt32(at + 4, true);
    words[2 * i + 1] = view.getInt32(at + 8, true);
  }
  return samples;
}
