import { blockMs, type SampleSelector, type SeriesSelector, StoreError, type TimeRange } from "@mon/store";
import { Catalogue, type CatalogueOptions } from "@mon/store/driver";
import { type KeySpace, registryPartitions } from "../keys/key-space.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import { infoFrom } from "../servers/inspection.ts";
import type { Servers } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { ask, bytesOf, integerOf, numberOf, textOf } from "./ask.ts";
import { type HostRecord, lastSeenOf } from "./host-record.ts";
import { readHashes, withPointers } from "./latest-pointers.ts";
import { NewestProbe } from "./newest-probe.ts";
import {
  addSeries,
  readStoredHosts,
  type StoredHost,
  StoredHosts,
  takeRecord,
  updateLatest,
} from "./stored-hosts.ts";

/** Hosts asked about in one round trip. */
const hostsPerPage = 512;
/** How often a partition of the registry that changes while it is read is read again. */
const attemptsMax = 4;
/** The series of silent hosts that queries may bring back into memory. A host counts as at least so many. */
const recalledSeries = { max: 131_072, perHostMin: 64 } as const;

/** What a mirror is updated from. */
export interface MirrorDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  readonly seriesLists: KnownSeriesLists;
  /** Hosts that this process has written to, with their partitions of the registry. */
  readonly written: () => Iterable<{ readonly hostId: string; readonly partition: number }>;
  /** Says in the registry that hosts have changed. */
  readonly register: (hostIds: readonly string[]) => Promise<void>;
  readonly now: () => number;
}

/** What a mirror keeps in memory. */
export interface MirrorOptions extends CatalogueOptions {
  /** After how long without a report a host leaves memory, in milliseconds. */
  readonly hostIdleMs: number;
  /** What hosts may take in memory, in bytes, roughly. */
  readonly hostBytesMax: number;
}

/** What is known of a partition of the registry. */
interface Partition {
  readonly number: number;
  readonly slot: number;
  /** Which count of changes it is; null before it was first read. */
  epoch: string | undefined | null;
  /** The links that there were when it was read last, and what names the history of the data behind them. */
  links: string;
  history: string | undefined;
  /** The last change that was read; 0 to read all of them. */
  change: number;
  /** The last change of each host. */
  hosts: Map<string, number>;
}

/**
 * A copy of the hosts and series in Redis, for queries over many hosts. It is updated before each answer: the registry lists the
 * hosts that have changed since, and only those are read again (R20). Of silent hosts it keeps an outline, and reads the rest
 * for each answer that needs it.
 */
export class Mirror {
  readonly catalogue: Catalogue;
  /** What Redis has of the hosts that the catalogue has evicted. */
  readonly stored: StoredHosts;
  readonly #deps: MirrorDeps;
  readonly #options: MirrorOptions;
  /** Of hosts in memory. */
  readonly #versions = new Map<string, string>();
  readonly #partitions: readonly Partition[];
  /** Silent hosts that a query has brought back into memory, where they stay for `hostIdleMs`. */
  readonly #recalled = new Map<string, { readonly atMs: number; readonly series: number }>();
  #recalledSeries = 0;
  readonly #probe: NewestProbe;
  #running: Promise<void> | undefined;
  #next: Promise<void> | undefined;

  constructor(deps: MirrorDeps, options: MirrorOptions) {
    this.#deps = deps;
    this.#options = options;
    this.stored = new StoredHosts(deps);
    this.#probe = new NewestProbe(deps);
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

  /** Hosts in the registry, with the last change of each; some of them may have data and no series any more. */
  *registered(): Generator<{ readonly hostId: string; readonly change: number }> {
    for (const { hosts } of this.#partitions) for (const [hostId, change] of hosts) yield { hostId, change };
  }

  /** Returns the number of series that a host had at the last refresh. */
  seriesOf(hostId: string): number {
    return this.catalogue.host(hostId)?.series.size ?? this.catalogue.evicted.get(hostId)?.series ?? 0;
  }

  /**
   * Takes over what has changed until now. Those who ask while one is under way share the next.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  refresh(): Promise<void> {
    if (this.#running === undefined) {
      this.#running = this.#refresh().finally(() => {
        this.#running = undefined;
      });
      return this.#running;
    }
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

  async #refresh(): Promise<void> {
    let partitions = this.#partitions;
    for (let attempt = 0; partitions.length > 0; attempt++) {
      if (attempt === attemptsMax)
        throw new StoreError("STORE_UNAVAILABLE", "the registry of hosts changed at each read: try again");
      partitions = await this.#refreshPartitions(partitions);
    }
  }

  /** @returns those that must be read again, from their beginning */
  async #refreshPartitions(partitions: readonly Partition[]): Promise<Partition[]> {
    const { servers } = this.#deps;
    // All of them: questions to one server may share a link, and an idle link may not notice for a while that the server is gone.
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
    /** Partitions that were read from their beginning, with the hosts that they had before. */
    const whole = new Map<Partition, Iterable<string>>();
    for (const [i, partition] of partitions.entries()) {
      const [epochReply, changesReply, sizeReply, infoReply] = replies[i]!;
      const epoch = textOf(epochReply);
      const history =
        infoReply === undefined ? partition.history : infoFrom(textOf(infoReply)!).get("master_replid");
      if (partition.epoch !== null && (epoch !== partition.epoch || history !== partition.history)) {
        // Another count of changes has begun, or a server that restarted or was promoted continues from an earlier one: the
        // numbers read before are void.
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
        // Fewer than there were: which ones is seen when all are read.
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
    try {
      await this.load([...changed, ...missing.keys()]);
      // The registry has lost those that are still there; the others are gone.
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

  /** Hosts that are known and that partitions of the registry do not have. */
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

  /** Hosts and their changes as a reply lists them. Those with a change that is news are added to `changed`. */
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

  /** Reads hosts again that are not known in the versions given. */
  async load(hostIds: readonly string[]): Promise<void> {
    for (let begin = 0; begin < hostIds.length; begin += hostsPerPage) {
      const page = hostIds.slice(begin, begin + hostsPerPage);
      for (const stored of await readStoredHosts(this.#deps, page)) this.#take(stored);
      this.#evict(page.filter((hostId) => this.#isIdle(hostId)));
      while (this.#isFull) this.#makeRoom();
    }
  }

  #take(stored: StoredHost): void {
    const { hostId, record, series } = stored;
    if (record.version === "") {
      this.#forget([hostId]);
      return;
    }
    const { catalogue } = this;
    catalogue.restore(hostId, () => {});
    let host = catalogue.ensureHost(hostId);
    addSeries(catalogue, host, stored);
    if (host.series.size > series.length / 2) {
      // Some of its series are gone: start from an empty state.
      catalogue.forget([hostId]);
      host = catalogue.ensureHost(hostId);
      addSeries(catalogue, host, stored);
    }
    takeRecord(catalogue, host, record);
    this.#probe.forget(host);
    this.#versions.set(hostId, record.version);
  }

  #forget(hostIds: readonly string[]): void {
    const { evicted } = this.catalogue;
    this.catalogue.forget(hostIds);
    for (const hostId of hostIds) {
      this.#versions.delete(hostId);
      if (evicted.has(hostId)) evicted.delete(hostId);
    }
  }

  #isIdle(hostId: string): boolean {
    const host = this.catalogue.host(hostId);
    return host !== undefined && !this.#recalled.has(hostId) && this.#isLongAgo(host.lastSeenMs);
  }

  /** Whether an instant is far from now: a host's clock may be ahead, too. */
  #isLongAgo(instantMs: number): boolean {
    return Math.abs(this.#deps.now() - instantMs) >= this.#options.hostIdleMs;
  }

  get #isFull(): boolean {
    return this.catalogue.memoryBytes > this.#options.hostBytesMax;
  }

  /** Lets a quarter of the hosts leave memory, those first that are known to have reported longest ago. */
  #makeRoom(): void {
    const { catalogue } = this;
    const seenMs = (hostId: string): number => catalogue.host(hostId)!.lastSeenMs;
    const ordered = catalogue.hostIds().toSorted((a, b) => seenMs(a) - seenMs(b));
    this.#evict(ordered.slice(0, Math.ceil(ordered.length / 4)));
  }

  #evict(hostIds: readonly string[]): void {
    if (hostIds.length === 0) return;
    this.catalogue.evict(hostIds);
    for (const hostId of hostIds) this.#versions.delete(hostId);
  }

  /** Lets hosts leave memory that have been silent for long. @throws {StoreError} STORE_UNAVAILABLE */
  async evictIdle(): Promise<void> {
    for (const [hostId, { atMs, series }] of this.#recalled) {
      if (!this.#isLongAgo(atMs)) continue;
      this.#recalled.delete(hostId);
      this.#recalledSeries -= series;
    }
    const idle = this.catalogue.hostIds().filter((hostId) => this.#isIdle(hostId));
    for (let begin = 0; begin < idle.length; begin += hostsPerPage) {
      const page = idle.slice(begin, begin + hostsPerPage);
      // They may have reported since they were read.
      await this.update(page);
      this.#evict(page.filter((hostId) => this.#isIdle(hostId)));
    }
  }

  /**
   * Reads the newest values of hosts in memory, and more of those whose series have changed; of the others, when they were last
   * seen. Those that report again come back into memory.
   *
   * @param isProbed - whether later queries may skip these hosts until their newest fragments change
   */
  async update(hostIds: readonly string[], isProbed = false): Promise<void> {
    const { catalogue } = this;
    const records = await this.#records(hostIds);
    const stale: string[] = [];
    for (const [i, hostId] of hostIds.entries()) {
      const record = records[i]!;
      const host = catalogue.host(hostId);
      const lastSeenMs = lastSeenOf(record) ?? 0;
      if (record.version === "") {
        if (host !== undefined) this.#forget([hostId]);
      } else if (host !== undefined && this.#versions.get(hostId) === record.version) {
        updateLatest(catalogue, host, record);
        if (isProbed) this.#probe.remember(host, record);
      } else if (catalogue.evicted.has(hostId) && (this.#isFull || this.#isLongAgo(lastSeenMs)))
        catalogue.evicted.see(hostId, lastSeenMs);
      else stale.push(hostId);
    }
    if (stale.length > 0) await this.load(stale);
  }

  /** The newest instants of hosts; undefined for one that has no data. */
  async lastSeenOf(hostIds: readonly string[]): Promise<(number | undefined)[]> {
    return (await this.#records(hostIds)).map(lastSeenOf);
  }

  async #records(hostIds: readonly string[]): Promise<HostRecord[]> {
    const hashes = await readHashes(this.#deps, hostIds);
    return withPointers(
      this.#deps,
      hashes.map((record, i) => ({ hostId: hostIds[i]!, record })),
    );
  }

  /** Brings last-seen times and newest values up to date where a range in a selector may depend on them. */
  async refreshFor({ hostIds, range }: SeriesSelector): Promise<void> {
    await this.refresh();
    if (range === undefined) return;
    const { catalogue } = this;
    const doubtful = (hostIds ?? catalogue.hostIds())
      .flatMap((hostId) => catalogue.host(hostId) ?? [])
      .filter(
        ({ lastSeenMs, seriesLists }) =>
          lastSeenMs < range.startMs || seriesLists.some(({ timestampMs }) => timestampMs < range.startMs),
      );
    for (let begin = 0; begin < doubtful.length; begin += hostsPerPage) {
      const changed = await this.#probe.changed(doubtful.slice(begin, begin + hostsPerPage), range.startMs);
      await this.update(changed, true);
    }
    // This comes last, because it may evict other hosts, which have to be up to date by then.
    await this.#refreshEvicted(hostIds, range);
  }

  /**
   * Prepares a selection of samples, and returns the selector for its series. That one has no range: to look for a series that has
   * ended costs less than to read the newest values of its host.
   */
  async refreshForSamples({ hostIds, matchers, range, signal }: SampleSelector): Promise<SeriesSelector> {
    await this.refresh();
    const { catalogue } = this;
    const { evicted } = catalogue;
    const selector = {
      ...(hostIds && { hostIds }),
      ...(matchers && { matchers }),
      ...(signal && { signal }),
    };
    if (evicted.size === 0) return selector;
    // A host that is in memory now may be evicted meanwhile, and when it was last seen is not up to date.
    const all = hostIds ?? [...catalogue.hostIds(), ...evicted.ids()];
    const wereEvicted = all.map((hostId) => evicted.has(hostId));
    await this.#refreshEvicted(hostIds, range);
    return {
      ...selector,
      hostIds: all.filter((id, i) => !wereEvicted[i] || !evicted.has(id) || evicted.isWithin(id, range)),
    };
  }

  /** Finds out which evicted hosts have samples in a range, and brings some of them back into memory. */
  async #refreshEvicted(hostIds: readonly string[] | undefined, range: TimeRange): Promise<void> {
    const { servers, keys, now } = this.#deps;
    const { evicted } = this.catalogue;
    if (evicted.size === 0) return;
    const sinceStart = { startMs: range.startMs, endMs: Number.POSITIVE_INFINITY };
    const silent = (hostIds ?? evicted.ids()).filter(
      (id) => evicted.has(id) && !evicted.isWithin(id, sinceStart),
    );
    for (let begin = 0; begin < silent.length; begin += hostsPerPage) {
      const page = silent.slice(begin, begin + hostsPerPage);
      const replies = await ask(
        servers,
        page.map((hostId) => ({
          slot: slotOf(hostId),
          encode: (commands) =>
            commands.begin(4).text("ZREVRANGE").text(keys.index(hostId)).text("0").text("0"),
        })),
      );
      const reachesRange = (start: Uint8Array): boolean => integerOf(start) + blockMs > range.startMs;
      await this.update(page.filter((_, i) => bytesOf(replies[i]![0]).some(reachesRange)));
    }
    if (this.catalogue.memoryBytes > this.#options.hostBytesMax / 2) return;
    const recalled: string[] = [];
    for (const hostId of hostIds?.filter((id) => evicted.isWithin(id, range)) ?? evicted.within(range)) {
      const series = Math.max(this.seriesOf(hostId), recalledSeries.perHostMin);
      if (this.#recalled.has(hostId) || this.#recalledSeries + series > recalledSeries.max) continue;
      this.#recalled.set(hostId, { atMs: now(), series });
      this.#recalledSeries += series;
      recalled.push(hostId);
    }
    await this.load(recalled);
  }
}
