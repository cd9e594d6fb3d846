import type { Series } from "@mon/store";
import { isUnlistedHost, noInstance } from "@mon/store/internal";

/**
 * Determines, in one pass over the index, which stored series may have the same PromQL labels as another. A value of `instance`
 * comes from a place: a host's id, or a stored label of a particular host. The first place where a value is seen is its home.
 * Series whose value is at home are distinct from each other, so only the rest need comparing. Rules store series about all
 * hosts, so their ids are never a home.
 */
export class InstancePlaces {
  readonly #homes = new Map<string, string>();
  #lastHostId: string | undefined;
  #lastLabel: string | undefined;
  #wasAtHome = false;

  /**
   * Whether a series comes from the home of its `instance` value. O(labels), with no map lookup if the previous series had the
   * same host and instance.
   */
  isAtHome(hostId: string, { labels }: Pick<Series, "labels">): boolean {
    let label: string | undefined;
    for (let i = 0; i < labels.length && label === undefined; i++)
      if (labels[i]!.name === "instance") label = labels[i]!.value;
    if (hostId === this.#lastHostId && label === this.#lastLabel) return this.#wasAtHome;
    this.#lastHostId = hostId;
    this.#lastLabel = label;
    this.#wasAtHome = !isUnlistedHost(hostId) && this.#claim(hostId, label);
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
