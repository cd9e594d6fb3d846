import type { ForwardedFragment } from "@mon/proto/internal";
import type { DictionaryStore, SeriesDictionary, SlotFragment } from "@mon/store/internal";
import { decodeSlotFragments, decodeSlotNumbers, type SlotMapping } from "./slot-messages.ts";

/** Higher slots are not mapped, so their fragments keep their labels. This is above the most series that a host may have by default. */
const slotsMax = 2 ** 24;

/** Up to this length, a plain array takes less memory than a typed one. */
const plainSlotsMax = 48;

interface NumberedMapping extends SlotMapping {
  /** The sender's number for its dictionary. */
  readonly number: number;
}

/**
 * Maps the slots that one stream sends to those of the store. The series of a slot never changes on either side, so a mapping can be
 * lost, but not wrong. It is lost when either side replaces the host's dictionary, and its memory is freed with the store's dictionary.
 */
export class ReceivedSlots {
  readonly #store: DictionaryStore | undefined;
  readonly #mappings = new WeakMap<SeriesDictionary, NumberedMapping>();

  /** @param store - without one, no slots are mapped */
  constructor(store: DictionaryStore | undefined) {
    this.#store = store;
  }

  /** Decodes `slot_fragments`. A fragment with a slot that is not mapped becomes undefined. */
  decode(bytes: Uint8Array): (SlotFragment | undefined)[] {
    return decodeSlotFragments(bytes, (hostId, number) => {
      const dictionary = this.#store?.dictionaryOf(hostId);
      const mapping = dictionary && this.#mappings.get(dictionary);
      return mapping?.number === number ? mapping : undefined;
    });
  }

  /** Maps the slots of fragments that have been written. @returns the indexes of those whose series the store has all accepted */
  learn(fragments: readonly ForwardedFragment[]): number[] {
    return [...fragments.keys()].filter((index) => this.#learn(fragments[index]!));
  }

  #learn({ hostId, samples, dictionary: number, slots: encoded }: ForwardedFragment): boolean {
    const dictionary = encoded.length === 0 ? undefined : this.#store?.dictionaryOf(hostId);
    if (dictionary === undefined) return false;
    const found = dictionary.find(samples);
    const sent = decodeSlotNumbers(encoded);
    const length = 1 + sent.reduce((highest, slot) => Math.max(highest, slot), 0);
    if (!found.isKnown || found.count !== sent.length || length > slotsMax) return false;
    const { slots } = this.#mappingFor(dictionary, number, length);
    for (let i = 0; i < sent.length; i++) slots[sent[i]!] = found.slots[i]! + 1;
    return true;
  }

  #mappingFor(dictionary: SeriesDictionary, number: number, length: number): SlotMapping {
    const last = this.#mappings.get(dictionary);
    const known = last?.number === number ? last : undefined;
    if (known !== undefined && known.slots.length >= length) return known;
    const size = Math.max(dictionary.size, length + (known === undefined ? 0 : length >> 2));
    const slots = size <= plainSlotsMax ? new Array<number>(size).fill(0) : new Int32Array(size);
    for (let slot = 0; known !== undefined && slot < known.slots.length; slot++)
      slots[slot] = known.slots[slot]!;
    const mapping = { dictionary, number, slots };
    this.#mappings.set(dictionary, mapping);
    return mapping;
  }
}
