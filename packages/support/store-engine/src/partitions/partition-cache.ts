import { blockStart, FoldedSum, type Partition } from "@mon/store";
import type { Expiry, Piece } from "@mon/store/internal";
import type { Search } from "../query/search.ts";
import { FifoCache } from "../segments/fifo-cache.ts";
import { hourOf, rangeOfWindow } from "../segments/format.ts";
import type { HostSlice } from "../segments/host-slice.ts";
import { hourBitOf, type Segment } from "../segments/segment-list.ts";
import { visibleHours } from "../segments/visibility.ts";
import { foldedPiece } from "./folded-piece.ts";
import { HostPages } from "./host-pages.ts";

/**
 * The bounds of the memory for the pages of the hosts that were exported last. Several peers copy several hosts at a time, and each host
 * may be in many segments.
 */
const pagesBytes = { min: 16 * 1024 * 1024, max: 32 * 1024 * 1024 } as const;
/**
 * Neighbouring hosts share blocks, so they are read together, up to one of these numbers of hosts and bytes of the file. Small hosts take
 * up to thirty times as much in memory as in the file.
 */
const neighboursMax = [
  { hosts: 8, bytes: 3 * 1024 * 1024 },
  { hosts: 256, bytes: 192 * 1024 },
] as const;
/**
 * A search decodes all indexes of a segment, which in a large fleet exceed their cache. One search therefore serves many reads. Cached
 * searches may take a share of the memory that cached pages may.
 */
const searches = { reads: 8, share: 1 / 2 } as const;
/** Checksums of later hours are precomputed up to this many samples. A peer waits for up to twenty checksums at a time. */
const checksumSamplesMax = 500_000;
/** The fixed size of a cache entry, which also counts if no host could be loaded. */
const entryBytes = 1_024;

type Neighbours = ReadonlyMap<string, HostPages>;

/**
 * Speeds up the export of partitions from segments, and the checksum of one that lies in a single segment, as nearly all closed ones do. Both
 * methods return undefined for a partition that needs a search of its own. Segments never change, so only an expiry invalidates entries.
 */
export class PartitionCache {
  /** The checksums of a segment's partitions, indexed by host and hour of the window. An entry is 0 until it has been computed. */
  readonly #checksums = new WeakMap<Segment, BigUint64Array>();
  /** The loaded groups of neighbouring hosts, by the index of each group's first host. */
  #pages = new WeakMap<Segment, Map<number, Promise<Neighbours>>>();
  /** Likewise, for larger groups. */
  #searches = new WeakMap<Segment, Map<number, Promise<Search>>>();
  /** The expiry under which the entries of each segment were computed. */
  readonly #expiries = new WeakMap<Segment, Expiry | undefined>();
  #limit: FifoCache;
  #searchLimit: FifoCache;

  /** @param cacheBytes - the size of the store's cache for indexes, which follows the size of its memory */
  constructor(cacheBytes: number) {
    this.#limit = new FifoCache(Math.min(Math.max(cacheBytes, pagesBytes.min), pagesBytes.max));
    this.#searchLimit = new FifoCache(searches.share * this.#limit.bytesMax);
  }

  /** Frees the memory of the pages, which are only of use while a copy is under way. */
  dropPages(): void {
    this.#pages = new WeakMap();
    this.#searches = new WeakMap();
    this.#searchLimit = new FifoCache(this.#searchLimit.bytesMax);
    this.#limit = new FifoCache(this.#limit.bytesMax);
  }

  /** Returns the pieces that some pinned segments have of a partition. Its neighbours and the other hours of its host cost no further reads. */
  async pieces(
    segments: readonly Segment[],
    partition: Partition,
    isSorted = true,
  ): Promise<readonly Piece[] | undefined> {
    const places = await placesOf(segments, partition);
    if (places === undefined) return undefined;
    const found: { readonly pages: HostPages; readonly hour: number }[] = [];
    for (const place of places) {
      this.#followExpiry(place.segment);
      const pages = (await this.#neighboursOf(place)).get(partition.hostId);
      if (pages === undefined) return undefined;
      found.push({ pages, hour: place.hour });
    }
    const [first, second] = found;
    if (first === undefined) return [];
    const columns = found.map(({ pages, hour }) => pages.columns(hour));
    const piece =
      second === undefined ? first.pages.piece(first.hour, isSorted) : foldedPiece(partition, columns);
    return piece && [piece];
  }

  /**
   * Returns the checksum of R26 for what some pinned segments have of a partition. The first call computes it for the later hours of the host too.
   *
   * @param breathe - yields to the event loop after each partition
   */
  async checksum(
    segments: readonly Segment[],
    partition: Partition,
    breathe: () => Promise<void>,
  ): Promise<string | undefined> {
    const [place, other] = (await placesOf(segments, partition)) ?? [];
    if (place === undefined || other !== undefined) return undefined;
    const { segment, hour, hostIndex, hosts } = place;
    const { hours } = segment.info;
    this.#followExpiry(segment);
    const checksums = this.#checksums.get(segment) ?? new BigUint64Array(hosts.total * hours);
    this.#checksums.set(segment, checksums);
    const own = checksums.subarray(hostIndex * hours, (hostIndex + 1) * hours);
    if (own[hour] === 0n) {
      const pages = (await HostPages.load(segment, [partition.hostId])).get(partition.hostId);
      if (pages === undefined) return undefined;
      for (let each = hour, samples = 0; each < hours && samples < checksumSamplesMax; each++) {
        if (own[each] !== 0n) continue;
        const sum = new FoldedSum();
        for (const column of pages.columns(each)) sum.add(column);
        own[each] = BigInt(`0x${sum}`);
        samples += sum.samples;
        if (sum.samples > 0) await breathe();
      }
    }
    return own[hour]!.toString(16).padStart(16, "0");
  }

  /** Drops the pages of a segment whose expiry has changed, and the checksums of the hours that the change affects. */
  #followExpiry(segment: Segment): void {
    const { expiry, info } = segment;
    const previous = this.#expiries.get(segment);
    if (expiry === previous) return;
    this.#expiries.set(segment, expiry);
    this.#pages.delete(segment);
    this.#searches.delete(segment);
    const isStale = Array.from(
      { length: info.hours },
      (_, hour) =>
        expiry?.differsIn(rangeOfWindow({ startHour: info.startHour + hour, hours: 1 }), previous) ?? true,
    );
    // The array is copied, because a computation that began under the previous expiry may still write to it.
    const kept = this.#checksums.get(segment)?.map((sum, index) => (isStale[index % info.hours] ? 0n : sum));
    if (kept !== undefined) this.#checksums.set(segment, kept);
  }

  #neighboursOf(place: Place): Promise<Neighbours> {
    const { segment, hosts } = place;
    const fitting = neighboursMax.map((max) =>
      Math.min(max.hosts, Math.floor((max.bytes * hosts.total) / segment.info.bytes)),
    );
    const count = Math.max(1, ...fitting);
    return cachedGroup(this.#pages, this.#limit, place, count, async (hostIds, hold) => {
      const finding = cachedGroup(
        this.#searches,
        this.#searchLimit,
        place,
        count * searches.reads,
        (...group) => HostPages.find(segment, ...group),
      );
      const loaded = await HostPages.load(segment, hostIds, finding);
      for (const { memoryBytes } of loaded.values()) hold(memoryBytes);
      return loaded;
    });
  }
}

/** Returns the entry for the `count` neighbouring hosts around a place, within its slice. @param load - reports its memory to `hold` */
function cachedGroup<Entry>(
  cache: WeakMap<Segment, Map<number, Promise<Entry>>>,
  limit: FifoCache,
  { segment, hostIndex, hosts }: Place,
  count: number,
  load: (hostIds: readonly string[], hold: (bytes: number) => void) => Promise<Entry>,
): Promise<Entry> {
  const offset = hostIndex - hosts.first - ((hostIndex - hosts.first) % count);
  const first = hosts.first + offset;
  const known = cache.get(segment) ?? new Map<number, Promise<Entry>>();
  cache.set(segment, known);
  let loading = known.get(first);
  if (loading === undefined) {
    let bytes = entryBytes;
    loading = load(hosts.hostIds.slice(offset, offset + count), (more) => {
      bytes += more;
    });
    known.set(first, loading);
    const forget = (): void => void known.delete(first);
    loading.then(() => limit.add(bytes, forget), forget);
  }
  return loading;
}

interface Place {
  readonly segment: Segment;
  /** The hour of the window. */
  readonly hour: number;
  readonly hostIndex: number;
  readonly hosts: HostSlice;
}

/** Finds the segments that have a partition. @returns undefined if one of them is damaged or has tombstones */
async function placesOf(segments: readonly Segment[], partition: Partition): Promise<Place[] | undefined> {
  const { hostId, blockStartMs } = partition;
  if (blockStart(hostId, blockStartMs) !== blockStartMs) return undefined;
  const places: Place[] = [];
  for (const segment of segments) {
    const bit = hourBitOf(segment, partition);
    const hosts = bit === 0 ? undefined : await segment.hostsAround(hostId);
    const host = hosts?.get(hostId);
    if (host === undefined || (visibleHours(host, segment) & bit) === 0) continue;
    if (segment.isDamaged || segment.tombstones.length > 0) return undefined;
    const hour = hourOf(blockStartMs) - segment.info.startHour;
    places.push({ segment, hour, hostIndex: host.index, hosts: hosts! });
  }
  return places;
}
