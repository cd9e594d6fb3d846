import { blockStart, FoldedSum, type Partition } from "@mon/store";
import type { Piece } from "@mon/store/driver";
import { FifoCache } from "../segments/fifo-cache.ts";
import { hourOf } from "../segments/format.ts";
import { hourBitOf, type Segment } from "../segments/segment-list.ts";
import { visibleHours } from "../segments/visibility.ts";
import { HostPages } from "./host-pages.ts";

/** The memory for the pages of the hosts that were exported last. Several peers copy several hosts at a time. */
const pagesBytesMax = 16 * 1024 * 1024;
/** What it costs to remember that a host cannot be loaded. */
const entryBytes = 1_024;

/** What is remembered of one segment. Segments never change, so nothing has to be invalidated. */
interface Remembered {
  readonly pages: Map<string, Promise<HostPages | undefined>>;
  /** By host and hour of the window; 0 where the checksum has not been computed. It takes 8 bytes for each partition. */
  checksums: BigUint64Array | undefined;
}

/**
 * Speeds up the export and the checksum of a partition that lies in a single segment, as nearly all closed ones do. Both methods return
 * undefined for other partitions, which have to be decoded and folded.
 */
export class PartitionCache {
  readonly #segments = new WeakMap<Segment, Remembered>();
  readonly #pages = new FifoCache(pagesBytesMax);

  /** Returns the only piece that some pinned segments have of a partition. The other hours of its host cost no further reads. */
  async piece(segments: readonly Segment[], partition: Partition): Promise<Piece | undefined> {
    const place = await onlyPlaceOf(segments, partition);
    return place && (await this.#pagesOf(place.segment, partition.hostId))?.piece(place.hour);
  }

  /**
   * Returns the checksum of R26 for what some pinned segments have of a partition. The first call computes it for all hours of the host.
   *
   * @param breathe - called after each partition
   */
  async checksum(
    segments: readonly Segment[],
    partition: Partition,
    breathe: () => Promise<void>,
  ): Promise<string | undefined> {
    const place = await onlyPlaceOf(segments, partition);
    if (place === undefined) return undefined;
    const { segment, hour, hostIndex, hosts } = place;
    const { hours } = segment.info;
    const remembered = this.#rememberedOf(segment);
    remembered.checksums ??= new BigUint64Array(hosts * hours);
    const own = remembered.checksums.subarray(hostIndex * hours, (hostIndex + 1) * hours);
    if (own[hour] === 0n) {
      const pages = await HostPages.load(segment, partition.hostId);
      if (pages === undefined) return undefined;
      for (let each = 0; each < hours; each++) {
        const sum = new FoldedSum();
        for (const column of pages.columns(each)) sum.add(column);
        own[each] = BigInt(`0x${sum}`);
        if (sum.samples > 0) await breathe();
      }
    }
    return own[hour]!.toString(16).padStart(16, "0");
  }

  #pagesOf(segment: Segment, hostId: string): Promise<HostPages | undefined> {
    const { pages } = this.#rememberedOf(segment);
    let loading = pages.get(hostId);
    if (loading === undefined) {
      loading = HostPages.load(segment, hostId);
      pages.set(hostId, loading);
      const forget = (): void => void pages.delete(hostId);
      loading.then((loaded) => this.#pages.add(entryBytes + (loaded?.memoryBytes ?? 0), forget), forget);
    }
    return loading;
  }

  #rememberedOf(segment: Segment): Remembered {
    const known = this.#segments.get(segment) ?? { pages: new Map(), checksums: undefined };
    this.#segments.set(segment, known);
    return known;
  }
}

interface Place {
  readonly segment: Segment;
  /** The hour of the window. */
  readonly hour: number;
  readonly hostIndex: number;
  /** The number of hosts in the segment. */
  readonly hosts: number;
}

/** Finds the segment that has a partition, unless there are several or it is damaged. */
async function onlyPlaceOf(segments: readonly Segment[], partition: Partition): Promise<Place | undefined> {
  const { hostId, blockStartMs } = partition;
  if (blockStart(hostId, blockStartMs) !== blockStartMs) return undefined;
  let place: Place | undefined;
  for (const segment of segments) {
    const bit = hourBitOf(segment, partition);
    const hosts = bit === 0 ? undefined : (await segment.readableDirectory())?.hosts;
    const host = hosts?.get(hostId);
    if (host === undefined || (visibleHours(host, segment) & bit) === 0) continue;
    if (place !== undefined || segment.isDamaged) return undefined;
    const hour = hourOf(blockStartMs) - segment.info.startHour;
    place = { segment, hour, hostIndex: host.index, hosts: hosts!.size };
  }
  return place;
}
