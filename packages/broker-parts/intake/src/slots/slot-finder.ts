import {
  allocateSlots,
  fieldEnd,
  type SampleSlots,
  type SeriesDictionary,
  slotNote,
  tag,
  varintEnd,
} from "@mon/store/internal";

/** Looks up the samples of encoded reports in a dictionary. Senders keep the order of their series, so one usually costs one comparison of its bytes, and no hash. */
export class SlotFinder {
  /** For each sample of the current report, its slot and the two halves of its value. */
  readonly #found: number[] = [];

  /**
   * Returns the samples in the order in which they were sent; undefined unless each is in the dictionary and is encoded canonically.
   *
   * @param sent - encoded samples, which may be malformed
   */
  find(dictionary: SeriesDictionary, sent: Uint8Array, samplesMax: number): SampleSlots | undefined {
    const { buffer, byteOffset, length } = sent;
    const bytes = new Uint8Array(buffer, byteOffset, length);
    const view = new DataView(buffer, byteOffset, length);
    const found = this.#found;
    let count = 0;
    for (let at = 0, previous = -1; at < length; count++) {
      const end = fieldEnd(bytes, at);
      const name = varintEnd(bytes, at + 1);
      const nameEnd = fieldEnd(bytes, name);
      const hasValue = nameEnd < end && bytes[nameEnd] === tag.value;
      const rest = hasValue ? nameEnd + 9 : nameEnd;
      if (bytes[at] !== tag.samples || end > length || rest > end || count >= samplesMax) return undefined;
      const successor = previous < 0 ? -1 : dictionary.noteAt(previous, slotNote.successor) - 1;
      const slot = dictionary.slotOf(
        view,
        name,
        nameEnd,
        rest,
        end,
        successor < 0 ? previous + 1 : successor,
      );
      const low = hasValue ? view.getInt32(nameEnd + 1, true) : 0;
      const high = hasValue ? view.getInt32(nameEnd + 5, true) : 0;
      if (slot < 0 || (hasValue && (low | high) === 0)) return undefined;
      if (previous >= 0) dictionary.setNote(previous, slotNote.successor, slot + 1);
      found[3 * count] = previous = slot;
      found[3 * count + 1] = low;
      found[3 * count + 2] = high;
      at = end;
    }
    if (count === 0) return undefined;
    const samples = allocateSlots(dictionary, count);
    for (let i = 0; i < count; i++) {
      samples.slots[i] = found[3 * i]!;
      samples.words[2 * i] = found[3 * i + 1]!;
      samples.words[2 * i + 1] = found[3 * i + 2]!;
    }
    return samples;
  }
}
