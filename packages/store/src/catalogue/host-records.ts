/** Records that are found by the hash of an id alone; when more hosts take turns, some are looked up by id. */
const recentLength = 8_192;

/** FNV-1a of a host's id, as {@link Fragment.hostHash} has it. */
export function hostHash(hostId: string): number {
  const { length } = hostId;
  let hash = 0x811c9dc5;
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ hostId.charCodeAt(i), 0x01000193);
  return hash;
}

/**
 * Records of hosts by id. Reports of many hosts come in turn, and each time all that is known of one has left the
 * processor's cache: looking it up costs more than most of what is done with it then, unless the hash is there already.
 */
export class HostRecords<T extends { readonly hostId: string }> {
  readonly #all = new Map<string, T>();
  readonly #recent: (T | undefined)[] = new Array(recentLength).fill(undefined);

  get size(): number {
    return this.#all.size;
  }

  /** All records, the one that was set first first. */
  get all(): IterableIterator<T> {
    return this.#all.values();
  }

  /** The record that was set before all others. */
  get first(): T | undefined {
    return this.#all.values().next().value;
  }

  /** @param hash - of the id, when it is known */
  get(hostId: string, hash?: number): T | undefined {
    if (hash === undefined) return this.#all.get(hostId);
    const place = hash & (recentLength - 1);
    const recent = this.#recent[place];
    if (recent !== undefined && recent.hostId === hostId) return recent;
    const known = this.#all.get(hostId);
    if (known !== undefined) this.#recent[place] = known;
    return known;
  }

  /** Adds a record, in place of the one that its host has. */
  set(record: T): void {
    this.delete(record.hostId);
    this.#all.set(record.hostId, record);
  }

  delete(hostId: string): void {
    if (!this.#all.delete(hostId)) return;
    const place = hostHash(hostId) & (recentLength - 1);
    if (this.#recent[place]?.hostId === hostId) this.#recent[place] = undefined;
  }
}
