import { blockMs, type Deletion, type HostEntry, StoreError } from "@mon/store";
import { allTime, type CompleteStore, matcherOfAny, type TrimResult } from "@mon/store/internal";
import { rangeOfWindow, type SegmentInfo } from "@mon/store-engine/internal";
import type { CleanOptions, CleanResult } from "../cleaning.ts";
import type { BinaryCommands } from "../engine/binary-commands.ts";
import { blobOfKey, placeOfBlob } from "../engine/engine-keys.ts";
import { partBytes } from "../engine/redis-blobs.ts";
import { dayMs } from "../keys/key-space.ts";
import { agreedTime } from "../servers/agreed-time.ts";
import { scanKeys } from "../servers/scan-keys.ts";
import type { ServerCommands } from "../servers/server-commands.ts";
import type { Retentions } from "../store-options.ts";
import type { KeyExpiry, Lifetimes } from "./key-expiry.ts";

export interface SegmentCleanerDeps extends Retentions {
  readonly servers: ServerCommands;
  readonly commands: BinaryCommands;
  /** Begins the keys of all blobs, whose name and a closing brace follow. */
  readonly blobPrefix: string;
  readonly expiry: KeyExpiry;
  readonly now: () => number;
  /** Returns the longest retentions of any host. */
  readonly longest: () => Lifetimes;
  readonly store: Pick<CompleteStore, "hosts" | "series" | "deleteSamples" | "pack">;
  readonly trim: (beforeMs: number, seriesBeforeMs: number) => Promise<TrimResult>;
  readonly segments: () => readonly SegmentInfo[];
}

type Counts = { -readonly [Name in keyof CleanResult]: CleanResult[Name] };

/** The number of hosts that one request lists, and that one matcher names. */
const hostsPerPage = 1_000;

/** Applies the current retentions: it removes what is past them, and corrects the expiry of the other segments. */
export class SegmentCleaner {
  readonly #deps: SegmentCleanerDeps;
  #isRunning = false;

  constructor(deps: SegmentCleanerDeps) {
    this.#deps = deps;
  }

  /** @throws {StoreError} STORE_UNAVAILABLE if a clean is already running, servers do not respond, or their clocks disagree with this one */
  async clean(options: CleanOptions & { readonly signal: AbortSignal }): Promise<CleanResult> {
    if (this.#isRunning) throw new StoreError("STORE_UNAVAILABLE", "another cleaning is already running");
    this.#isRunning = true;
    try {
      return await this.#clean(options);
    } finally {
      this.#isRunning = false;
    }
  }

  async #clean(options: CleanOptions & { readonly signal: AbortSignal }): Promise<CleanResult> {
    const { isDry = false, purgesMemory = false, onProgress, signal } = options;
    const { servers, expiry, now, longest, store } = this.#deps;
    const onEachPrimary = (...command: [string, ...string[]]): Promise<(readonly unknown[])[]> =>
      Promise.all(servers.primaries().map(({ tag }) => servers.read(tag, [command])));
    await agreedTime(servers, now);
    const counts: Counts = {
      keys: 0,
      keysTotal: (await onEachPrimary("DBSIZE")).reduce((sum, [size]) => sum + Number(size), 0),
      keysRemoved: 0,
      expiriesSet: 0,
      blocksRemoved: 0,
      seriesRemoved: 0,
      hostsRemoved: 0,
      hostsFound: 0,
    };
    const progress = (): void => onProgress?.({ ...counts });
    const hosts = await this.#listHosts(signal);
    // Without a host, a function gives no retention.
    if (hosts.length > 0) {
      const lifetimes = longest();
      const correct = (): Promise<void> => this.#correctBlobs(lifetimes, counts, { isDry, signal, progress });
      await (isDry ? correct() : expiry.apply(lifetimes, correct));
      signal.throwIfAborted();
      await this.#remove(hosts, lifetimes, counts, isDry);
      progress();
    }
    if (isDry) return counts;
    // This rewrites the segments with deleted or expired series. No block has ended by the time 0, so it flushes nothing.
    await store.pack(0);
    if (purgesMemory) await onEachPrimary("MEMORY", "PURGE");
    return counts;
  }

  async #listHosts(signal: AbortSignal): Promise<Pick<HostEntry, "hostId" | "lastSeenMs" | "series">[]> {
    const hosts: Pick<HostEntry, "hostId" | "lastSeenMs" | "series">[] = [];
    for (;;) {
      signal.throwIfAborted();
      const page = await this.#deps.store.hosts({ after: hosts.at(-1)?.hostId ?? "", limit: hostsPerPage });
      for (const { hostId, lastSeenMs, series } of page) hosts.push({ hostId, lastSeenMs, series });
      if (page.length < hostsPerPage) return hosts;
    }
  }

  async #correctBlobs(
    { samplesMs }: Lifetimes,
    counts: Counts,
    { isDry, signal, progress }: { isDry: boolean; signal: AbortSignal; progress: () => void },
  ): Promise<void> {
    const { servers, commands, blobPrefix, expiry } = this.#deps;
    for await (const page of scanKeys(servers, blobPrefix, signal)) {
      counts.keys += page.length;
      const corrections = page.map(async (key) => {
        const name = blobOfKey(key);
        const [ttlMs] = await commands.read(placeOfBlob(name), ["PTTL", key]);
        const atMs = expiry.correctionOf(name, ttlMs as number, samplesMs);
        if (atMs === undefined) return;
        counts.expiriesSet++;
        if (!isDry)
          await commands.send(
            placeOfBlob(name),
            Number.isFinite(atMs) ? ["PEXPIREAT", key, atMs] : ["PERSIST", key],
          );
      });
      await Promise.all(corrections);
      progress();
    }
  }

  async #remove(
    hosts: readonly Pick<HostEntry, "hostId" | "lastSeenMs" | "series">[],
    longest: Lifetimes,
    counts: Counts,
    isDry: boolean,
  ): Promise<void> {
    const { servers, now, store, trim, segments, hostRetentionMs } = this.#deps;
    const nowMs = await agreedTime(servers, now);
    const beforeMs = nowMs - longest.samplesMs;
    for (const info of segments().filter((one) => rangeOfWindow(one).endMs < beforeMs)) {
      counts.keysRemoved += Math.ceil(info.bytes / partBytes);
      counts.blocksRemoved += info.partitions;
    }
    const ended = hosts.filter(
      ({ hostId, lastSeenMs, series }) => series > 0 && lastSeenMs < nowMs - hostRetentionMs(hostId),
    );
    const early = isDry ? ended : ended.filter(({ lastSeenMs }) => lastSeenMs >= nowMs - longest.hostsMs);
    counts.hostsRemoved += early.length;
    counts.seriesRemoved += early.reduce((sum, { series }) => sum + series, 0);
    if (isDry) return;
    // Even with an infinite retention, a trim removes the series that have a shorter one.
    const { hostsRemoved, seriesRemoved } = await trim(
      Math.max(beforeMs, allTime.startMs),
      Math.max(nowMs - longest.hostsMs, allTime.startMs),
    );
    counts.hostsRemoved += hostsRemoved;
    counts.seriesRemoved += seriesRemoved;
    const idsOf = (some: typeof hosts): string[] => some.map(({ hostId }) => hostId);
    for (const [ms, some] of Map.groupBy(idsOf(early), hostRetentionMs))
      await store.deleteSamples({ ...deletionOf(some, nowMs - ms), removedHostIds: some });
    await this.#deleteEarlier(idsOf(hosts), longest.samplesMs, nowMs);
  }

  /** Deletes the expired samples of the hosts with a shorter retention. Each delete rewrites segments, so the cutoffs move in steps. */
  async #deleteEarlier(hostIds: readonly string[], longestMs: number, nowMs: number): Promise<void> {
    const { store, retentionMs } = this.#deps;
    for (const [ms, some] of Map.groupBy(hostIds, retentionMs)) {
      if (ms >= longestMs) continue;
      const stepMs = Math.min(dayMs, blockMs * Math.ceil(ms / 10 / blockMs));
      const beforeMs = Math.floor((nowMs - ms) / stepMs) * stepMs;
      const affected: string[] = [];
      // A listing is exact only to the block, and would otherwise find the same hosts again.
      const range = { startMs: allTime.startMs, endMs: beforeMs - blockMs - 1 };
      for await (const { hostId } of store.series({ hostIds: some, range })) affected.push(hostId);
      if (affected.length > 0) await store.deleteSamples(deletionOf(affected, beforeMs));
    }
  }
}

function deletionOf(hostIds: readonly string[], beforeMs: number): Deletion {
  const selectors = Array.from({ length: Math.ceil(hostIds.length / hostsPerPage) }, (_, page) => [
    matcherOfAny("__host__", hostIds.slice(page * hostsPerPage, (page + 1) * hostsPerPage)),
  ]);
  return { selectors, range: { startMs: allTime.startMs, endMs: beforeMs - 1 } };
}
