import type { SeriesDictionary } from "@mon/store/internal";

/** Remembers which slot followed each slot. Senders keep the order of their series, so that is the best guess for the next lookup. */
export class SlotSuccessors {
  readonly #ofDictionaries = new WeakMap<SeriesDictionary, Int32Array>();

  /** Returns an entry for each current slot of a dictionary, for the caller to update: its successor, or −1. */
  of(dictionary: SeriesDictionary): Int32Array {
    const known = this.#ofDictionaries.get(dictionary);
    if (known !== undefined && known.length >= dictionary.size) return known;
    const successors = new Int32Array(Math.max(dictionary.size, Math.ceil(1.25 * (known?.length ?? 0)))).fill(
      -1,
    );
    if (known !== undefined) successors.set(known);
    this.#ofDictionaries.set(dictionary, successors);
    return successors;
  }
}
