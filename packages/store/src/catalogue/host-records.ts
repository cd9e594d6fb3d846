/** The size of the direct-mapped cache of records. After a collision, a record is looked up in the map. */
const recentLength = 8_192;

/** FNV-1a of a host's id, as {@link Fragment.hostHash} has it. */
export function hostHash(hostId: string): number {
  const { length } = hostId;
  let hash = 0x811c9dc5;
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ hostId.charCodeAt(i), 0x01000193);
  return hash;
}

/**
 * Records of hosts by id, with a direct-mapped cache in front of the map. With many hosts, a host's map entry has left the CPU
 * cache by the time of its next report, and the lookup would cost more than processing the report. A precomputed hash avoids
 * it.
 */
export class HostRecords<T extends { readonly hostId: string }> {
  readonly #all = new Map<string, T>();
  readonly #recent: (T | undefined)[] = new Array(recentLength).fill(undefined);

  get size(): number {
    return this.#all.size;
  }

  /** All records, in insertion order. */
  get all(): IterableIterator<T> {
    return this.#all.values();
  }

  /** The oldest record. */
  get first(): T | undefined {
    return this.#all.values().next().value;
  }

  /** @param hash - the {@link hostHash} of the id, if the caller has it */
  get(hostId: string, hash?: number): T | undefined {
    if (hash === undefined) return this.#all.get(hostId);
    const place = hash & (recentLength - 1);
    const recent = this.#recent[place];
    if (recent !== undefined && recent.hostId === hostId) return recent;
    const known = this.#all.get(hostId);
    if (known !== undefined) this.#recent[place] = known;
    return known;
  }

  /** Adds a record, replacing any earlier record of its host. */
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
