import { blockMs, type Fragment, type Partition } from "@mon/store";
import type { Expiry, ExportedChunk } from "@mon/store/internal";
import {
  chunkFromEncoded,
  chunksOfFragments,
  type EncodedColumn,
  splitForChunks,
  withDamage,
} from "@mon/store/internal";
import { blocksOf } from "../keys/segment-field.ts";
import { decodeTimeSet, type TimeSet } from "../segments/sections.ts";
import { fetchFragments } from "./block-contents.ts";
import { listDay } from "./day-listing.ts";
import { HostLink } from "./host-link.ts";
import type { Listing } from "./host-listing.ts";
import type { SegmentPlace } from "./packed-list.ts";
import { exportPartition, isWhole } from "./partition-export.ts";
import { addPages, fetchExcerpts } from "./segment-reader.ts";
import type { BucketDeps } from "./stored-fragments.ts";
import { unexpiredFragments } from "./unexpired.ts";
import { MatchingSeries } from "./wanted-series.ts";

/** The encoded columns of a segment, by the start of their block. */
type SegmentColumns = ReadonlyMap<number, readonly EncodedColumn[]>;

/** Implements `PartitionExporter.exportChunks`. @throws {StoreError} STORE_UNAVAILABLE */
export async function* exportChunks(
  deps: BucketDeps,
  partitions: readonly Partition[],
  expiry: Expiry | undefined,
): AsyncGenerator<ExportedChunk> {
  for (const [hostId, ofHost] of Map.groupBy(partitions, (partition) => partition.hostId)) {
    const link = new HostLink(deps, hostId);
    const listingOf = await listDay(link, ofHost);
    const copier = new BlockCopier(deps, link, expiry);
    for (const partition of ofHost) {
      const copied = await copier.chunksOf(partition.blockStartMs, listingOf(partition));
      yield* withDamage(
        partition,
        () => copied ?? chunksOfFragments(unexpiredFragments(exportPartition(deps, partition), expiry)),
      );
    }
  }
}

/** Makes chunks of one host by copying the pages of its segments. It holds the segments of one block, which the next mostly shares. */
class BlockCopier {
  readonly #deps: BucketDeps;
  readonly #link: HostLink;
  readonly #expiry: Expiry | undefined;
  readonly #wanted = new MatchingSeries(() => true);
  #segments = new Map<SegmentPlace, SegmentColumns>();

  constructor(deps: BucketDeps, link: HostLink, expiry: Expiry | undefined) {
    this.#deps = deps;
    this.#link = link;
    this.#expiry = expiry;
  }

  /** Returns undefined if the block has to be decoded: it has chunks, damage or the cutoff of an expiry, or was packed since the listing. */
  async chunksOf(blockStartMs: number, listing: Listing): Promise<AsyncIterable<Uint8Array> | undefined> {
    const hasCutoff = this.#expiry?.cutoffsMs.some((ms) => ms > blockStartMs && ms < blockStartMs + blockMs);
    if (hasCutoff || listing.packed.chunks.length > 0) return undefined;
    const { fragments, places } = await fetchFragments(this.#deps, this.#link.hostId, listing.fragments);
    if (places.length < listing.fragments.length || !fragments.every(isWhole)) return undefined;
    const segments = new Map<SegmentPlace, SegmentColumns>();
    for (const place of listing.packed.segments) {
      const columns = this.#segments.get(place) ?? (await this.#fetch(place));
      if (columns === undefined) return undefined;
      segments.set(place, columns);
    }
    this.#segments = segments;
    return this.#encode(blockStartMs, fragments);
  }

  async *#encode(blockStartMs: number, fragments: readonly Fragment[]): AsyncGenerator<Uint8Array> {
    const expiry = this.#expiry;
    const isKept = ({ series }: EncodedColumn): boolean =>
      expiry === undefined || expiry.cutoffOf(this.#link.hostId, series) <= blockStartMs;
    for (const segment of this.#segments.values())
      for (const columns of splitForChunks(segment.get(blockStartMs)?.filter(isKept) ?? []))
        yield chunkFromEncoded(columns).joined;
    if (fragments.length > 0)
      yield* chunksOfFragments(
        expiry === undefined ? fragments : fragments.flatMap((one) => expiry.restOf(one) ?? []),
      );
  }

  async #fetch(place: SegmentPlace): Promise<SegmentColumns | undefined> {
    const missing: string[] = [];
    const excerpts = await fetchExcerpts(this.#link, [place], this.#wanted, missing);
    const blocks = blocksOf(place);
    for (const excerpt of excerpts ?? []) addPages(excerpt, blocks, missing);
    const columns = new Map(blocks.map((blockStartMs): [number, EncodedColumn[]] => [blockStartMs, []]));
    const decoded = new Map<TimeSet, Float64Array>();
    for (const { series, pages } of this.#wanted.slots) {
      for (const { times, kind, memory, start, end } of pages.splice(0)) {
        if (!decoded.has(times)) {
          decoded.set(times, new Float64Array(times.count));
          decodeTimeSet(times, decoded.get(times)!, 0);
        }
        columns.get(times.blockStartMs)!.push({
          series: kind === series.kind ? series : { ...series, kind },
          timestampsMs: decoded.get(times)!,
          bytes: memory.bytes.subarray(start, end),
        });
      }
    }
    return excerpts === undefined || missing.length > 0 ? undefined : columns;
  }
}
