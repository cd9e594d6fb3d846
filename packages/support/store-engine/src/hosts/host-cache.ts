import type { Fragment } from "@mon/store";
import { isInternalHost } from "@mon/store/internal";
import type { WriterHost } from "../write/writer-host.ts";
import { type HostWriterDeps, writeHosts } from "./host-writer.ts";
import type { StoredHosts } from "./stored-hosts.ts";

export interface HostCacheDeps extends HostWriterDeps {
  readonly stored: StoredHosts;
  readonly now: () => number;
  /** How long a host stays in memory after its last write. */
  readonly hostIdleMs: number;
  /** The approximate memory limit for hosts, in bytes. */
  readonly hostBytesMax: number;
  /** Called exclusively with hosts that are about to be saved and evicted. */
  readonly beforeEviction: (hostIds: readonly string[]) => Promise<void>;
  /** Removes the series that have ended from memory. */
  readonly retireSeries: () => Promise<void>;
  /** Runs a task exclusively with all other tasks that remove hosts. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
  /** Aborts when nothing more is written. */
  readonly signal: AbortSignal;
}

/** The number of hosts that are loaded or saved in one batch. */
const hostsAtOnce = 256;
/** Above this share of the limit, idle hosts are evicted early, so that replaced hosts do not fill the memory. */
const crowdedShare = 1 / 4;
/** A little more than the five minutes for which instant queries still read a host's last values. */
const crowdedIdleMs = 360_000;
/** At the limit, a host counts as idle after those five minutes and a margin for queries that are evaluated late. */
const fullIdleMs = 315_000;
/** The shares of the hosts that are evicted at the limit. The minimum amortises the cost of sorting them. */
const evictedShare = { min: 1 / 64, max: 1 / 4 } as const;
/** After no room could be made, that is not tried again for this long. */
const exhaustedMs = 5_000;
/** A lower limit would hold next to nothing, so it refuses nothing, and evicts any host instead. */
const refusingBytesMin = 2 ** 20;
/** The multiples of the limit up to which known hosts are loaded, and above which a hand-over evicts any host. */
const reserveShare = 9 / 8;
const forcedShare = 5 / 4;
/** A hand-over or one large host can use up that reserve. The broker's own small hosts have a larger one, so that its alerts still work. */
const ownReserve = { share: 2, seriesMax: 1_000 } as const;
/**
 * Every host takes memory, even an evicted one: 200 bytes for its outline, and 200 while a query decodes a segment's directory.
 * The total has a separate limit, which equals `hostBytesMax` but is at least `bytesMaxMin`.
 */
const everyHost = { bytes: 400, bytesMaxMin: 64 * 2 ** 20 } as const;

/**
 * Keeps the hosts that are being written to in memory, and evicts idle ones. For an evicted host the catalogue keeps an
 * outline, and the rest is in LevelDB. The host is loaded again before its next write. When the hosts that are being written to
 * fill the memory, it tells the writer to refuse further ones.
 */
export class HostCache {
  readonly #deps: HostCacheDeps;
  /** Hosts that are being read back. */
  readonly #loading = new Map<string, Promise<void>>();
  #makingRoom: Promise<void> | undefined;
  /** When no room could be made; undefined after room was made. */
  #exhaustedMs: number | undefined;

  constructor(deps: HostCacheDeps) {
    this.#deps = deps;
  }

  /** Returns each fragment's host, with undefined for new hosts. The whole result is undefined if a host must be loaded first. */
  hostsOf(fragments: readonly Pick<Fragment, "hostId">[]): (WriterHost | undefined)[] | undefined {
    const { catalogue, hosts } = this.#deps;
    const known = new Array<WriterHost | undefined>(fragments.length);
    for (let i = 0; i < fragments.length; i++) {
      const { hostId } = fragments[i]!;
      known[i] = hosts.get(hostId);
      if (known[i] === undefined && catalogue.evicted.has(hostId)) return undefined;
    }
    return known;
  }

  /** Reads hosts back that are not in memory. @throws {StoreError} STORE_UNAVAILABLE, STORE_NOT_OPEN */
  async load(hostIds: readonly string[]): Promise<void> {
    const { evicted } = this.#deps.catalogue;
    const absent = [...new Set(hostIds)].filter((hostId) => evicted.has(hostId));
    for (let begin = 0; begin < absent.length; begin += hostsAtOnce) {
      const page = absent.slice(begin, begin + hostsAtOnce);
      const news = page.filter((hostId) => !this.#loading.has(hostId));
      if (news.length > 0) {
        const loading = this.#load(news);
        for (const hostId of news) this.#loading.set(hostId, loading);
      }
      await Promise.all(new Set(page.map((hostId) => this.#loading.get(hostId))));
    }
  }

  async #load(hostIds: readonly string[]): Promise<void> {
    const { catalogue, stored } = this.#deps;
    try {
      const fills = await stored.fillsOf(hostIds);
      for (const hostId of hostIds) catalogue.restore(hostId, (host) => fills.get(hostId)?.(catalogue, host));
    } finally {
      for (const hostId of hostIds) this.#loading.delete(hostId);
    }
  }

  /** Waits until the running reads of some hosts have ended, whose records may have changed since they began. */
  async settled(hostIds: readonly string[]): Promise<void> {
    await Promise.allSettled(new Set(hostIds.map((hostId) => this.#loading.get(hostId))));
  }

  /** Loads a host if it is evicted, and then calls `task` synchronously, before the host can be evicted again. */
  async use<T>(hostId: string, task: () => T | Promise<T>): Promise<T> {
    // The host may be evicted again before this function resumes.
    while (this.#deps.catalogue.evicted.has(hostId)) await this.load([hostId]);
    return task();
  }

  /** Whether the hosts exceed the memory limit. */
  get isFull(): boolean {
    return this.#deps.catalogue.memoryBytes > this.#deps.hostBytesMax;
  }

  /**
   * Evicts up to a quarter of the hosts, the least recently written first. It leaves those that report regularly, because a fleet reports
   * in turn, and each report would read its host back. If the memory is still full, the cache is exhausted for a while.
   *
   * @param writtenIds - the hosts of the write that needs the room, which stay
   * @param mustFit - whether that write cannot be refused, so that even regular hosts give way once the limit is far exceeded
   */
  makeRoom(writtenIds: readonly string[], mustFit: boolean): Promise<void> {
    const isForced = mustFit && this.#isAbove(forcedShare);
    if (this.#isExhausted && !isForced && Math.abs(this.#deps.now() - this.#exhaustedMs!) < exhaustedMs)
      return Promise.resolve();
    this.#makingRoom ??= this.#makeRoom(new Set(writtenIds), isForced).finally(() => {
      this.#makingRoom = undefined;
    });
    return this.#makingRoom;
  }

  async #makeRoom(writtenIds: ReadonlySet<string>, isForced: boolean): Promise<void> {
    const { catalogue, now, retireSeries } = this.#deps;
    for (let isRetired = false; ; isRetired = true) {
      // One round may not be enough, if the oldest hosts are small.
      for (let count = catalogue.hostsInMemory + 1; this.isFull && catalogue.hostsInMemory < count; ) {
        count = catalogue.hostsInMemory;
        await this.#evict(
          this.#victims(writtenIds, !this.#canRefuse || (isForced && this.#isAbove(forcedShare))),
        );
      }
      if (!this.isFull || isRetired) break;
      await retireSeries();
    }
    this.#exhaustedMs = this.isFull ? now() : undefined;
  }

  /** If enough hosts are idle, only those are evicted, because every instant query would read the others back from LevelDB. */
  #victims(writtenIds: ReadonlySet<string>, isForced: boolean): string[] {
    const { catalogue, hosts, now } = this.#deps;
    const idleSinceMs = now() - fullIdleMs;
    const candidates: { readonly hostId: string; readonly usedMs: number }[] = [];
    for (const hostId of catalogue.hostIds()) {
      const usedMs = this.#usedMs(hostId);
      // An import writes a host many times, and then never again.
      const isRegular =
        usedMs > idleSinceMs &&
        hosts.get(hostId)!.hasReturned &&
        catalogue.host(hostId)!.lastSeenMs > idleSinceMs;
      if ((isForced || !isRegular) && !writtenIds.has(hostId)) candidates.push({ hostId, usedMs });
    }
    candidates.sort((a, b) => a.usedMs - b.usedMs);
    const oldest = candidates.slice(0, Math.ceil(evictedShare.max * catalogue.hostsInMemory));
    const idle = oldest.filter(({ usedMs }) => usedMs <= idleSinceMs);
    return (idle.length >= evictedShare.min * catalogue.hostsInMemory ? idle : oldest).map(
      ({ hostId }) => hostId,
    );
  }

  #isAbove(share: number): boolean {
    return this.#deps.catalogue.memoryBytes > share * this.#deps.hostBytesMax;
  }

  get #canRefuse(): boolean {
    return this.#deps.hostBytesMax >= refusingBytesMin;
  }

  get #isExhausted(): boolean {
    return this.#exhaustedMs !== undefined && this.isFull && this.#canRefuse;
  }

  /** Whether {@link refusesHost} or {@link refusesSeriesOf} may be true for any host. */
  get mayRefuse(): boolean {
    return this.#isExhausted || this.#hasTooManyHosts;
  }

  get #hasTooManyHosts(): boolean {
    const { catalogue, hostBytesMax } = this.#deps;
    return everyHost.bytes * catalogue.hosts > Math.max(hostBytesMax, everyHost.bytesMaxMin);
  }

  /** Whether a host is not in memory, and has no room there. Known hosts, and those of the broker itself, may use a reserve. */
  refusesHost(hostId: string): boolean {
    const { catalogue } = this.#deps;
    if (catalogue.host(hostId) !== undefined) return false;
    if (catalogue.evicted.has(hostId) || isInternalHost(hostId))
      return this.#isExhausted && this.#isAbove(this.#reserveOf(hostId));
    return this.mayRefuse;
  }

  /** Whether there is no room for new series of a host that is in memory. */
  refusesSeriesOf(hostId: string): boolean {
    return this.#isExhausted && (!isInternalHost(hostId) || this.#isAbove(this.#reserveOf(hostId)));
  }

  #reserveOf(hostId: string): number {
    const { catalogue } = this.#deps;
    const series = catalogue.host(hostId)?.series.size ?? catalogue.evicted.get(hostId)?.series ?? 0;
    return isInternalHost(hostId) && series < ownReserve.seriesMax ? ownReserve.share : reserveShare;
  }

  /** Says what fills the memory. */
  get fullReason(): string {
    const { catalogue, hostBytesMax } = this.#deps;
    const held = this.#isExhausted
      ? `${catalogue.seriesInMemory} series of ${catalogue.hostsInMemory} hosts`
      : `${catalogue.hosts} hosts, most of them silent but with samples that have not expired,`;
    return `the store has no memory for more series: ${held} fill its ${Math.round(hostBytesMax / 2 ** 20)} MiB`;
  }

  /** Evicts hosts that have not been written to for a while. */
  evictIdle(): Promise<void> {
    const { catalogue, now, hostIdleMs, hostBytesMax } = this.#deps;
    const isCrowded = catalogue.memoryBytes > crowdedShare * hostBytesMax;
    const idleMs = isCrowded ? Math.min(hostIdleMs, crowdedIdleMs) : hostIdleMs;
    const nowMs = now();
    // The absolute value also covers a clock that was set back.
    return this.#evict(
      catalogue.hostIdsWhere(({ hostId }) => Math.abs(nowMs - this.#usedMs(hostId)) >= idleMs),
    );
  }

  /** Evicts those hosts that were loaded but not written to, and so need not be saved. */
  evictUnused(hostIds: readonly string[]): void {
    const { catalogue, hosts } = this.#deps;
    catalogue.evict(hostIds.filter((hostId) => hosts.get(hostId) === undefined));
  }

  #usedMs(hostId: string): number {
    return this.#deps.hosts.get(hostId)?.usedMs ?? Number.MIN_SAFE_INTEGER;
  }

  /** Evicts hosts in batches. Flushes, for which writers wait, can run between two batches. */
  async #evict(hostIds: readonly string[]): Promise<void> {
    const { exclusively, signal } = this.#deps;
    for (let begin = 0; begin < hostIds.length && !signal.aborted; begin += hostsAtOnce)
      await exclusively(() => this.#evictPage(hostIds.slice(begin, begin + hostsAtOnce)));
  }

  async #evictPage(page: readonly string[]): Promise<void> {
    const { catalogue, hosts } = this.#deps;
    const isStored = (hostId: string): boolean => hosts.get(hostId)?.isStored ?? true;
    await this.#deps.beforeEviction(page);
    await writeHosts(
      this.#deps,
      page.filter((hostId) => !isStored(hostId)),
    );
    // Something may have been written to them meanwhile. A flush checks only the series of hosts in memory.
    const evicted = page.filter(
      (hostId) => isStored(hostId) && !catalogue.retired.get(hostId)?.unchecked.size,
    );
    const { memoryBytes } = catalogue;
    catalogue.evict(evicted);
    const { active } = this.#deps.journal.head;
    const unflushed = evicted.filter((hostId) => active.hosts.has(hostId)).length;
    if (unflushed > 0)
      active.evictedBytes += ((memoryBytes - catalogue.memoryBytes) * unflushed) / evicted.length;
    for (const hostId of evicted) hosts.delete(hostId);
  }
}
