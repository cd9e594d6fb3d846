import { nextQueryTurn, registerQuery } from "@mon/base/node";
import {
  compileMatchers,
  type SampleSelector,
  type SeriesSelector,
  StoreError,
  type TimeRange,
} from "@mon/store";
import { Catalogue, type CatalogueOptions, hostMemoryBytes, inTurns, StepBudget } from "@mon/store/internal";
import { registryPartitions } from "../keys/key-space.ts";
import { registryPartition } from "../keys/registry-partition.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import { infoFrom } from "../servers/inspection.ts";
import { slotOf } from "../servers/slot.ts";
import { ask, bytesOf, numberOf, textOf } from "./ask.ts";
import { doubtfulHosts, largeHostSeries } from "./doubtful-hosts.ts";
import { type HostRecord, lastSeenOf } from "./host-record.ts";
import { readHashes, withPointers } from "./latest-pointers.ts";
import { NewestProbe } from "./newest-probe.ts";
import { RecalledHosts } from "./recalled-hosts.ts";
import { SilentHosts, type SilentHostsDeps } from "./silent-hosts.ts";
import {
  addSeries,
  readStoredHosts,
  type StoredHost,
  StoredHosts,
  takeHost,
  updateLatest,
} from "./stored-hosts.ts";

/** The number of hosts that are read in one round trip. */
const hostsPerPage = 512;
/** Whole hosts are loaded in pages of about this many series. Their sizes are not known in advance, so the first page is small. */
const loadedPage = { series: 8_192, firstHosts: 8 } as const;
/** The number of series that are added to the catalogue in one turn of the event loop, which takes a few milliseconds. */
const seriesPerTurn = 512;
/** The maximum number of attempts to read a registry partition that changes during the read. */
const attemptsMax = 4;
/** Idle hosts may take this share of `hostBytesMax`, and are recalled only while all hosts together take less than the second share. */
const recalledShare = { own: 1 / 2, total: 3 / 4 } as const;
/** An idle host that had to be read anyway, as at the start, stays in memory if it has reported this recently. Queries often need it. */
const recentMs = 86_400_000;
/** After a host with at least this many series was reloaded, {@link Mirror.refreshCounts} pauses in proportion to its size. */
const countPause = { seriesMin: 10_000, msPerSeries: 0.25, msMax: 60_000 } as const;

export interface MirrorDeps extends SilentHostsDeps {
  readonly seriesLists: KnownSeriesLists;
  /** Hosts that this process has written to, with their partitions of the registry. */
  readonly written: () => Iterable<{ readonly hostId: string; readonly partition: number }>;
  /** Marks hosts as changed in the registry. */
  readonly register: (hostIds: readonly string[]) => Promise<void>;
}

/** What a mirror keeps in memory. */
export interface MirrorOptions extends CatalogueOptions {
  /** After how long without a report a host leaves memory, in milliseconds. */
  readonly hostIdleMs: number;
  /** The approximate memory limit for all hosts, in bytes. */
  readonly hostBytesMax: number;
}

type SlotFilter = (slot: number) => boolean;

/** The mirror's copy of one registry partition. */
interface Partition {
  readonly number: number;
  readonly slot: number;
  /** The epoch of the partition's change counter; null before the first read. */
  epoch: string | undefined | null;
  /** The link incarnations at the last read, and the server's replication id, which is read again when they change. */
  links: string;
  history: string | undefined;
  /** The highest change number that has been read; 0 to read the whole partition. */
  change: number;
  /** The latest change number of each host; -1 forces a reload. */
  hosts: Map<string, number>;
}

/**
 * An in-memory copy of the hosts and series in Redis, for queries over many hosts. It is refreshed before each query: the
 * registry lists the hosts that have changed since the last refresh, and only those are read again (R20). For idle hosts it keeps
 * only a summary. A query recalls those that have its metric, within a limit in bytes, and reads the rest from Redis each time.
 */
export class Mirror {
  readonly catalogue: Catalogue;
  /** Reads the hosts that the catalogue has evicted from Redis. */
  readonly stored: StoredHosts;
  readonly #deps: MirrorDeps;
  readonly #options: MirrorOptions;
  /** The version of each host in memory. */
  readonly #versions = new Map<string, string>();
  readonly #partitions: readonly Partition[];
  /** Idle hosts that are in memory for queries. They stay for `hostIdleMs` after their last use, unless others need the room. */
  readonly #recalled: RecalledHosts;
  /** Settles when all recalls that were requested so far have ended. */
  #recalling: Promise<unknown> = Promise.resolve();
  readonly #silent: SilentHosts;
  readonly #probe: NewestProbe;
  /** Settles when all pages that were requested so far are in the catalogue. */
  #loaded: Promise<unknown> = Promise.resolve();
  /** Identifies the loading of hosts to the scheduler. It gives way to writes, but precedes queries, which wait for it. */
  readonly #loading = new AbortController().signal;
  #generation = 0;
  #countsPausedUntilMs = Number.NEGATIVE_INFINITY;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;

  constructor(deps: MirrorDeps, options: MirrorOptions) {
    this.#deps = deps;
    this.#options = options;
    registerQuery(this.#loading, { isRule: true });
    this.stored = new StoredHosts(deps);
    this.#probe = new NewestProbe(deps);
    this.#recalled = new RecalledHosts(recalledShare.own * options.hostBytesMax, deps.now);
    this.#silent = new SilentHosts(deps);
    this.catalogue = new Catalogue(options);
    this.#partitions = Array.from({ length: registryPartitions }, (_, number) => ({
      number,
      slot: slotOf(String(number)),
      epoch: null,
      links: "",
      history: undefined,
      change: 0,
      hosts: new Map(),
    }));
  }

  /** Increases whenever the catalogue gains or loses hosts or series. */
  get generation(): number {
    return this.#generation;
  }

  /** Yields the hosts in the registry with their change numbers. Some may still have data but no series. */
  *registered(): Generator<{ readonly hostId: string; readonly change: number }> {
    for (const { hosts } of this.#partitions) for (const [hostId, change] of hosts) yield { hostId, change };
  }

  /** Returns the number of series that a host had at the last refresh. */
  seriesOf(hostId: string): number {
    return this.catalogue.host(hostId)?.series.size ?? this.catalogue.evicted.get(hostId)?.series ?? 0;
  }

  /**
   * Loads all changes made before this call. Callers that arrive during a refresh share the next one.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  refresh(): Promise<void> {
    if (this.#running === undefined) return this.#startRefresh(() => true);
    this.#next ??= this.#running
      .catch(() => {
        // The caller of that refresh handles its failure.
      })
      .then(() => {
        this.#next = undefined;
        return this.refresh();
      });
    return this.#next;
  }

  /**
   * Like {@link refresh}, but does nothing for a while after a large host was reloaded. Statistics are polled every second, and would
   * otherwise reload a host that keeps gaining series each time.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  async refreshCounts(): Promise<void> {
    const leftMs = this.#countsPausedUntilMs - this.#deps.now();
    // More than the maximum is left only if the clock was set back.
    if (leftMs <= 0 || leftMs > countPause.msMax) await this.refresh();
  }

  #pauseCounts(reloadedSeries: number): void {
    if (reloadedSeries < countPause.seriesMin) return;
    const nowMs = this.#deps.now();
    const untilMs = Math.max(nowMs, this.#countsPausedUntilMs) + reloadedSeries * countPause.msPerSeries;
    this.#countsPausedUntilMs = Math.min(untilMs, nowMs + countPause.msMax);
  }

  /** Refreshes the mirror as a selector requires, and returns the ids of the hosts to select; undefined for all. */
  async #refreshHosts({ hostIds, skipsUnreachable }: SeriesSelector): Promise<readonly string[] | undefined> {
    if (!skipsUnreachable) {
      await this.refresh();
      return hostIds;
    }
    const isReachable = (slot: number): boolean => this.#deps.servers.incarnation(slot, "read") !== 0;
    // Other refreshes are expected to fail now. If they leave no gap, the hosts that are already known must do.
    for (let attempt = 0; this.#running !== undefined && attempt < attemptsMax; attempt++)
      await this.#running.catch(() => {});
    if (this.#running === undefined) await this.#startRefresh(isReachable);
    const all = hostIds ?? [...this.catalogue.hostIds(), ...this.catalogue.evicted.ids()];
    return all.filter((hostId) => isReachable(slotOf(hostId)));
  }

  #startRefresh(isWanted: SlotFilter): Promise<void> {
    this.#running = this.#refresh(isWanted).finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #refresh(isWanted: SlotFilter): Promise<void> {
    let partitions = this.#partitions.filter(({ slot }) => isWanted(slot));
    for (let attempt = 0; partitions.length > 0; attempt++) {
      if (attempt === attemptsMax)
        throw new StoreError("STORE_UNAVAILABLE", "the registry of hosts changed at each read: try again");
      partitions = await this.#refreshPartitions(partitions, isWanted);
    }
  }

  /** Reads the changes of partitions, and returns the partitions that must be read again in full. */
  async #refreshPartitions(partitions: readonly Partition[], isWanted: SlotFilter): Promise<Partition[]> {
    const { servers } = this.#deps;
    // Watch the links of all partitions: requests may share one link, and an idle link may notice a lost server only later.
    const links = partitions.map(({ slot }) => servers.incarnation(slot, "read")).join();
    const replies = await ask(
      servers,
      partitions.map(({ number, slot, change, links: before }) => ({
        slot,
        encode: (commands) => {
          commands
            .begin(3)
            .text("HGET")
            .text(this.#deps.keys.registryLog(number))
            .text("epoch")
            .begin(5)
            .text("ZRANGEBYSCORE")
            .text(this.#deps.keys.registry(number))
            .text(`(${change}`)
            .text("+inf")
            .text("WITHSCORES")
            .begin(2)
            .text("ZCARD")
            .text(this.#deps.keys.registry(number));
          if (links !== before) commands.begin(2).text("INFO").text("replication");
        },
      })),
    );
    const again: Partition[] = [];
    const changed: string[] = [];
    /** The partitions that were read in full, with the hosts that they had before. */
    const whole = new Map<Partition, Iterable<string>>();
    for (const [i, partition] of partitions.entries()) {
      const [epochReply, changesReply, sizeReply, infoReply] = replies[i]!;
      const epoch = textOf(epochReply);
      const history =
        infoReply === undefined ? partition.history : infoFrom(textOf(infoReply)!).get("master_replid");
      if (partition.epoch !== null && (epoch !== partition.epoch || history !== partition.history)) {
        // The change counter was reset, or a restarted or promoted server continues from an earlier value. The change numbers
        // read so far are invalid.
        partition.change = 0;
        for (const hostId of partition.hosts.keys()) partition.hosts.set(hostId, -1);
        again.push(partition);
      } else {
        const isWhole = partition.change === 0;
        const hosts = this.#changesOf(bytesOf(changesReply), partition, changed);
        if (isWhole) {
          whole.set(partition, partition.hosts.keys());
          partition.hosts = hosts;
        } else for (const [hostId, change] of hosts) partition.hosts.set(hostId, change);
        // Some hosts were removed from the partition. Only a full read shows which ones.
        if (!isWhole && partition.hosts.size !== numberOf(sizeReply)) {
          partition.change = 0;
          again.push(partition);
        }
      }
      partition.epoch = epoch;
      partition.history = history;
      partition.links = links;
    }
    const missing = this.#missingFrom(whole);
    for (const hostId of [...changed, ...missing.keys()]) this.#silent.forget(hostId);
    const { wanted = [], skipped = [] } = Object.groupBy([...changed, ...missing.keys()], (hostId) =>
      isWanted(slotOf(hostId)) ? "wanted" : "skipped",
    );
    // The next refresh reads the changes of these hosts again.
    for (const hostId of skipped) {
      const partition = this.#partitions[registryPartition(hostId)]!;
      partition.change = 0;
      partition.hosts.set(hostId, -1);
      missing.delete(hostId);
    }
    try {
      await this.load(wanted);
      // Hosts that still exist were lost from the registry, so register them again. The others have been removed.
      const { catalogue } = this;
      const isThere = (id: string): boolean => catalogue.host(id) !== undefined || catalogue.evicted.has(id);
      const lost = [...missing.keys()].filter(isThere);
      if (lost.length > 0) await this.#deps.register(lost);
    } catch (error) {
      // These changes were read but not loaded: the next refresh reads them again.
      for (const partition of partitions) {
        partition.change = 0;
        for (const hostId of changed) if (partition.hosts.has(hostId)) partition.hosts.set(hostId, -1);
      }
      for (const [hostId, partition] of missing) partition.hosts.set(hostId, -1);
      throw error;
    }
    return again;
  }

  /** Returns the known hosts that are absent from the partitions that were read in full. */
  #missingFrom(whole: ReadonlyMap<Partition, Iterable<string>>): Map<string, Partition> {
    const missing = new Map<string, Partition>();
    const look = (partition: Partition, hostId: string): void => {
      if (!partition.hosts.has(hostId)) missing.set(hostId, partition);
    };
    for (const [partition, before] of whole) for (const hostId of before) look(partition, hostId);
    if (whole.size > 0) {
      for (const { hostId, partition: number } of this.#deps.written()) {
        const partition = this.#partitions[number]!;
        if (whole.has(partition)) look(partition, hostId);
      }
    }
    return missing;
  }

  /** Parses hosts and their change numbers from a reply, and appends the hosts whose number is new to `changed`. */
  #changesOf(reply: readonly Uint8Array[], partition: Partition, changed: string[]): Map<string, number> {
    const hosts = new Map<string, number>();
    for (let at = 0; at < reply.length; at += 2) {
      const hostId = textOf(reply[at])!;
      const change = Number(textOf(reply[at + 1]));
      hosts.set(hostId, change);
      if (partition.hosts.get(hostId) !== change) changed.push(hostId);
      partition.change = Math.max(partition.change, change);
    }
    return hosts;
  }

  /** Reads hosts from Redis into the catalogue, then evicts idle hosts and enforces the memory limit. */
  async load(hostIds: readonly string[]): Promise<void> {
    for (let begin = 0, size: number = loadedPage.firstHosts; begin < hostIds.length; ) {
      const page = hostIds.slice(begin, begin + size);
      // Pages are loaded one at a time, so that an older read of a host never replaces a newer one.
      const loading = this.#loaded.then(() => this.#loadPage(page));
      this.#loaded = loading.catch(() => {});
      begin += size;
      size = Math.min(hostsPerPage, 4 * size, Math.ceil((size * loadedPage.series) / (await loading)));
    }
  }

  /** @returns the number of series of these hosts */
  async #loadPage(hostIds: readonly string[]): Promise<number> {
    let series = 0;
    let turnEnd = seriesPerTurn;
    for (const stored of await readStoredHosts(this.#deps, hostIds)) {
      if (series >= turnEnd) {
        await nextQueryTurn(this.#loading, 0);
        turnEnd = series + seriesPerTurn;
      }
      this.#take(stored);
      series += stored.series.length;
    }
    for (const hostId of hostIds) this.#account(hostId);
    this.#evict(hostIds.filter((hostId) => this.#isIdle(hostId)));
    while (this.#isFull) this.#makeRoom();
    return series;
  }

  /** Decides whether a host that has just been read counts as recalled. */
  #account(hostId: string): void {
    const host = this.catalogue.host(hostId);
    if (host === undefined) return;
    const recalled = this.#recalled;
    const bytes = hostMemoryBytes(host.series.size);
    const isRecent = Math.abs(this.#deps.now() - host.lastSeenMs) < recentMs;
    if (!this.#isLongAgo(host.lastSeenMs)) recalled.delete(hostId);
    else if (isRecent && !recalled.has(hostId) && bytes <= this.#recallRoom)
      recalled.add(hostId, bytes, false);
  }

  get #recallRoom(): number {
    const left = recalledShare.total * this.#options.hostBytesMax - this.catalogue.memoryBytes;
    return Math.min(this.#recalled.room, left);
  }

  /** Records that a query has selected a host, which keeps an idle one in memory. */
  use(hostId: string): void {
    this.#recalled.use(hostId);
  }

  #take(stored: StoredHost): void {
    const { hostId, record, series } = stored;
    if (record.version === "") {
      this.#forget([hostId]);
      return;
    }
    const { catalogue } = this;
    catalogue.restore(hostId, () => {});
    this.#generation++;
    const known = catalogue.host(hostId);
    // A host that has lost series starts from an empty state.
    if (known !== undefined && known.series.size > 0) {
      this.#pauseCounts(Math.min(known.series.size, series.length));
      addSeries(catalogue, known, stored);
      if (known.series.size > series.length) catalogue.forget([hostId]);
    }
    const host = takeHost(catalogue, stored);
    if (host.series.size > largeHostSeries) this.#probe.remember(host, record);
    else this.#probe.forget(host);
    this.#versions.set(hostId, record.version);
  }

  #forget(hostIds: readonly string[]): void {
    const { evicted } = this.catalogue;
    this.#generation++;
    this.catalogue.forget(hostIds);
    for (const hostId of hostIds) {
      this.#versions.delete(hostId);
      this.#recalled.delete(hostId);
      this.#silent.forget(hostId);
      if (evicted.has(hostId)) evicted.delete(hostId);
    }
  }

  #isIdle(hostId: string): boolean {
    const host = this.catalogue.host(hostId);
    return host !== undefined && !this.#recalled.has(hostId) && this.#isLongAgo(host.lastSeenMs);
  }

  /** Whether a timestamp is at least `hostIdleMs` from now, in either direction, because a host's clock may be ahead. */
  #isLongAgo(instantMs: number): boolean {
    return Math.abs(this.#deps.now() - instantMs) >= this.#options.hostIdleMs;
  }

  get #isFull(): boolean {
    return this.catalogue.memoryBytes > this.#options.hostBytesMax;
  }

  /** Evicts the quarter of the hosts that reported least recently. */
  #makeRoom(): void {
    const { catalogue } = this;
    const seenMs = (hostId: string): number => catalogue.host(hostId)!.lastSeenMs;
    const ordered = catalogue.hostIds().toSorted((a, b) => seenMs(a) - seenMs(b));
    this.#evict(ordered.slice(0, Math.ceil(ordered.length / 4)));
  }

  #evict(hostIds: readonly string[]): void {
    if (hostIds.length === 0) return;
    this.#generation++;
    this.catalogue.evict(hostIds);
    for (const hostId of hostIds) {
      this.#versions.delete(hostId);
      this.#recalled.delete(hostId);
    }
  }

  /**
   * Evicts hosts that have been idle for `hostIdleMs`.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  async evictIdle(): Promise<void> {
    this.#recalled.expire((atMs) => this.#isLongAgo(atMs));
    const idle = this.catalogue.hostIds().filter((hostId) => this.#isIdle(hostId));
    for (let begin = 0; begin < idle.length; begin += hostsPerPage) {
      const page = idle.slice(begin, begin + hostsPerPage);
      // They may have reported since they were read.
      await this.update(page);
      this.#evict(page.filter((hostId) => this.#isIdle(hostId)));
    }
  }

  /**
   * Updates the newest values of hosts in memory, and reloads those whose series have changed. For evicted hosts it updates only
   * the last-seen time, and reloads those that are reporting again.
   *
   * @param isProbed - whether later queries may skip these hosts until their newest fragments change
   */
  async update(hostIds: readonly string[], isProbed = false): Promise<void> {
    const { catalogue } = this;
    const hashes = await this.#probe.read(hostIds, (hostId) => catalogue.host(hostId));
    const records = await this.#records(hostIds, hashes);
    const stale: string[] = [];
    for (const [i, hostId] of hostIds.entries()) {
      const record = records[i]!;
      const host = catalogue.host(hostId);
      const lastSeenMs = lastSeenOf(record) ?? 0;
      if (record.version === "") {
        if (host !== undefined) this.#forget([hostId]);
      } else if (
        host !== undefined &&
        this.#versions.get(hostId) === record.version &&
        this.#probe.hasOmittedValues(host, record)
      ) {
        const { size } = host.series;
        updateLatest(catalogue, host, record);
        if (host.series.size !== size) this.#generation++;
        if (isProbed || size > largeHostSeries) this.#probe.remember(host, record);
      } else if (catalogue.evicted.has(hostId) && (this.#isFull || this.#isLongAgo(lastSeenMs)))
        catalogue.evicted.see(hostId, lastSeenMs);
      else stale.push(hostId);
    }
    if (stale.length > 0) await this.load(stale);
  }

  /** Returns the newest timestamp of each host, or undefined for a host without data. */
  async lastSeenOf(hostIds: readonly string[]): Promise<(number | undefined)[]> {
    const { servers, keys } = this.#deps;
    return (await this.#records(hostIds, await readHashes({ servers, keys }, hostIds))).map(lastSeenOf);
  }

  #records(hostIds: readonly string[], hashes: readonly HostRecord[]): Promise<HostRecord[]> {
    return withPointers(
      this.#deps,
      hashes.map((record, i) => ({ hostId: hostIds[i]!, record })),
    );
  }

  /**
   * Refreshes the mirror, and returns the selector for its catalogue. If the selector has a range, it also updates the last-seen times
   * and newest values that affect it.
   */
  async refreshFor(asked: SeriesSelector): Promise<SeriesSelector> {
    const { range } = asked;
    const hostIds = await this.#refreshHosts(asked);
    const selector = { ...asked, ...(hostIds && { hostIds }) };
    if (range === undefined) return selector;
    const { catalogue } = this;
    const inMemory = await this.#withoutEnded(hostIds ?? catalogue.hostIds(), range);
    const doubtful = await doubtfulHosts(catalogue, inMemory, { ...asked, range });
    for (let begin = 0; begin < doubtful.length; begin += hostsPerPage) {
      const changed = await this.#probe.changed(doubtful.slice(begin, begin + hostsPerPage), range.startMs);
      await this.update(changed, true);
    }
    // This comes last, because it may evict other hosts, which have to be up to date by then.
    await this.#refreshEvicted(this.#evictedAmong(hostIds), { ...asked, range });
    return selector;
  }

  /**
   * Refreshes the mirror for a selection of samples, and returns the selector for its series. That selector has no range, because
   * searching for the samples of an ended series is cheaper than reading the newest values of its host.
   */
  async refreshForSamples(asked: SampleSelector): Promise<SeriesSelector> {
    const { matchers, range, signal } = asked;
    const hostIds = await this.#refreshHosts(asked);
    const { catalogue } = this;
    const { evicted } = catalogue;
    const selector = {
      ...(hostIds && { hostIds }),
      ...(matchers && { matchers }),
      ...(signal && { signal }),
    };
    if (evicted.size + this.#recalled.size === 0) return selector;
    // Decide now which hosts are evicted. A host that is evicted later has a stale last-seen time, and must not be filtered by it.
    const inMemory = hostIds?.filter((hostId) => !evicted.has(hostId)) ?? catalogue.hostIds();
    const wereEvicted = this.#evictedAmong(hostIds);
    const active = await this.#withoutEnded(inMemory, range);
    // The order must not depend on where the hosts were, because the list is part of the key of a cached selection.
    return { ...selector, hostIds: [...active, ...(await this.#refreshEvicted(wereEvicted, asked))].sort() };
  }

  #evictedAmong(hostIds: readonly string[] | undefined): readonly string[] {
    const { evicted } = this.catalogue;
    return hostIds?.filter((hostId) => evicted.has(hostId)) ?? evicted.ids();
  }

  /** Leaves out the recalled hosts whose last block has ended before a range. */
  async #withoutEnded(hostIds: readonly string[], { startMs }: TimeRange): Promise<readonly string[]> {
    if (this.#recalled.size === 0) return hostIds;
    const { silent = [], others = [] } = Object.groupBy(hostIds, (hostId) =>
      this.#recalled.has(hostId) && (this.catalogue.host(hostId)?.lastSeenMs ?? startMs) < startMs
        ? "silent"
        : "others",
    );
    return others.concat(await this.#silent.reaching(silent, startMs));
  }

  /** Returns those of some evicted hosts that may have selected samples, and brings as many as fit back into memory. */
  async #refreshEvicted(
    hostIds: readonly string[],
    { matchers = [], range, signal }: SampleSelector,
  ): Promise<string[]> {
    if (hostIds.length === 0) return [];
    const { evicted } = this.catalogue;
    const unended = hostIds.filter((hostId) => !this.#silent.hasEnded(hostId, range.startMs));
    const compiled = compileMatchers(matchers);
    const withMetric = await inTurns(evicted.withMetric(unended, compiled, new StepBudget()), () =>
      nextQueryTurn(signal),
    );
    const sinceStart = { startMs: range.startMs, endMs: Number.POSITIVE_INFINITY };
    const { silent = [], others = [] } = Object.groupBy(withMetric, (hostId) =>
      evicted.has(hostId) && !evicted.isWithin(hostId, sinceStart) ? "silent" : "others",
    );
    const reaching = await this.#silent.reaching(silent, range.startMs);
    const wanted = others.concat(reaching);
    await this.#recall(wanted);
    const unrecalled = reaching.filter((hostId) => evicted.has(hostId));
    for (let begin = 0; begin < unrecalled.length; begin += hostsPerPage)
      await this.update(unrecalled.slice(begin, begin + hostsPerPage));
    return wanted.filter((hostId) => !evicted.has(hostId) || evicted.isWithin(hostId, range));
  }

  /** Loads evicted hosts while there is room. Recalls run one at a time, so that concurrent queries do not read a host twice. */
  async #recall(hostIds: readonly string[]): Promise<void> {
    if (hostIds.length === 0) return;
    const recall = this.#recalling.then(() => this.#recallNow(hostIds));
    this.#recalling = recall.catch(() => {});
    await recall;
  }

  async #recallNow(hostIds: readonly string[]): Promise<void> {
    const { evicted } = this.catalogue;
    const bytesOfHost = (hostId: string): number => hostMemoryBytes(this.seriesOf(hostId));
    const absent = hostIds.filter((hostId) => evicted.has(hostId));
    const needed = new Set(hostIds);
    const lacking = absent.reduce((sum, hostId) => sum + bytesOfHost(hostId), 0) - this.#recallRoom;
    const displaced = this.#recalled.leastUsed(lacking, (hostId) => needed.has(hostId));
    // They may have reported since they were read, and a list of series relies on their last-seen times.
    for (let begin = 0; begin < displaced.length; begin += hostsPerPage)
      await this.update(displaced.slice(begin, begin + hostsPerPage));
    this.#evict(displaced.filter((hostId) => this.#recalled.has(hostId)));
    const chosen: string[] = [];
    let room = this.#recallRoom;
    for (const hostId of absent) {
      const bytes = bytesOfHost(hostId);
      if (bytes > room || !evicted.has(hostId)) continue;
      room -= bytes;
      this.#recalled.add(hostId, bytes, true);
      chosen.push(hostId);
    }
    try {
      await this.load(chosen);
    } finally {
      for (const hostId of chosen) if (evicted.has(hostId)) this.#recalled.delete(hostId);
    }
  }
}
