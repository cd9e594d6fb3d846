import { setImmediate as nextTurn } from "node:timers/promises";
import { seriesKey } from "@mon/store";
import type { HostState, RetirementAges } from "@mon/store/internal";
import type { Database } from "../database/database.ts";
import { hostKey, space } from "../database/key.ts";
import type { Generation } from "../head/generation.ts";
import type { HostCache } from "../hosts/host-cache.ts";
import { catalogueKey } from "../hosts/host-record.ts";
import { type HostWriterDeps, writeHosts } from "../hosts/host-writer.ts";
import type { LevelStoreOptions } from "../options.ts";
import { noteChange } from "../write/writer-host.ts";

/** Which series retire, and from which hosts. */
export interface RetirementPolicy extends RetirementAges {
  readonly seriesMin: number;
}

export function policyOf(options: Required<LevelStoreOptions>): RetirementPolicy {
  return {
    staleMs: options.retireStaleMs,
    silentMs: options.retireSilentMs,
    seriesMin: options.retireSeriesMin,
  };
}

/** A retirement copies a host's dictionary, so it waits until this share of the host's series can retire. */
const hostShareMin = 1 / 8;

/** Whether a host has enough series to retire. */
export function isWorthRetiring({ seriesMin }: RetirementPolicy, retirable: number, series: number): boolean {
  return retirable >= Math.max(seriesMin, hostShareMin * series);
}

export interface RetirerDeps extends HostWriterDeps {
  readonly database: Database;
  readonly cache: Pick<HostCache, "load" | "evictUnused">;
  readonly policy: RetirementPolicy;
  readonly now: () => number;
  /** Returns the cutoff of the last trim. Older series are left to the next trim, because no search would find them. */
  readonly trimmedMs: () => number;
  /** Whether the segments have all flushed samples of a host, and the catalogue agrees with them. */
  readonly mayRetire: (hostId: string) => boolean;
  readonly onRetirement: () => void;
  /** Flushes the whole journal. */
  readonly flush: () => Promise<void>;
  /** Runs a task exclusively with all other maintenance tasks. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
  /** Aborts when nothing more is written. */
  readonly signal: AbortSignal;
}

/**
 * The hosts are examined when the series in memory have grown by this share and this number. The journal is flushed early when as
 * many series wait for that to retire.
 */
const growth = { share: 1 / 4, seriesMin: 8_192 } as const;
/** When the memory is full, this share is enough for a flush. */
const urgentShare = 1 / 64;
/** The series that are examined between two turns of the event loop. */
const seriesPerTurn = 32_768;
/** The evicted hosts that one call of `pack` loads to retire their series. */
const evictedPerPack = 256;

/** Decides when ended series retire: at each flush and eviction, when the catalogue has grown, and at each `pack`. */
export class Retirer {
  /** No series that has retired since the directory was opened has a later sample. */
  untilMs: number = Number.NEGATIVE_INFINITY;
  readonly #deps: RetirerDeps;
  /** The evicted hosts that have enough series to retire. */
  readonly #evicted: Set<string>;
  /** The fewest series that were in memory since all hosts were examined. */
  #seriesMin = 0;
  #running: Promise<void> | undefined;

  /** @param evicted - the evicted hosts that have enough series to retire */
  constructor(deps: RetirerDeps, evicted: Iterable<string>) {
    this.#deps = deps;
    this.#evicted = new Set(evicted);
  }

  /** Starts to examine all hosts in memory if their series have grown enough. It is cheap enough for each write. */
  beginIfGrown(): void {
    const { seriesInMemory } = this.#deps.catalogue;
    this.#seriesMin = Math.min(this.#seriesMin, seriesInMemory);
    if (this.#running !== undefined || !isMuch(seriesInMemory - this.#seriesMin, this.#seriesMin)) return;
    // The flusher and the batch log report their own failures, and the next `pack` tries again.
    this.#examineAll().catch(() => {});
  }

  /** Waits for running work; never rejects. */
  async idle(): Promise<void> {
    await this.#running?.catch(() => {});
  }

  /** Retires the series of all hosts in memory, and of some evicted ones. */
  async pack(): Promise<void> {
    const { catalogue, cache, hosts, exclusively, signal } = this.#deps;
    await this.idle();
    await this.#examineAll();
    for (const hostId of [...this.#evicted].slice(0, evictedPerPack)) {
      await exclusively(async () => {
        signal.throwIfAborted();
        this.#evicted.delete(hostId);
        if (!catalogue.evicted.has(hostId)) return;
        await cache.load([hostId]);
        await this.#retireAndSave([hostId]);
        if (this.#waitingOf(hostId) > 0) this.#evicted.add(hostId);
        const host = hosts.get(hostId);
        if (host?.isStored && host.usedMs === Number.NEGATIVE_INFINITY) hosts.delete(hostId);
        cache.evictUnused([hostId]);
      });
    }
  }

  /** Retires all that it can of the hosts in memory, even if that needs a flush. */
  async retireAll(): Promise<void> {
    await this.idle();
    await this.#examineAll(true);
  }

  #examineAll(isUrgent = false): Promise<void> {
    const { catalogue, policy, exclusively, flush } = this.#deps;
    const isLarge = ({ series }: HostState): boolean =>
      isWorthRetiring(policy, series.withInstance, series.size);
    const run = async (): Promise<void> => {
      this.#seriesMin = catalogue.seriesInMemory;
      const unflushed = await exclusively(() => this.#retireAndSave(catalogue.hostIdsWhere(isLarge)));
      const others = catalogue.seriesInMemory - unflushed;
      // New series of a host with retired ones cannot retire until a flush has checked them.
      let waiting = unflushed;
      for (const { unchecked } of isUrgent ? catalogue.retired.values() : []) waiting += unchecked.size;
      if (isUrgent ? waiting > urgentShare * others : isMuch(unflushed, others)) await flush();
    };
    this.#running ??= run().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #retireAndSave(hostIds: readonly string[]): Promise<number> {
    const { changed, unflushed } = await this.retire(hostIds);
    await writeHosts(this.#deps, changed);
    return unflushed;
  }

  /** Retires the series of hosts that are about to be evicted, and remembers those that have more to retire. Call it exclusively. */
  async retireBeforeEviction(hostIds: readonly string[]): Promise<void> {
    await this.retire(hostIds);
    for (const hostId of hostIds) if (this.#waitingOf(hostId) > 0) this.#evicted.add(hostId);
  }

  #waitingOf(hostId: string): number {
    const host = this.#deps.catalogue.host(hostId);
    return host === undefined ? 0 : this.#retirableOf(host).size;
  }

  /**
   * Retires the series of some hosts in memory. Call it exclusively, and then save the changed hosts.
   *
   * @param flushed - a generation that is still in the head, although the segments have its samples
   * @returns also how many series could retire after the next flush
   */
  async retire(
    hostIds: Iterable<string>,
    flushed?: Generation,
  ): Promise<{ changed: string[]; unflushed: number }> {
    const { catalogue, mayRetire, signal } = this.#deps;
    const result = { changed: [] as string[], unflushed: 0 };
    let examined = 0;
    for (const host of catalogue.hostsOf(hostIds)) {
      if (host === undefined || signal.aborted) continue;
      examined += 1 + host.series.withInstance;
      if (this.#retirableOf(host).size > 0 && mayRetire(host.hostId)) {
        const hasRecords = await this.#hasSeriesRecords(host.hostId);
        // The host may have been written to meanwhile.
        const series = mayRetire(host.hostId) ? this.#retirableOf(host) : new Map<number, number>();
        result.unflushed += this.#omitUnflushed(host, series, flushed);
        if (isWorthRetiring(this.#deps.policy, series.size, host.series.size)) {
          await this.#retireSeries(host, series, hasRecords);
          result.changed.push(host.hostId);
        }
      }
      if (examined < seriesPerTurn) continue;
      examined = 0;
      await nextTurn();
    }
    return result;
  }

  /** Returns the last timestamps of the series that are old enough, by number; none if there are too few. */
  #retirableOf(host: HostState): Map<number, number> {
    const { policy, now, trimmedMs } = this.#deps;
    const { size, withInstance } = host.series;
    if (!isWorthRetiring(policy, withInstance, size)) return new Map();
    const series = host.retirableSeries(policy, now());
    const sinceMs = trimmedMs();
    for (const [number, lastMs] of series) if (lastMs < sinceMs) series.delete(number);
    return isWorthRetiring(policy, series.size, size) ? series : new Map();
  }

  /** Removes the series whose last value or kind the segments may lack. @returns their number */
  #omitUnflushed(host: HostState, series: Map<number, number>, flushed: Generation | undefined): number {
    const { size } = series;
    const unflushedMs = new Set<number>();
    let firstMs = Number.POSITIVE_INFINITY;
    for (const generation of this.#deps.journal.head.all) {
      if (generation === flushed) continue;
      const { count } = generation;
      for (const entry of generation.entriesOf(
        host.hostId,
        Number.NEGATIVE_INFINITY,
        Number.POSITIVE_INFINITY,
        count,
      )) {
        const timestampsMs = generation.timestampsOf(entry);
        unflushedMs.add(timestampsMs[timestampsMs.length - 1]!);
        firstMs = Math.min(firstMs, timestampsMs[0]!);
      }
    }
    // Any sample may have lowered the kind of its series.
    const keptFromMs = host.series.hasMixedKinds ? firstMs : Number.POSITIVE_INFINITY;
    for (const [number, lastMs] of series)
      if (unflushedMs.has(lastMs) || lastMs >= keptFromMs) series.delete(number);
    return size - series.size;
  }

  /** Whether a host has `c` records. Scraped series get none, unless they came in chunks. */
  async #hasSeriesRecords(hostId: string): Promise<boolean> {
    const range = { gte: catalogueKey(hostId, ""), lt: hostKey(space.catalogue, `${hostId}\u0001`) };
    return (await this.#deps.database.firstKey(range)) !== undefined;
  }

  async #retireSeries(
    host: HostState,
    series: ReadonlyMap<number, number>,
    hasRecords: boolean,
  ): Promise<void> {
    const { catalogue, hosts, batches, onRetirement } = this.#deps;
    const { hostId } = host;
    const recorded = hasRecords ? Array.from(series.keys(), (number) => host.series.at(number)) : [];
    catalogue.retire(host, series);
    this.untilMs = Math.max(this.untilMs, host.retired!.untilMs);
    noteChange(hosts, hostId);
    onRetirement();
    if (recorded.length === 0) return;
    // The old `l` record names these series too, so a crash before the host is saved loses nothing.
    await batches.append((batch) => {
      for (const one of recorded) batch.delete(catalogueKey(hostId, seriesKey(one)));
    });
  }
}

function isMuch(series: number, others: number): boolean {
  return series >= Math.max(growth.seriesMin, growth.share * others);
}
