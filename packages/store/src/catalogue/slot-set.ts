import type { SampleSlots, SeriesDictionary } from "./series-dictionary.ts";

/** A set of slots of any dictionaries, at one bit for each slot. It does not keep a dictionary in memory. */
export class SlotSet {
  readonly #bits = new WeakMap<SeriesDictionary, Uint8Array>();

  hasAll({ dictionary, count, slots }: SampleSlots): boolean {
    const bits = this.#bits.get(dictionary);
    if (bits === undefined) return false;
    for (let i = 0; i < count; i++) {
      const slot = slots[i]!;
      if (slot >>> 3 >= bits.length || (bits[slot >>> 3]! & (1 << (slot & 7))) === 0) return false;
    }
    return true;
  }

  addAll({ dictionary, count, slots }: SampleSlots): void {
    let bits = this.#bits.get(dictionary);
    if (bits === undefined || 8 * bits.length < dictionary.size) {
      const larger = new Uint8Array(Math.ceil(dictionary.size / 6));
      if (bits !== undefined) larger.set(bits);
      bits = larger;
      this.#bits.set(dictionary, bits);
    }
    for (let i = 0; i < count; i++) bits[slots[i]! >>> 3]! |= 1 << (slots[i]! & 7);
  }

  /** Removes all slots of a dictionary. */
  clear(dictionary: SeriesDictionary): void {
    this.#bits.delete(dictionary);
  }
}
