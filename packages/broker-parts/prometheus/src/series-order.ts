import { SlotSuccessors } from "@mon/intake";
import type { SeriesDictionary } from "@mon/store/internal";

const successors = new SlotSuccessors();
const orders = new WeakMap<SeriesDictionary, SeriesOrder>();

/**
 * The order in which the series of a host were last sent. A slot is expected only after its series was parsed in full, and its labels alone
 * named the host. The same labels name the same host again, so they need not be parsed when they match.
 */
export class SeriesOrder {
  /** For each slot, the one that followed it, or −1. Smaller numbers stand for slots of the next host; see {@link slotOfNextHost}. */
  successors: Int32Array = new Int32Array(0);
  /** One is enough, because all shards of a sender get the scrapes in the same order. */
  nextHostId: string | undefined;
  /** The slots that have followed another host, each with the host that it named. */
  readonly #firstSlots = new Map<number, string>();

  /** Returns the order of a dictionary, with room for all its current slots. */
  static of(dictionary: SeriesDictionary): SeriesOrder {
    let order = orders.get(dictionary);
    if (order === undefined) {
      order = new SeriesOrder();
      orders.set(dictionary, order);
    }
    order.successors = successors.of(dictionary);
    return order;
  }

  /** Records that a slot was followed by one of another host. */
  link(slot: number, next: SeriesOrder, nextHostId: string, nextSlot: number): void {
    this.successors[slot] = -2 - nextSlot;
    this.nextHostId = nextHostId;
    next.#firstSlots.set(nextSlot, nextHostId);
  }

  /** Returns the slot of this host that another host's successor stands for; −1 if it was meant for a different host or dictionary. */
  slotOfNextHost(successor: number, hostId: string): number {
    return this.#firstSlots.get(-2 - successor) === hostId ? -2 - successor : -1;
  }
}
