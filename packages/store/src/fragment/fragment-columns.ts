import { murmur3 } from "../bytes/murmur3.ts";
import { copySample } from "../sample/copy-sample.ts";
import { decodeSamples } from "../sample/decode-samples.ts";
import { fieldEnd } from "../sample/wire-walk.ts";
import { blockMs, blockStart } from "./block.ts";
import { type Fragment, type FragmentColumns, fragmentFromSamples } from "./fragment.ts";
import { allocateSlots, SlotFragment, sizeOfSamples, slotsOf } from "./slot-fragment.ts";

export type ColumnFragment = Fragment & { readonly columns: FragmentColumns };

/** What a value adds to an encoded sample: its tag, its bits, and one byte of the sample's length. */
export const valueBytesMax = 10;

export function hasColumns(fragment: Fragment): fragment is ColumnFragment {
  return fragment.columns !== undefined;
}

/** Returns the number of timestamps that a fragment stands for. */
export function rowCountOf({ columns }: Fragment): number {
  return columns === undefined ? 1 : columns.timestampsMs.length;
}

export function lastTimestampOf({ timestampMs, columns }: Pick<Fragment, "timestampMs" | "columns">): number {
  return columns === undefined ? timestampMs : columns.timestampsMs.at(-1)!;
}

/** Returns the size of a fragment's bytes and columns. */
export function payloadBytesOf(fragment: Pick<Fragment, "bytes" | "columns">): number {
  const { columns } = fragment;
  if (columns === undefined) return sizeOfSamples(fragment);
  return sizeOfSamples(fragment) + columns.timestampsMs.byteLength + columns.values.byteLength;
}

/** Returns a view of the bits of doubles, the lower half first. A NaN that is copied as a number may lose its payload. */
export function wordsOf({ buffer, byteOffset, length }: Float64Array): Int32Array {
  return new Int32Array(buffer, byteOffset, 2 * length);
}

export function copyColumns({ timestampsMs, values }: FragmentColumns): FragmentColumns {
  return { timestampsMs: timestampsMs.slice(), values: values.slice() };
}

/** Returns why a fragment's columns are invalid, or undefined. */
export function columnsProblem(fragment: ColumnFragment): string | undefined {
  const { hostId, timestampMs, columns } = fragment;
  const { timestampsMs, values } = columns;
  const series = slotsOf(fragment)?.count ?? countSamples(fragment.bytes);
  if (values.length !== series * timestampsMs.length)
    return `expected ${series * timestampsMs.length} values in the columns, got ${values.length}`;
  if (!Number.isSafeInteger(timestampMs) || timestampsMs[0] !== timestampMs)
    return `expected the columns to begin at the whole millisecond ${timestampMs}, got ${timestampsMs[0]}`;
  const end = ascendingEnd(timestampsMs, 0, blockStart(hostId, timestampMs) + blockMs);
  if (end === timestampsMs.length) return undefined;
  return `expected whole milliseconds that ascend within one block, got ${timestampsMs[end]} after ${timestampsMs[end - 1]}`;
}

function countSamples(bytes: Uint8Array): number {
  let count = 0;
  for (let at = 0; at < bytes.length; at = fieldEnd(bytes, at)) count++;
  return count;
}

/** Returns the first index after `from` whose timestamp does not ascend, is not an integer, or is not before `beforeMs`. */
export function ascendingEnd(timestampsMs: Float64Array, from: number, beforeMs: number): number {
  let end = from + 1;
  for (; end < timestampsMs.length; end++) {
    const timestampMs = timestampsMs[end]!;
    if (!(timestampMs > timestampsMs[end - 1]! && timestampMs < beforeMs && Number.isInteger(timestampMs)))
      break;
  }
  return end;
}

/** Returns canonical samples with their values replaced by those of one row. */
export function rowBytesOf(
  samples: Uint8Array,
  { timestampsMs, values }: FragmentColumns,
  row: number,
): Uint8Array {
  const rows = timestampsMs.length;
  const words = wordsOf(values);
  const bytes = new Uint8Array(samples.length + (valueBytesMax * values.length) / rows);
  let end = 0;
  for (let at = 0, word = 2 * row; at < samples.length; at = fieldEnd(samples, at), word += 2 * rows)
    end = copySample(samples, at, bytes, end, words[word]!, words[word + 1]!);
  return bytes.subarray(0, end);
}

function rowOf({ hostId, hostHash, bytes: first, columns }: ColumnFragment, row: number): Fragment {
  const bytes = rowBytesOf(first, columns, row);
  const { high, low } = murmur3(bytes);
  return { hostId, hostHash, timestampMs: columns.timestampsMs[row]!, idHigh: high, idLow: low, bytes };
}

export function lastRowOf(fragment: ColumnFragment): Fragment {
  const rows = rowCountOf(fragment);
  const first = slotsOf(fragment);
  if (first === undefined) return rowOf(fragment, rows - 1);
  const { hostId, hostHash, columns } = fragment;
  const words = wordsOf(columns.values);
  const last = allocateSlots(first.dictionary, first.count);
  last.slots.set(first.slots);
  for (let i = 0, at = 2 * (rows - 1); i < first.count; i++, at += 2 * rows) {
    last.words[2 * i] = words[at]!;
    last.words[2 * i + 1] = words[at + 1]!;
  }
  return new SlotFragment(hostId, hostHash, columns.timestampsMs[rows - 1]!, last);
}

/** Returns a fragment with columns that must never change. Its first row is the given fragment, which keeps its slots. */
export function withColumns(first: Fragment, columns: FragmentColumns): Fragment {
  const samples = slotsOf(first);
  if (samples === undefined) return { ...first, columns };
  return new SlotFragment(first.hostId, first.hostHash, first.timestampMs, samples, columns);
}

/** Yields the fragments that a fragment with columns stands for. */
export function* rowsOf(fragment: ColumnFragment, from = 0): Generator<Fragment, void, void> {
  for (let row = from; row < rowCountOf(fragment); row++) yield rowOf(fragment, row);
}

/** Returns a fragment without the samples at some indexes, and without their columns. At least one sample must remain. */
export function withoutSamples(fragment: ColumnFragment, places: readonly number[]): ColumnFragment;
export function withoutSamples(fragment: Fragment, places: readonly number[]): Fragment;
export function withoutSamples(fragment: Fragment, places: readonly number[]): Fragment {
  if (places.length === 0) return fragment;
  const { hostId, timestampMs, bytes, columns } = fragment;
  const omitted = new Set(places);
  const samples = decodeSamples(bytes);
  const kept = [...samples.keys()].filter((place) => !omitted.has(place));
  const rest = fragmentFromSamples(
    hostId,
    timestampMs,
    kept.map((place) => samples[place]!),
  );
  if (columns === undefined) return rest;
  const rows = columns.timestampsMs.length;
  const values = new Float64Array(rows * kept.length);
  for (const [to, from] of kept.entries())
    values.set(columns.values.subarray(rows * from, rows * (from + 1)), rows * to);
  return { ...rest, columns: { ...columns, values } };
}
