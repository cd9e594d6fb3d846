/** One less than an id may have: its length takes one byte then. */
const idLengthMax = 127;
/** Values of labels whose hosts are remembered. */
const knownMax = 65_536;

/** Labels that name a host, the first that is there; Telegraf has `host` alone. */
export const hostLabelNames: readonly string[] = ["host_name", "host_id", "instance", "host", "job"];

/** Finds the host that a series belongs to by the values of its labels. */
export class HostNames {
  readonly #known = new Map<string, string>();

  /**
   * The id of a host.
   *
   * @param value - of the label that names it: a name, an address with or without port, a URL
   * @returns empty when nothing in it can be one
   */
  idOf(value: string): string {
    let id = this.#known.get(value);
    if (id === undefined) {
      id = hostIdOf(value);
      if (this.#known.size === knownMax) this.#known.clear();
      this.#known.set(value, id);
    }
    return id;
  }
}

function hostIdOf(value: string): string {
  const [, host = value] = /^[a-z][a-z0-9+.-]*:\/\/(?:[^/@]*@)?([^/?#]+)/i.exec(value) ?? [];
  // The colons of a bare IPv6 address are not before a port.
  const [, name = host] = /^(\[[^\]]*\]|[^:]*)(?::\d*)?$/.exec(host) ?? [];
  return name
    .replace(/^[^A-Za-z0-9]+/, "")
    .replace(/\]$/, "")
    .replace(/[^A-Za-z0-9._-]/g, "-")
    .slice(0, idLengthMax);
}
