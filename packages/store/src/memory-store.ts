import { assertOptionNames } from "@mon/base/internal";
import { BaseStore } from "./base-store.ts";
import { type Admission, Catalogue, type CatalogueOptions } from "./catalogue/catalogue.ts";
import { listHosts } from "./catalogue/host-list.ts";
import { latestInTurns } from "./catalogue/latest-values.ts";
import { listMetricsInTurns } from "./catalogue/metric-list.ts";
import { selectSeriesInTurns } from "./catalogue/selection.ts";
import { ChangeLog } from "./change-log.ts";
import { Chunk } from "./chunk/chunk.ts";
import { ConflictGuard } from "./conflicts/conflict-guard.ts";
import { DeletionFilter, hostsOfDeletion } from "./deletion/deletion-filter.ts";
import { lastSampleOf, seriesWithDeletedLastValue } from "./deletion/last-values.ts";
import { StoreError } from "./errors.ts";
import { blockMs, blockStart } from "./fragment/block.ts";
import { fragmentsOfColumns } from "./fragment/column-fragments.ts";
import { type Fragment, fragmentId } from "./fragment/fragment.ts";
import type { Piece, PieceName } from "./fragment/piece.ts";
import { ColumnBuilder } from "./read/columns.ts";
import { seriesKey } from "./sample/sample.ts";
import {
  type ColumnSlice,
  type CompleteStore,
  comparePartitions,
  type Deletion,
  type HostEntry,
  type HostLatest,
  type HostSeries,
  type HostsRequest,
  type ImportReceipt,
  type MetricEntry,
  type PackResult,
  type Partition,
  type ReadRequest,
  type SeriesSelector,
  type StoreLimits,
  type StoreStats,
  sliceSamplesMax,
  type TrimResult,
  type WriteFate,
} from "./store.ts";

/** Fragments of one block, by id and timestamp. */
type Block = Map<string, Fragment>;

const stored = { status: "stored", durability: "memory", copies: 1 } satisfies WriteFate;

export interface MemoryStoreOptions extends CatalogueOptions {
  /** Yields to the event loop during long searches. The default lets only other promise callbacks run. */
  readonly breathe?: () => Promise<void>;
  /**
   * The clock, in milliseconds since the Unix epoch. It dates metadata, never samples. Without it, hosts that have only
   * metadata are never trimmed.
   */
  readonly now?: () => number;
}

/**
 * An in-memory store for tests, and the simple reference that other stores are compared with. It keeps everything until it is
 * trimmed, so the caller must limit what is written.
 */
export class MemoryStore extends BaseStore implements CompleteStore {
  readonly kind = "memory";
  readonly durability = "memory";
  readonly changes: ChangeLog = new ChangeLog();
  readonly #catalogue: Catalogue;
  /** Blocks of each host, by start. */
  readonly #hosts: Map<string, Map<number, Block>> = new Map();
  #bytes = 0;
  #conflicts = 0;
  #open = false;
  readonly #guard = new ConflictGuard({ select: (selector) => this.select(selector), now: () => 0 });
  readonly #breathe: () => Promise<void>;
  readonly #now: () => number;

  /** @throws {RangeError} when an option is out of range */
  constructor(options: MemoryStoreOptions = {}) {
    super();
    assertOptionNames("MemoryStore", options, ["maxSeriesPerHost", "maxSeriesPerSource", "breathe", "now"]);
    const { breathe = async () => {}, now = () => Number.POSITIVE_INFINITY, ...limits } = options;
    this.#catalogue = new Catalogue(limits);
    this.#breathe = breathe;
    this.#now = now;
  }

  async open(): Promise<void> {
    this.#open = true;
  }

  async close(): Promise<void> {
    this.#open = false;
  }

  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    this.#assertOpen();
    return this.#guard.write(fragments, async (some, screen) =>
      some.map((fragment) => screen(fragment, this.#catalogue) ?? this.#writeOne(fragment)),
    );
  }

  #writeOne(given: Fragment): WriteFate {
    let admission: Admission;
    try {
      admission = this.#catalogue.admit({ ...given, bytes: new Uint8Array(given.bytes) });
    } catch (cause) {
      return { status: "rejected", reason: cause instanceof Error ? cause.message : String(cause) };
    }
    const { fragment, refusedSamples } = admission;
    if (fragment === undefined)
      return { status: "rejected", reason: this.#catalogue.limitReason, refusedSamples };
    this.#keep(fragment);
    return refusedSamples.length === 0 ? stored : { ...stored, refusedSamples };
  }

  /** @param fragment - its bytes are kept */
  #keep(fragment: Fragment): void {
    const blocks = this.#hosts.get(fragment.hostId) ?? new Map<number, Block>();
    this.#hosts.set(fragment.hostId, blocks);
    const start = blockStart(fragment.hostId, fragment.timestampMs);
    const block = blocks.get(start) ?? new Map<string, Fragment>();
    blocks.set(start, block);
    const key = `${fragment.timestampMs}/${fragmentId(fragment)}`;
    if (!block.has(key)) {
      block.set(key, fragment);
      this.#bytes += fragment.bytes.length;
    }
    this.changes.note([fragment]);
  }

  async *series(selector: SeriesSelector): AsyncIterable<HostSeries> {
    this.#assertOpen();
    yield* selectSeriesInTurns(this.#catalogue, selector, this.#breathe);
  }

  async *read(request: ReadRequest): AsyncIterable<ColumnSlice> {
    this.#assertOpen();
    const blocks = this.#hosts.get(request.hostId);
    // The negation also catches NaN.
    if (blocks === undefined || !(request.startMs <= request.endMs)) return;
    const builder = new ColumnBuilder(request.wants ?? (() => true));
    for (const start of [...blocks.keys()].sort((a, b) => a - b)) {
      request.signal?.throwIfAborted();
      if (start > request.endMs || start + blockMs <= request.startMs) continue;
      let startMs = Math.max(start, request.startMs);
      let lastMs = startMs;
      for (const { timestampMs, bytes } of byInstant(blocks.get(start)!)) {
        if (timestampMs < request.startMs || timestampMs > request.endMs) continue;
        if (builder.samples >= sliceSamplesMax && timestampMs > lastMs) {
          yield* this.#slice(builder, startMs, timestampMs - 1);
          startMs = timestampMs;
        }
        builder.add(timestampMs, bytes);
        lastMs = timestampMs;
      }
      yield* this.#slice(builder, startMs, Math.min(start + blockMs - 1, request.endMs));
    }
  }

  /** Yields the builder's columns as a slice, unless it is empty. */
  *#slice(builder: ColumnBuilder, startMs: number, endMs: number): Generator<ColumnSlice> {
    const columns = builder.take();
    const { conflicts } = builder;
    builder.conflicts = 0;
    builder.samples = 0;
    this.#conflicts += conflicts;
    if (columns.length > 0) yield { startMs, endMs, columns, conflicts, missing: [] };
  }

  async latest(hostIds: readonly string[]): Promise<readonly HostLatest[]> {
    this.#assertOpen();
    return latestInTurns(this.#catalogue.hostsOf(hostIds), this.#breathe);
  }

  async hosts(request: HostsRequest): Promise<readonly HostEntry[]> {
    this.#assertOpen();
    return listHosts(this.#catalogue, request);
  }

  async metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    this.#assertOpen();
    return listMetricsInTurns(this.#catalogue, selector, this.#breathe);
  }

  async setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    this.#assertOpen();
    this.#catalogue.ensureHost(hostId).describe(metadata, this.#now());
  }

  async trim(beforeMs: number): Promise<TrimResult> {
    this.#assertOpen();
    this.changes.noteAll();
    for (const [hostId, blocks] of this.#hosts) {
      for (const [start, block] of blocks) {
        // The negation keeps everything if `beforeMs` is NaN.
        if (!(start + blockMs <= beforeMs)) continue;
        for (const fragment of block.values()) this.#bytes -= fragment.bytes.length;
        blocks.delete(start);
      }
      if (blocks.size === 0) this.#hosts.delete(hostId);
    }
    const removed = this.#catalogue.trim(beforeMs);
    const seriesRemoved = [...removed.series.values()].reduce((sum, keys) => sum + keys.length, 0);
    return { beforeMs, hostsRemoved: removed.hosts.length, seriesRemoved };
  }

  async deleteSamples(deletion: Deletion): Promise<void> {
    this.#assertOpen();
    const filter = new DeletionFilter(deletion);
    // A block that `trim` has kept can hold samples of series that the catalogue no longer lists.
    const hostIds = new Set([...(await hostsOfDeletion(this, deletion)), ...this.#hosts.keys()]);
    for (const hostId of hostIds) this.#deleteOfHost(hostId, filter);
  }

  #deleteOfHost(hostId: string, filter: DeletionFilter): void {
    const fragments = [...(this.#hosts.get(hostId)?.values() ?? [])].flatMap((block) => [...block.values()]);
    const kept = fragments.flatMap((fragment) => filter.restOf(fragment) ?? []);
    this.#hosts.delete(hostId);
    for (const { bytes } of fragments) this.#bytes -= bytes.length;
    for (const fragment of kept) this.#keep(fragment);
    this.changes.noteAll();
    const host = this.#catalogue.host(hostId);
    if (host === undefined) return;
    const series = seriesWithDeletedLastValue(host, filter);
    const keys = new Set(series.map(seriesKey));
    const builder = new ColumnBuilder((one) => keys.has(seriesKey(one)));
    for (const { timestampMs, bytes } of kept.sort((a, b) => a.timestampMs - b.timestampMs))
      builder.add(timestampMs, bytes);
    this.#catalogue.replaceLastValues([{ host, series, lastValues: builder.take().map(lastSampleOf) }]);
    if (host.series.size === 0 && filter.removesHost(hostId, host.metadata)) this.#catalogue.forget([hostId]);
  }

  /** Does nothing: this store keeps fragments unchanged, so that other stores can be compared with it. */
  async pack(): Promise<PackResult> {
    this.#assertOpen();
    return { blocks: 0, bytesBefore: 0, bytesAfter: 0 };
  }

  /** In the order of `comparePartitions`; when one is given, only those after it. */
  async *partitions(after?: Partition): AsyncIterable<Partition> {
    this.#assertOpen();
    const all = [...this.#hosts].flatMap(([hostId, blocks]) =>
      Array.from(blocks.keys(), (blockStartMs) => ({ hostId, blockStartMs })),
    );
    for (const partition of all.sort(comparePartitions))
      if (after === undefined || comparePartitions(partition, after) > 0) yield partition;
  }

  async *exportPartition({ hostId, blockStartMs }: Partition): AsyncIterable<Fragment> {
    this.#assertOpen();
    const block = this.#hosts.get(hostId)?.get(blockStartMs);
    if (block !== undefined) yield* byInstant(block);
  }

  async importPartition(partition: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt> {
    this.#assertOpen();
    let count = 0;
    for await (const fragment of fragments) {
      if (
        fragment.hostId !== partition.hostId ||
        blockStart(fragment.hostId, fragment.timestampMs) !== partition.blockStartMs
      ) {
        throw new StoreError(
          "STORE_FRAGMENT_INVALID",
          `the fragment of ${fragment.hostId} at ${fragment.timestampMs} is not in the block of ${partition.hostId} at ${partition.blockStartMs}`,
        );
      }
      const owned = { ...fragment, bytes: new Uint8Array(fragment.bytes) };
      this.#catalogue.observe(owned);
      this.#keep(owned);
      count++;
    }
    return { fragments: count, durability: "memory" };
  }

  /** Yields the pieces of a partition in order of time. They are all fragments, since this store does not pack. */
  async *pieces(partition: Partition): AsyncIterable<Piece> {
    for await (const { hostId: _, ...named } of this.exportPartition(partition))
      yield { kind: "fragment", ...named };
  }

  /**
   * Stores pieces of a partition without applying the series limit. A chunk is converted into fragments.
   *
   * @throws {StoreError} STORE_FRAGMENT_INVALID, STORE_CHUNK_INVALID
   */
  async addPieces(partition: Partition, pieces: readonly Piece[]): Promise<void> {
    const { hostId } = partition;
    const fragments = async function* (): AsyncGenerator<Fragment> {
      for (const { kind, ...named } of pieces) {
        if (kind === "fragment") yield { hostId, ...named };
        else yield* fragmentsOfColumns(hostId, [...Chunk.parse(named.bytes).columns()]);
      }
    };
    await this.importPartition(partition, fragments());
  }

  /**
   * Removes exactly these pieces of a partition. The catalogue keeps what it knows of their series until it is trimmed.
   *
   * @returns how many were there, and how many others are left
   */
  async removePieces(
    { hostId, blockStartMs }: Partition,
    ids: readonly PieceName[],
  ): Promise<{ removed: number; left: number }> {
    this.#assertOpen();
    const blocks = this.#hosts.get(hostId);
    const block = blocks?.get(blockStartMs);
    if (blocks === undefined || block === undefined) return { removed: 0, left: 0 };
    let removed = 0;
    this.changes.note(ids);
    for (const id of ids) {
      const key = `${id.timestampMs}/${fragmentId(id)}`;
      this.#bytes -= block.get(key)?.bytes.length ?? 0;
      if (block.delete(key)) removed++;
    }
    if (block.size === 0) blocks.delete(blockStartMs);
    if (blocks.size === 0) this.#hosts.delete(hostId);
    return { removed, left: block.size };
  }

  async stats(): Promise<StoreStats> {
    this.#assertOpen();
    return {
      hosts: this.#catalogue.hosts,
      series: this.#catalogue.series,
      seriesOverLimit: this.#catalogue.seriesOverLimit,
      bytes: this.#bytes,
      conflicts: this.#conflicts,
      damage: [],
    };
  }

  configure(limits: StoreLimits): void {
    this.#catalogue.configure(limits);
  }

  #assertOpen(): void {
    if (!this.#open) throw new StoreError("STORE_NOT_OPEN", "the store is not open");
  }
}

function byInstant(block: Block): Fragment[] {
  return [...block.values()].sort(
    (a, b) => a.timestampMs - b.timestampMs || a.idHigh - b.idHigh || a.idLow - b.idLow,
  );
}
