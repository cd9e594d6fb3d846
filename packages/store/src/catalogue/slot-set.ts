import type { SampleSlots, SeriesDictionary } from "./series-dictionary.ts";

/** A set of slots of any dictionaries. It does not keep a dictionary in memory. */
export class SlotSet {
  /** One bit for each slot, or the number of slots while the set has exactly the first ones, as it does for most small hosts. */
  readonly #known = new WeakMap<SeriesDictionary, Uint8Array | number>();

  hasAll({ dictionary, count, slots }: SampleSlots): boolean {
    const bits = this.#known.get(dictionary) ?? 0;
    for (let i = 0; i < count; i++) {
      const slot = slots[i]!;
      const isIn =
        typeof bits === "number"
          ? slot < bits
          : slot >>> 3 < bits.length && (bits[slot >>> 3]! & (1 << (slot & 7))) !== 0;
      if (!isIn) return false;
    }
    return true;
  }

  /** Adds distinct slots. */
  addAll({ dictionary, count, slots }: SampleSlots): void {
    const known = this.#known.get(dictionary) ?? 0;
    if (count === dictionary.size) {
      this.#known.set(dictionary, count);
      return;
    }
    let bits = known;
    if (typeof bits === "number" || 8 * bits.length < dictionary.size) {
      bits = new Uint8Array(Math.ceil(dictionary.size / 6));
      if (typeof known !== "number") bits.set(known);
      else for (let slot = 0; slot < known; slot++) bits[slot >>> 3]! |= 1 << (slot & 7);
      this.#known.set(dictionary, bits);
    }
    for (let i = 0; i < count; i++) bits[slots[i]! >>> 3]! |= 1 << (slots[i]! & 7);
  }

  /** Removes all slots of a dictionary. */
  clear(dictionary: SeriesDictionary): void {
    this.#known.delete(dictionary);
  }
}
