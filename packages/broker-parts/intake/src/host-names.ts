import { hostIdFromAddress } from "@mon/base/internal";

/** Maximum number of label values whose host id is cached. */
const knownMax = 65_536;

/** Labels that can name a series' host, in order of precedence. Telegraf sets only `host`. */
export const hostLabelNames: readonly string[] = ["host_name", "host_id", "instance", "host", "job"];

/** Finds the host that a series belongs to by the values of its labels. */
export class HostNames {
  readonly #known = new Map<string, string>();

  /**
   * Derives a host id from a label value.
   *
   * @param value - a host name, an address with or without a port, or a URL
   * @returns the empty string if the value has no letter or digit to start an id with
   */
  idOf(value: string): string {
    let id = this.#known.get(value);
    if (id === undefined) {
      id = hostIdFromAddress(value);
      if (this.#known.size === knownMax) this.#known.clear();
      this.#known.set(value, id);
    }
    return id;
  }
}
