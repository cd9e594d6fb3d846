import type { SimProcess } from "@mon/raft/internal";
import {
  blockStart,
  Chunk,
  type ColumnSlice,
  type Deletion,
  encodeChunk,
  type Fragment,
  type HostRuns,
  type HostSeries,
  MemoryStore,
  type Partition,
  type ReadRequest,
  type SampleSelector,
  type SeriesSelector,
  type TimeRange,
  type WriteFate,
} from "@mon/store";
import type { ChecksumRequest, SeriesTarget } from "@mon/store/internal";
import {
  ColumnBuilder,
  type DamagedPart,
  type DeleteMark,
  DeletionFilter,
  fragmentsOfColumns,
  type Piece,
  type PieceName,
} from "@mon/store/internal";
import { contentKey } from "../../src/content.ts";
import type { MarkedStore } from "../../src/delete-applier.ts";
import type { Removal, ReplicaStore } from "../../src/replica-store.ts";

/** The pieces of a partition by name, each with the fragments that it holds. */
type Pieces = Map<string, { readonly piece: Piece; readonly fragments: readonly Fragment[] }>;

/**
 * Simulates a store on disk. A write becomes durable and visible after a delayed sync, and is lost if the process dies before
 * that. Data is packed only on request.
 */
export class SimStore implements ReplicaStore, MarkedStore {
  readonly writesColumns: boolean = false;
  readonly #memory: MemoryStore = new MemoryStore();
  readonly #syncMs: () => number;
  readonly #removed: (hostId: string, names: readonly PieceName[]) => void;
  readonly #pieces = new Map<string, { readonly partition: Partition; readonly pieces: Pieces }>();
  /** The process that is using the store. */
  process: SimProcess | undefined;
  deleteMark: DeleteMark | undefined;
  /** What is on disk, by host and content id. */
  readonly names: Set<string> = new Set();

  constructor(
    syncMs: () => number,
    removed: (hostId: string, names: readonly PieceName[]) => void = () => {},
  ) {
    this.#syncMs = syncMs;
    this.#removed = removed;
    void this.#memory.open();
  }

  has(fragment: Fragment): boolean {
    return this.names.has(nameOf(fragment.hostId, fragment));
  }

  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    await this.#sync();
    for (const fragment of fragments) this.#add(partitionOf(fragment), pieceOf(fragment), [fragment]);
    const fates = await this.#memory.write(fragments);
    return fates.map((fate) => (fate.status === "stored" ? { ...fate, durability: "fsync" } : fate));
  }

  async addPieces(partition: Partition, pieces: readonly Piece[]): Promise<void> {
    await this.#sync();
    for (const piece of pieces) this.#add(partition, piece, fragmentsOf(partition, piece));
    await this.#memory.addPieces(partition, pieces);
  }

  async removePieces(partition: Partition, names: readonly PieceName[]): Promise<Removal> {
    await this.#sync();
    const pieces = this.#of(partition);
    const removed = names.flatMap((name) => pieces.get(contentKey(name)) ?? []);
    for (const { piece } of removed) pieces.delete(contentKey(piece));
    const left = new Set([...pieces.values()].flatMap(({ fragments }) => fragments.map(contentKey)));
    const gone = removed.flatMap(({ fragments }) => fragments.filter((each) => !left.has(contentKey(each))));
    for (const fragment of gone) this.names.delete(nameOf(partition.hostId, fragment));
    this.#removed(partition.hostId, gone);
    await this.#memory.removePieces(partition, gone);
    return { removed: removed.length, left: pieces.size };
  }

  /** Reports have one sample, so each is deleted whole or not at all. A delete takes longer than a write. */
  async deleteSamples(deletion: Deletion, mark: DeleteMark): Promise<void> {
    for (let syncs = 0; syncs < 3; syncs++) await this.#sync();
    const filter = new DeletionFilter(deletion);
    for (const { partition, pieces } of this.#pieces.values()) {
      for (const [name, { fragments }] of [...pieces]) {
        const gone = fragments.filter((fragment) => filter.restOf(fragment) === undefined);
        if (gone.length === 0) continue;
        pieces.delete(name);
        for (const fragment of fragments) this.#add(partition, pieceOf(fragment), [fragment]);
        for (const fragment of gone) {
          pieces.delete(contentKey(fragment));
          this.names.delete(nameOf(partition.hostId, fragment));
        }
        void this.#memory.removePieces(partition, gone);
      }
    }
    this.deleteMark = mark;
  }

  /** The partitions that have, or once had, data. */
  get held(): Partition[] {
    return [...this.#pieces.values()].map(({ partition }) => partition);
  }

  /** Packs a partition into one chunk: either all of it, or only its unpacked fragments. */
  pack(partition: Partition, what: "all" | "fragments"): void {
    const all = this.#of(partition);
    const chosen = [...all].filter(([, { piece }]) => what === "all" || piece.kind === "fragment");
    const pieces: Pieces = new Map(chosen);
    const held = new Map(
      [...pieces.values()].flatMap(({ fragments }) => fragments.map((f) => [contentKey(f), f])),
    );
    if (held.size === 0) return;
    const fragments = [...held.values()].sort((a, b) => a.timestampMs - b.timestampMs);
    const builder = new ColumnBuilder(() => true);
    for (const { timestampMs, bytes } of fragments) builder.add(timestampMs, bytes);
    const { idHigh, idLow, joined: bytes } = encodeChunk(builder.take());
    for (const name of pieces.keys()) all.delete(name);
    const kind = what === "all" ? "packed" : "chunk";
    const piece = { kind, timestampMs: partition.blockStartMs, idHigh, idLow, bytes } as const;
    this.#add(partition, piece, fragments);
  }

  /** Returns the distinct fragments of a partition. */
  fragmentsIn(partition: Partition): Fragment[] {
    const all = [...this.#of(partition).values()].flatMap(({ fragments }) => fragments);
    return [...new Map(all.map((fragment) => [contentKey(fragment), fragment])).values()];
  }

  /** Silently drops a partition. */
  drop(partition: Partition): void {
    const lost = this.fragmentsIn(partition);
    this.#of(partition).clear();
    for (const fragment of lost) this.names.delete(nameOf(partition.hostId, fragment));
    void this.#memory.removePieces(partition, lost);
  }

  /** Silently drops every second fragment. */
  async lose(): Promise<void> {
    for await (const partition of this.#memory.partitions()) {
      const pieces = this.#of(partition);
      const held = [...pieces.values()].flatMap(({ fragments }) => fragments);
      const lost = held.filter((_, index) => index % 2 === 0);
      pieces.clear();
      for (const fragment of held) this.#add(partition, pieceOf(fragment), [fragment]);
      for (const fragment of lost) {
        pieces.delete(contentKey(fragment));
        this.names.delete(nameOf(partition.hostId, fragment));
      }
      await this.#memory.removePieces(partition, lost);
    }
  }

  read(request: ReadRequest): AsyncIterable<ColumnSlice> {
    return this.#memory.read(request);
  }

  async removeParts(
    parts: readonly { partition: Partition; ids: readonly PieceName[] }[],
  ): Promise<Removal[]> {
    return await Promise.all(parts.map(({ partition, ids }) => this.removePieces(partition, ids)));
  }

  async persistRemovals(): Promise<void> {}

  async cachedChecksum(): Promise<undefined> {}

  losses(): TimeRange[] {
    return [];
  }

  damagedParts(): DamagedPart[] {
    return [];
  }

  series(selector: SeriesSelector): AsyncIterable<HostSeries> {
    return this.#memory.series(selector);
  }

  select(selector: SampleSelector): AsyncIterable<HostRuns> {
    return this.#memory.select(selector);
  }

  async targets(): Promise<SeriesTarget[]> {
    return this.held.map(({ hostId }) => ({ hostId, labels: [] }));
  }

  async checksums({ hostIds, boundsMs }: ChecksumRequest): Promise<BigUint64Array> {
    const periods = boundsMs.length - 1;
    const checksums = new BigUint64Array(hostIds.length * periods);
    for (const partition of this.held) {
      const host = hostIds.indexOf(partition.hostId);
      const period = boundsMs.findIndex((boundMs) => boundMs > partition.blockStartMs) - 1;
      if (host < 0 || period < 0) continue;
      for (const { idHigh, idLow } of this.fragmentsIn(partition))
        checksums[host * periods + period]! += (BigInt(idHigh) << 32n) + BigInt(idLow);
    }
    return checksums;
  }

  partitions(after?: Partition): AsyncIterable<Partition> {
    return this.#memory.partitions(after);
  }

  async *pieces(partition: Partition): AsyncIterable<Piece> {
    for (const { piece } of [...this.#of(partition).values()]) yield piece;
  }

  #of(partition: Partition): Pieces {
    const name = `${partition.hostId} ${partition.blockStartMs}`;
    const known = this.#pieces.get(name) ?? { partition, pieces: new Map() };
    this.#pieces.set(name, known);
    return known.pieces;
  }

  #add(partition: Partition, piece: Piece, fragments: readonly Fragment[]): void {
    this.#of(partition).set(contentKey(piece), { piece, fragments });
    for (const fragment of fragments) this.names.add(nameOf(fragment.hostId, fragment));
  }

  #sync(): Promise<void> {
    return new Promise((resolve) => this.process!.setTimeout(resolve, this.#syncMs()));
  }
}

/** The partition that a fragment is part of. */
export function partitionOf({ hostId, timestampMs }: Fragment): Partition {
  return { hostId, blockStartMs: blockStart(hostId, timestampMs) };
}

/** A fragment as a piece of its partition. */
export function pieceOf({ hostId: _, ...named }: Fragment): Piece {
  return { kind: "fragment", ...named };
}

function fragmentsOf({ hostId }: Partition, { kind, ...named }: Piece): readonly Fragment[] {
  if (kind === "fragment") return [{ hostId, ...named }];
  return [...fragmentsOfColumns(hostId, [...Chunk.parse(named.bytes).columns()])];
}

export function nameOf(hostId: string, name: PieceName): string {
  return `${hostId} ${contentKey(name)}`;
}
