import { blockMs, type HostRuns, type SampleSelector } from "@mon/store";
import { describeLoss, touches } from "../database/damage.ts";
import type { Entry, Snapshot } from "../database/database.ts";
import { maxInstantMs } from "../database/key.ts";
import type { PinnedHead } from "../head/head.ts";
import { blockEnd, HostBlocks } from "../host-blocks.ts";
import { freeOwn } from "../memory.ts";
import type { BlockBatch, HostFragments } from "./batch-decoding.ts";
import type { BatchDecoder } from "./block-decoder.ts";
import { BlockWalk } from "./block-walk.ts";
import { type ChunkKey, firstKeyOfBlock, isSamePartition, parseChunkKey } from "./chunk-key.ts";
import { GatheredHosts } from "./gathered-hosts.ts";
import type { ReadDeps } from "./reader.ts";
import { type ChunkKeys, keysOf } from "./recent-chunks.ts";
import { entriesOfPartition, joinOwn } from "./stored-block.ts";

/**
 * Instants and values that are held at a time, by samples that a slice may have: 64 MB of them by default. When hosts have more,
 * they are read in several scans; one host is held whole.
 */
const numbersHeldPerSliceSample = 40;

/** The least part of a scan from which its rest is estimated. */
const leastProgress = 1 / 16;

/** Fragments in memory that are decoded at once, in bytes. */
const headBatchBytes = 256 * 1024;

/** Chunks that were looked up and are decoded at once, in bytes. */
const chunkBatchBytes = 64 * 1024;

/** Blocks of a host that are looked up at the same time, at most. */
const blocksAtOnce = 8;

/** Finding the blocks of one host costs as much as scanning those of so many. */
const hostsPerSeek = 16;

/** Reading the open block of one host costs as much as passing over so many listed keys. */
const keysPerSeek = 256;

/** Records of chunks, and which part of all that is to be read has come by then. */
interface FoundChunks {
  readonly entries: readonly Entry[];
  /** Those of them whose block has no other chunk, as far as that is known. */
  readonly alone: ReadonlySet<Entry>;
  readonly progress: number;
}

/**
 * Reads what hosts have of a selection. A good part of all hosts is read by one scan over the blocks of all, which are stored by
 * time: that takes far less than finding the blocks of each. From one snapshot, and what is in memory at the same moment, as
 * `readColumns` does.
 *
 * @param hostIds - in order; each is answered, also when it has no samples
 * @param hostsTotal - hosts that the store has
 */
export async function* selectHosts(
  deps: ReadDeps,
  hostIds: readonly string[],
  selector: SampleSelector,
  hostsTotal: number,
): AsyncGenerator<HostRuns> {
  const selection = new HostSelection(deps, selector);
  const { numbersHeldMax } = selection;
  try {
    for (let begin = 0, count = hostIds.length; begin < hostIds.length; ) {
      const gathered = new GatheredHosts(hostIds.slice(begin, begin + count));
      try {
        const expected = await selection.gather(gathered, gathered.size * hostsPerSeek < hostsTotal);
        if (expected > numbersHeldMax && gathered.size > 1) {
          count = Math.max(1, Math.floor((0.9 * gathered.size * numbersHeldMax) / expected));
          continue;
        }
        yield* gathered.take();
      } finally {
        gathered.release();
      }
      begin += count;
    }
  } finally {
    await selection.close();
  }
}

class HostSelection {
  readonly numbersHeldMax: number;
  readonly #deps: ReadDeps;
  readonly #signal: AbortSignal | undefined;
  readonly #startMs: number;
  readonly #endMs: number;
  readonly #snapshot: Snapshot;
  readonly #head: PinnedHead;
  /** All chunks of the range, if it is recent. */
  readonly #listed: readonly ChunkKeys[] | undefined;
  readonly #decoder: BatchDecoder;
  readonly #isReducing: boolean;
  readonly #omits: SampleSelector["omits"];

  constructor(deps: ReadDeps, { matchers = [], range, reduction, omits, signal }: SampleSelector) {
    this.#deps = deps;
    this.numbersHeldMax = numbersHeldPerSliceSample * deps.maxSliceSamples;
    this.#signal = signal;
    this.#startMs = Math.max(Math.ceil(range.startMs), -maxInstantMs);
    this.#endMs = Math.min(Math.floor(range.endMs), maxInstantMs);
    this.#snapshot = deps.database.snapshot();
    // In the turn of the snapshot: a generation leaves the head only after its chunks have come.
    this.#head = deps.head.pin();
    const onSeries = matchers.filter(({ label }) => label !== "__host__");
    const wanted = { matchers: onSeries, range: { startMs: this.#startMs, endMs: this.#endMs }, reduction };
    this.#isReducing = reduction !== undefined;
    this.#omits = omits;
    this.#listed = deps.recentChunks.within(wanted.range);
    this.#decoder = deps.decoder.beginBatches(wanted, signal);
  }

  /**
   * Reads hosts, until it seems that they have more than may be held.
   *
   * @param areFew - whether their blocks are looked up, instead of scanned for
   * @returns how many numbers they have, estimated when that is too many
   */
  async gather(hosts: GatheredHosts, areFew: boolean): Promise<number> {
    if (!(this.#startMs <= this.#endMs)) return 0;
    for (const loss of this.#deps.losses) {
      if (touches(loss, this.#startMs, this.#endMs)) hosts.miss(describeLoss(loss));
    }
    const pending = new Set<Promise<void>>();
    let failure: unknown;
    const decode = async (batch: BlockBatch): Promise<void> => {
      while (pending.size >= this.#decoder.batchesMax) await Promise.race(pending);
      if (failure !== undefined) throw failure;
      const decoded = this.#decoder.decode(batch).then(
        (answer) => {
          for (const reason of answer.damage) this.#note(reason, hosts);
          hosts.add(answer);
        },
        (error: unknown) => {
          failure ??= error;
        },
      );
      const done = decoded.finally(() => pending.delete(done));
      pending.add(done);
    };
    let expected = 0;
    try {
      for await (const { batch, progress } of this.#batches(hosts, areFew)) {
        this.#signal?.throwIfAborted();
        await decode(batch);
        expected = hosts.numbers / Math.max(progress, leastProgress);
        if (expected > this.numbersHeldMax && hosts.size > 1) break;
      }
    } finally {
      await Promise.all(pending);
    }
    if (failure !== undefined) throw failure;
    return expected > this.numbersHeldMax ? expected : hosts.numbers;
  }

  /** What hosts have, and which part of it all has come by then. */
  async *#batches(
    hosts: GatheredHosts,
    areFew: boolean,
  ): AsyncGenerator<{ batch: BlockBatch; progress: number }> {
    for await (const { entries, alone, progress } of this.#chunks(hosts, areFew)) {
      const read: Entry[] = [];
      const reducible: boolean[] = [];
      for (const entry of entries) {
        const chunk = this.#isReducing && alone.has(entry) ? this.#reducible(entry) : undefined;
        const isOmitted = chunk !== undefined && this.#omits?.(chunk) === true;
        if (chunk !== undefined) hosts.reduce(chunk, isOmitted);
        if (isOmitted) {
          freeOwn(entry[1]);
          continue;
        }
        read.push(entry);
        reducible.push(chunk !== undefined);
      }
      yield { batch: { records: joinOwn(read), reducible, heads: [] }, progress };
    }
    for (const heads of this.#heads(hosts)) yield { batch: { records: joinOwn([]), heads }, progress: 1 };
  }

  /** The only chunk of a block, if it can be reduced: not when reports in memory may repeat its samples. */
  #reducible([key]: Entry): ChunkKey | undefined {
    const chunk = parseChunkKey(key);
    if (chunk === undefined) return undefined;
    return this.#head.has(chunk.hostId, chunk.blockStartMs, blockEnd(chunk.blockStartMs)) ? undefined : chunk;
  }

  #chunks(hosts: GatheredHosts, areFew: boolean): AsyncGenerator<FoundChunks> {
    const listed = this.#listed;
    if (listed !== undefined && listed.reduce((sum, { count }) => sum + count, 0) <= hosts.size * keysPerSeek)
      return this.#fetch(hosts, listed);
    return areFew ? this.#lookUp(hosts) : this.#scan(hosts);
  }

  async *#fetch(hosts: GatheredHosts, listed: readonly ChunkKeys[]): AsyncGenerator<FoundChunks> {
    const { database } = this.#deps;
    const onDamage = (reason: string): void => this.#note(reason, hosts);
    for (const [index, batch] of listed.entries()) {
      const keys = [...keysOf(batch)].filter((key) => hosts.has(parseChunkKey(key)!.hostId));
      if (keys.length === 0) continue;
      let isDamaged = false;
      const entries = await database.entriesOf(keys, () => (isDamaged = true), this.#snapshot);
      // One by one, for those that can be read.
      if (isDamaged)
        for (const key of keys) entries.push(...(await database.entriesOf([key], onDamage, this.#snapshot)));
      yield { entries, alone: new Set(), progress: (index + 1) / listed.length };
    }
  }

  async *#lookUp(hosts: GatheredHosts): AsyncGenerator<FoundChunks> {
    let entries: Entry[] = [];
    let alone = new Set<Entry>();
    let bytes = 0;
    let begun = 0;
    for (const hostId of hosts.hostIds()) {
      begun++;
      for await (const found of this.#chunksOf(hostId, (reason) => this.#note(reason, hosts))) {
        for (const [index, entry] of found.entries()) {
          entries.push(entry);
          if (isAlone(found, index)) alone.add(entry);
          bytes += entry[1].length;
          if (bytes < chunkBatchBytes) continue;
          yield { entries, alone, progress: begun / hosts.size };
          alone = new Set();
          entries = [];
          bytes = 0;
        }
      }
    }
    if (entries.length > 0) yield { entries, alone, progress: 1 };
  }

  async *#chunksOf(hostId: string, onDamage: (reason: string) => void): AsyncGenerator<Entry[]> {
    const { database } = this.#deps;
    const snapshot = this.#snapshot;
    const deps = { database, snapshot, blocks: new HostBlocks(hostId), knownMs: new Float64Array(0) };
    const walk = new BlockWalk(deps, this.#startMs, this.#endMs);
    let count = 2;
    for (let firstMs = walk.first(); firstMs !== undefined; ) {
      this.#signal?.throwIfAborted();
      const starts: number[] = [];
      for (let ms = firstMs; ms <= walk.endMs && starts.length < count; ms += blockMs) starts.push(ms);
      const reads = starts.map((blockStartMs) =>
        entriesOfPartition(database, { hostId, blockStartMs }, onDamage, snapshot),
      );
      // All of them use the snapshot, also when one fails.
      await Promise.allSettled(reads);
      const blocks = await Promise.all(reads);
      const entries = blocks.flat();
      const isLarge = entries.some(([, value]) => value.length > chunkBatchBytes);
      count = isLarge || entries.length === 0 ? 1 : blocksAtOnce;
      yield entries;
      const { blockStartMs, unreadable } = await walk.after(starts.at(-1)!, blocks.at(-1)!.length === 0);
      if (unreadable !== undefined) onDamage(unreadable);
      firstMs = blockStartMs;
    }
  }

  async *#scan(hosts: GatheredHosts): AsyncGenerator<FoundChunks> {
    // The first block may begin this long before the range.
    const firstMs = this.#startMs - blockMs + 1;
    const range = { gte: firstKeyOfBlock(firstMs), lt: firstKeyOfBlock(this.#endMs + 1) };
    const options = {
      snapshot: this.#snapshot,
      fillCache: false,
      onDamage: (reason: string): void => this.#note(reason, hosts),
    };
    /** The last entry of a page waits for the next, which shows whether its block goes on. */
    let last: { readonly entry: Entry; readonly isFirst: boolean } | undefined;
    for await (const entries of this.#deps.database.scan(range, options)) {
      const wanted: Entry[] = [];
      const alone = new Set<Entry>();
      let lastMs = firstMs;
      for (const entry of entries) {
        const partition = parseChunkKey(entry[0]);
        if (partition !== undefined) lastMs = partition.blockStartMs;
        if (partition === undefined || !hosts.has(partition.hostId)) {
          freeOwn(entry[1]);
          continue;
        }
        const isFirst = last === undefined || !isSamePartition(last.entry[0], entry[0]);
        if (last !== undefined) wanted.push(last.entry);
        if (isFirst && last?.isFirst) alone.add(last.entry);
        last = { entry, isFirst };
      }
      if (wanted.length === 0) continue;
      const progress = (lastMs - firstMs) / (this.#endMs - firstMs + 1);
      yield { entries: wanted, alone, progress };
    }
    if (last === undefined) return;
    yield { entries: [last.entry], alone: new Set(last.isFirst ? [last.entry] : []), progress: 1 };
  }

  *#heads(hosts: GatheredHosts): Generator<HostFragments[]> {
    let heads: HostFragments[] = [];
    let bytes = 0;
    for (const hostId of hosts.hostIds()) {
      const fragments = this.#head.fragmentsOf(hostId, this.#startMs, this.#endMs);
      if (fragments.length === 0) continue;
      heads.push({ hostId, places: fragments.toPlaces() });
      for (let i = 0; i < fragments.length; i++) bytes += fragments.lengthAt(i);
      if (bytes < headBatchBytes) continue;
      yield heads;
      heads = [];
      bytes = 0;
    }
    if (heads.length > 0) yield heads;
  }

  #note(reason: string, hosts: GatheredHosts): void {
    hosts.miss(reason);
    this.#deps.noteUnreadable(reason);
  }

  async close(): Promise<void> {
    this.#decoder.close();
    this.#head.release();
    await this.#snapshot.close();
  }
}

/** Whether an entry is the only one of its block. @param entries - of whole blocks, by key */
function isAlone(entries: readonly Entry[], index: number): boolean {
  const [key] = entries[index]!;
  return ![entries[index - 1], entries[index + 1]].some((other) => other && isSamePartition(other[0], key));
}
