import type { SampleSlots, SeriesDictionary } from "@mon/store/internal";
import { mixFirst } from "@mon/store/internal";

/** The lists of one dictionary by their hash, and their total size in slots. */
interface InternedLists {
  readonly byHash: Map<number, Int32Array>;
  size: number;
}

/** What a list takes beside its slots, counted in slots. */
const listOverhead = 48;
/** Senders split some scrapes at arbitrary points, so the lists of a dictionary are forgotten when they exceed this size for each of its slots. */
const sizePerSlotMax = 12;

/** Interns the lists of slots that fragments have. Equal lists of one dictionary have the same series. Their memory is freed with it. */
export class SlotLists {
  readonly #ofDictionaries = new WeakMap<SeriesDictionary, InternedLists>();

  /** Returns the same object for equal lists, unless it has forgotten the earlier one. O(slots). */
  intern({ dictionary, count, slots }: SampleSlots): object {
    let hash = count;
    for (let i = 0; i < count; i++) hash = mixFirst(hash, slots[i]!);
    let lists = this.#ofDictionaries.get(dictionary);
    const known = lists?.byHash.get(hash);
    if (known?.length === count && startsWith(slots, known)) return known;
    if (lists === undefined || lists.size > sizePerSlotMax * dictionary.size) {
      lists = { byHash: new Map(), size: 0 };
      this.#ofDictionaries.set(dictionary, lists);
    }
    const list = slots.slice(0, count);
    lists.byHash.set(hash, list);
    lists.size += listOverhead + count;
    return list;
  }
}

function startsWith(slots: Int32Array, list: Int32Array): boolean {
  for (let i = 0; i < list.length; i++) if (slots[i] !== list[i]) return false;
  return true;
}
