import type { SequentialMap } from "@mon/base/internal";
import type { Catalogue, Trimmed, TrimResult } from "@mon/store/internal";
import { firstKeyAfterPartition, rangeOfEnded } from "./chunks/chunk-key.ts";
import type { Batch } from "./database/batch.ts";
import type { BatchLog } from "./database/batch-log.ts";
import type { Database, KeyRange } from "./database/database.ts";
import { hostKey, space } from "./database/key.ts";
import type { HostCache } from "./hosts/host-cache.ts";
import { catalogueKey, encodeHostState } from "./hosts/host-record.ts";
import type { Journal } from "./journal/journal.ts";
import type { Writer } from "./write/writer.ts";
import type { WriterHost } from "./write/writer-host.ts";

export interface TrimDeps {
  readonly database: Database;
  readonly catalogue: Catalogue;
  readonly hosts: SequentialMap<WriterHost>;
  readonly cache: HostCache;
  readonly journal: Journal;
  readonly batches: BatchLog;
  readonly writer: Writer;
  /** Runs a task exclusively with all other maintenance tasks. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
  /** Aborts when nothing more is written; its reason is what the trim fails with. */
  readonly signal: AbortSignal;
}

/** Chunks that are deleted in one step. */
const chunksPerStep = 1_000;
/** The number of evicted hosts that are loaded and trimmed in one step. */
const hostsPerStep = 256;
/** Loaded hosts are evicted again in batches of this size, because each eviction restarts running queries. */
const hostsKeptMax = 2_048;

/**
 * Removes expired data from LevelDB and the catalogue: first unconverted chunks, then series and hosts. The `Merger` trims the
 * segments.
 *
 * The work is done in bounded steps, so that flushes, for which writers wait, and evictions can run between them. The stored
 * data is consistent after each step. After a crash, the next trim does the rest.
 */
export class Trim {
  readonly #deps: TrimDeps;
  readonly #beforeMs: number;
  #hostsRemoved = 0;
  #seriesRemoved = 0;

  constructor(deps: TrimDeps, beforeMs: number) {
    this.#deps = deps;
    this.#beforeMs = beforeMs;
  }

  async run(): Promise<TrimResult> {
    const { database } = this.#deps;
    const [chunks, notes] = [space.chunk, space.unpacked].map((first) => rangeOfEnded(this.#beforeMs, first));
    const hasData = (await database.firstKey(chunks!)) !== undefined;
    if (hasData) for (const range of [chunks!, notes!]) await this.#clear(range);
    await this.#trimHostsInMemory();
    await this.#trimEvictedHosts();
    if (hasData) await database.compact(chunks!);
    return {
      beforeMs: this.#beforeMs,
      hostsRemoved: this.#hostsRemoved,
      seriesRemoved: this.#seriesRemoved,
    };
  }

  #step<T>(task: () => Promise<T>): Promise<T> {
    const { exclusively, signal } = this.#deps;
    return exclusively(() => {
      signal.throwIfAborted();
      return task();
    });
  }

  /** Deletes whole partitions at a time, so that a read never gets a part of one. */
  async #clear({ gte, lt }: KeyRange): Promise<void> {
    const { database } = this.#deps;
    for (let from: Uint8Array | undefined = gte; from !== undefined; ) {
      const range: KeyRange = { gte: from, lt };
      from = await this.#step(async () => {
        const keys = await database.firstKeys(range, chunksPerStep);
        const next = keys.length < chunksPerStep ? undefined : firstKeyAfterPartition(keys.at(-1)!);
        await database.clear({ ...range, lt: next ?? lt });
        return next;
      });
    }
  }

  async #trimHostsInMemory(): Promise<void> {
    const parts = this.#deps.catalogue.trimInParts(this.#beforeMs);
    for (let isDone = false; !isDone; ) isDone = await this.#step(() => this.#removeWholeHosts(parts));
  }

  /** Loads the evicted hosts that have expired data in batches, trims them, and evicts them again. */
  async #trimEvictedHosts(): Promise<void> {
    const { catalogue, cache } = this.#deps;
    const expired = new Set(catalogue.evicted.before(this.#beforeMs));
    for (const [hostId, { oldestMs, untilMs, isExact }] of catalogue.retired)
      if ((isExact ? oldestMs : untilMs) < this.#beforeMs && catalogue.evicted.has(hostId))
        expired.add(hostId);
    const hostIds = [...expired];
    let kept: string[] = [];
    for (let begin = 0; begin < hostIds.length; begin += hostsPerStep) {
      const page = hostIds.slice(begin, begin + hostsPerStep);
      await this.#step(async () => {
        await cache.load(page);
        const parts = catalogue.trimInParts(this.#beforeMs, page);
        for (let isDone = false; !isDone; ) isDone = await this.#removeWholeHosts(parts);
        kept.push(...page.filter((hostId) => catalogue.host(hostId) !== undefined));
        if (kept.length < hostsKeptMax && begin + hostsPerStep < hostIds.length) return;
        cache.evictUnused(kept);
        kept = [];
      });
    }
  }

  /** Removes parts until no host is partly trimmed. @returns whether the trim is complete */
  async #removeWholeHosts(parts: Generator<Trimmed, Trimmed>): Promise<boolean> {
    for (;;) {
      const { isDone, isWhole } = await this.#removePart(parts);
      if (isDone || isWhole) return isDone;
    }
  }

  /**
   * Removes one part in its own batch, so that the event loop is not blocked for long. Writers are paused while the batch is
   * built, because host records must not contain samples that are not yet durable.
   */
  async #removePart(
    parts: Generator<Trimmed, Trimmed>,
  ): Promise<{ readonly isDone: boolean; readonly isWhole: boolean }> {
    const { writer, journal, batches } = this.#deps;
    const resume = writer.pause();
    let outcome = { isDone: false, isWhole: false };
    let committed: Promise<void>;
    try {
      await journal.sync();
      committed = batches.append((batch) => {
        const { value: part, done } = parts.next();
        outcome = { isDone: done === true, isWhole: part.unfinished === undefined };
        this.#delete(part, batch);
      });
    } finally {
      resume();
    }
    await committed;
    return outcome;
  }

  #delete({ series, hosts, unfinished, retiredSeries = 0 }: Trimmed, batch: Batch): void {
    const { catalogue } = this.#deps;
    this.#seriesRemoved += retiredSeries;
    for (const [hostId, keys] of series) {
      this.#seriesRemoved += keys.length;
      for (const key of keys) batch.delete(catalogueKey(hostId, key));
      const host = catalogue.host(hostId);
      // A partly trimmed host keeps its old record. After a crash, the next trim uses it to find the remaining expired series.
      if (host !== undefined && hostId !== unfinished)
        batch.put(hostKey(space.latest, hostId), encodeHostState(host));
    }
    this.#hostsRemoved += hosts.length;
    for (const hostId of hosts) {
      for (const first of [space.latest, space.metadata, space.described])
        batch.delete(hostKey(first, hostId));
      this.#deps.hosts.delete(hostId);
    }
  }
}
