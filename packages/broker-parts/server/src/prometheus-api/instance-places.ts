import { noInstance, ruleHostPrefix, type Series } from "@mon/store";

/**
 * Tells in one pass over the index which stored series may repeat the labels of another. The first place at which a value of `instance`
 * is seen is its home: a host, with the value either as its id or as a stored label. Series at home differ from each other. Rules store
 * series about all hosts, so their ids are never a home.
 */
export class InstancePlaces {
  readonly #homes = new Map<string, string>();
  #lastHostId: string | undefined;
  #lastLabel: string | undefined;
  #wasAtHome = false;

  /** O(labels), without a look-up when the series before had the same host and instance. */
  isAtHome(hostId: string, { labels }: Pick<Series, "labels">): boolean {
    let label: string | undefined;
    for (let i = 0; i < labels.length && label === undefined; i++)
      if (labels[i]!.name === "instance") label = labels[i]!.value;
    if (hostId === this.#lastHostId && label === this.#lastLabel) return this.#wasAtHome;
    this.#lastHostId = hostId;
    this.#lastLabel = label;
    this.#wasAtHome = !hostId.startsWith(ruleHostPrefix) && this.#claim(hostId, label);
    return this.#wasAtHome;
  }

  #claim(hostId: string, label: string | undefined): boolean {
    const value = label === noInstance ? "" : (label ?? hostId);
    // Only one host can have a value as its id.
    const place = label === undefined ? "" : hostId;
    const home = this.#homes.get(value);
    if (home === undefined) this.#homes.set(value, place);
    return home === undefined || home === place;
  }
}
