import { copyWords } from "@mon/base";

/** Runs up to this length are copied word by word, which is faster for them than a call of `set`. */
const shortBytesMax = 512;

/**
 * Copies encoded samples to `target` in another order, and returns `target`.
 *
 * @param starts - the offset of each sample in `sent`, followed by the end of the last one
 * @param places - for each sample of the result, its index in `sent`
 */
export function reorderSamples(
  sent: Uint8Array,
  starts: readonly number[],
  places: readonly number[],
  target: Uint8Array,
): Uint8Array {
  const read = viewOf(sent);
  const written = viewOf(target);
  // `copyWords` may read and write up to seven bytes past the end.
  const wordsEnd = sent.length - 7;
  for (let i = 0, to = 0; i < places.length; ) {
    const from = starts[places[i]!]!;
    for (i++; i < places.length && places[i] === places[i - 1]! + 1; ) i++;
    const size = starts[places[i - 1]! + 1]! - from;
    if (size <= shortBytesMax && Math.max(from, to) + size <= wordsEnd)
      copyWords(read, from, written, to, size);
    else target.set(sent.subarray(from, from + size), to);
    to += size;
  }
  return target;
}

export function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}
