/** A host that a query has used this recently does not give way to others, so that queries beyond the limit do not displace each other. */
const protectedMs = 60_000;

interface Recalled {
  readonly bytes: number;
  /** When it was added or last used. */
  readonly atMs: number;
  /** Whether a query has asked for it. */
  readonly isUsed: boolean;
}

/** Accounts for the idle hosts that a mirror keeps in memory for queries, within a limit in bytes. */
export class RecalledHosts {
  readonly #bytesMax: number;
  readonly #now: () => number;
  /** In order of their last use. */
  readonly #hosts = new Map<string, Recalled>();
  #bytes = 0;

  constructor(bytesMax: number, now: () => number) {
    this.#bytesMax = bytesMax;
    this.#now = now;
  }

  get size(): number {
    return this.#hosts.size;
  }

  /** The bytes that are left within the limit. */
  get room(): number {
    return this.#bytesMax - this.#bytes;
  }

  has(hostId: string): boolean {
    return this.#hosts.has(hostId);
  }

  /** Adds a host that is absent. The caller checks {@link room}. */
  add(hostId: string, bytes: number, isUsed: boolean): void {
    this.#hosts.set(hostId, { bytes, atMs: this.#now(), isUsed });
    this.#bytes += bytes;
  }

  /** Records that a query has selected a host, if it is one of these. */
  use(hostId: string): void {
    const known = this.#hosts.get(hostId);
    if (known === undefined) return;
    this.delete(hostId);
    this.add(hostId, known.bytes, true);
  }

  delete(hostId: string): void {
    this.#bytes -= this.#hosts.get(hostId)?.bytes ?? 0;
    this.#hosts.delete(hostId);
  }

  /** Removes the hosts whose last use was at a time that `isOver` accepts. */
  expire(isOver: (atMs: number) => boolean): void {
    for (const [hostId, { atMs }] of this.#hosts) if (isOver(atMs)) this.delete(hostId);
  }

  /** Returns the least recently used hosts that together have a size, or all that may give way if they have less. */
  leastUsed(bytesWanted: number, isNeeded: (hostId: string) => boolean): string[] {
    const nowMs = this.#now();
    const hostIds: string[] = [];
    let left = bytesWanted;
    for (const [hostId, { bytes, atMs, isUsed }] of this.#hosts) {
      if (left <= 0) break;
      if ((isUsed && Math.abs(nowMs - atMs) < protectedMs) || isNeeded(hostId)) continue;
      hostIds.push(hostId);
      left -= bytes;
    }
    return hostIds;
  }
}
