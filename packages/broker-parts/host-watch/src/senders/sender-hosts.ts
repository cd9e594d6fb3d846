import type { SenderLink } from "@mon/intake";
import { LRUCache } from "lru-cache";
import { isLocalName } from "../report-inspection.ts";
import { senderLabelsOf, witnessMs } from "./route.ts";

/** When some hosts of a sender have last arrived, by the monotonic clock. The latest is last. */
type Arrivals = Map<string, number>;

const hostsMax = 4;
const namesMax = 10_000;

/**
 * Remembers a few hosts of each sender whose requests this broker divides among the owners. An owner may get only one host of a sender,
 * and would otherwise take the sender for that host's own agent.
 */
export class SenderHosts {
  readonly #monotonicNow: () => number;
  readonly #byConnection = new WeakMap<object, { readonly name: string; readonly arrivals: Arrivals }>();
  readonly #byName = new LRUCache<string, Arrivals>({
    maxSize: namesMax,
    sizeCalculation: () => 1,
    memoMethod: () => new Map(),
  });

  constructor(monotonicNow: () => number) {
    this.#monotonicNow = monotonicNow;
  }

  /**
   * Records some hosts of a call, and returns its link with the latest hosts of its sender. Senders are told apart as in {@link SenderLog}: by the call
   * if it has several hosts, otherwise by their connection, and by their name if that is new or shared.
   *
   * @param labels - those of any series of the call
   */
  note(link: SenderLink, hostIds: readonly string[], labels: ReadonlyMap<string, string>): SenderLink {
    const name = link.name + senderLabelsOf(labels).text;
    const real = hostIds.filter((id) => !isLocalName(id));
    const { connection } = link;
    const known = connection && this.#byConnection.get(connection);
    const own = known?.name === name ? known.arrivals : undefined;
    if (connection !== undefined && own === undefined)
      this.#byConnection.set(connection, { name, arrivals: this.#add(new Map(), real) });
    const arrivals = this.#add(own ?? this.#byName.memo(name), real);
    const hasSeveralHosts = real.length > 1;
    return { ...link, hostIds: hasSeveralHosts ? real : [...arrivals.keys()], hasSeveralHosts };
  }

  #add(arrivals: Arrivals, hostIds: readonly string[]): Arrivals {
    const nowMs = this.#monotonicNow();
    for (const id of hostIds) {
      arrivals.delete(id);
      arrivals.set(id, nowMs);
    }
    for (const [id, atMs] of arrivals)
      if (arrivals.size > hostsMax || nowMs - atMs > witnessMs) arrivals.delete(id);
    return arrivals;
  }
}
