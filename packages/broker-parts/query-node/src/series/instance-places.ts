import type { Series } from "@mon/store";
import { instanceLabelOf, isUnlistedHost, noInstance } from "@mon/store/internal";
import { IdForms } from "./id-forms.ts";

/**
 * Determines, in one pass over the index, which stored series may have the same PromQL labels as another. The first host that has a
 * value of `instance` is its home. A series is at home if it is on that host, and has the usual form of its metric ({@link IdForms}).
 * Such series are distinct from each other, so only the rest need comparing. Rules store series about all hosts, so their ids are
 * never a home.
 */
export class InstancePlaces {
  readonly #homes = new Map<string, string>();
  readonly #forms = new IdForms();
  #lastHostId: string | undefined;
  #lastInstance: string | undefined;
  #wasHome = false;

  /** O(labels). Another call for the same series has the same result. */
  isAtHome(hostId: string, series: Pick<Series, "name" | "labels">): boolean {
    const label = instanceLabelOf(series);
    const instance = label ?? hostId;
    if (hostId !== this.#lastHostId || instance !== this.#lastInstance) {
      this.#lastHostId = hostId;
      this.#lastInstance = instance;
      this.#wasHome = !isUnlistedHost(hostId) && this.#claim(hostId, instance === noInstance ? "" : instance);
    }
    return this.#wasHome && this.#forms.isUsual(hostId, series.name, label);
  }

  #claim(hostId: string, value: string): boolean {
    const home = this.#homes.get(value);
    if (home === undefined) this.#homes.set(value, hostId);
    return home === undefined || home === hostId;
  }
}
