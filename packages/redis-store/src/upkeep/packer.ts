import { blockMs, type Partition, StoreError } from "@mon/store";
import type { ChunkVersion, PackResult } from "@mon/store/internal";
import { HostBuckets } from "../keys/host-buckets.ts";
import { dayStart } from "../keys/key-space.ts";
import { pointerFieldOf, readPointer } from "../keys/latest-pointer.ts";
import { askEach, bytesOf, integerOf, numberOf, textOf } from "../read/ask.ts";
import { listBlock } from "../read/block-contents.ts";
import { listBuckets } from "../read/fragment-reader.ts";
import { HostLink } from "../read/host-link.ts";
import { readHashes } from "../read/latest-pointers.ts";
import type { Mirror } from "../read/mirror.ts";
import { listDays } from "../read/packed-list.ts";
import { planMerges } from "../segments/merge-plan.ts";
import { slotOf } from "../servers/slot.ts";
import { resolvePointers } from "../write/resolve-pointers.ts";
import { packChunk } from "./chunk-packing.ts";
import type { DutyCycle } from "./duty-cycle.ts";
import { isWorthASegment, RepackSchedule } from "./repack-schedule.ts";
import { mergeSegments, type PackingDeps, type PackOutcome, packSegment } from "./segment-packing.ts";

export interface PackerDeps extends PackingDeps {
  readonly mirror: Mirror;
  readonly now: () => number;
  /** Whether this broker should pack a block. If two brokers pack the same block, they only waste work. */
  readonly owns: (partition: Partition) => boolean;
  /** Whether all brokers read segments. Until then, blocks are packed into chunks of `chunkVersion`. */
  readonly writesSegments: () => Promise<boolean>;
  readonly chunkVersion?: (() => ChunkVersion) | undefined;
  readonly dutyCycle: DutyCycle;
}

/** The number of hosts that are read in one round trip. */
const hostsPerPage = 512;
/** The approximate number of chunks that one pass converts to segments. The limit keeps new blocks from waiting. */
const conversionsPerPass = 1_000;
/** The maximum size of the merge queue. A day that does not fit is queued when its next block is packed, or after a restart. */
const unmergedDaysMax = 1_000_000;

/**
 * Schedules packing. It packs closed blocks and the older fragments of large open blocks into segments, merges segments into
 * longer ones, and converts the chunks of earlier releases.
 *
 * No lock is needed. If two packers write overlapping segments, readers fold them. The result is written before its input is
 * deleted, so a crash can leave duplicates but never loses data (R13).
 */
export class Packer {
  readonly #deps: PackerDeps;
  readonly #schedule: RepackSchedule;
  /** The days whose segments may need a merge, keyed by host and day. The value is any block of that day. */
  readonly #unmerged = new Map<string, Partition>();
  /** The hosts that have been fully surveyed since this process started. */
  #surveyed = new Set<string>();

  constructor(deps: PackerDeps) {
    this.#deps = deps;
    this.#schedule = new RepackSchedule(deps.now);
  }

  /**
   * Packs the blocks that ended at or before `closedBeforeMs`. If some servers are down, it still packs the blocks of the others.
   *
   * @throws {StoreError} STORE_UNAVAILABLE, after all other work, if some blocks could not be packed
   */
  async pack(closedBeforeMs: number, signal?: AbortSignal): Promise<PackResult> {
    const { mirror, owns, dutyCycle } = this.#deps;
    const result = { blocks: 0, bytesBefore: 0, bytesAfter: 0 };
    let failure: StoreError | undefined;
    const note = (error: unknown): undefined => {
      if (!(error instanceof StoreError)) throw error;
      failure ??= error;
    };
    const step = async <T>(work: () => Promise<T>): Promise<T | undefined> =>
      signal?.aborted === true ? undefined : await dutyCycle.step(work, signal).catch(note);
    const writesSegments = await this.#deps.writesSegments();
    // If the refresh fails, the pass continues with the hosts that are already known.
    await mirror.refresh().catch(note);
    const hostIds = Array.from(mirror.registered(), ({ hostId }) => hostId);
    for (let begin = 0; begin < hostIds.length && signal?.aborted !== true; begin += hostsPerPage) {
      const page = hostIds.slice(begin, begin + hostsPerPage);
      const unpacked = (await this.#unpacked(page, closedBeforeMs, note)).filter((partition) =>
        owns(partition),
      );
      const isClosed = ({ blockStartMs }: Partition): boolean => blockStartMs + blockMs <= closedBeforeMs;
      for (const partition of unpacked.filter(isClosed)) {
        const outcome = await step(() => this.#packClosed(partition, writesSegments));
        if (typeof outcome !== "object") continue;
        result.blocks++;
        result.bytesBefore += outcome.bytesBefore;
        result.bytesAfter += outcome.bytesAfter;
      }
      const open = writesSegments ? unpacked.filter((partition) => !isClosed(partition)) : [];
      for (const partition of await this.#mayBeLarge(open)) await step(() => this.#packOpen(partition));
    }
    if (writesSegments) {
      await this.#survey(hostIds, closedBeforeMs, step);
      for (const [key, partition] of [...this.#unmerged]) {
        this.#unmerged.delete(key);
        if ((await step(() => this.#merge(partition, closedBeforeMs))) === undefined)
          this.markUnmerged(partition);
      }
    }
    if (failure !== undefined) throw failure;
    return result;
  }

  /** Packs a closed block at once, whichever broker owns it, if segments are written. @throws {StoreError} STORE_UNAVAILABLE */
  async packNow(partition: Partition): Promise<void> {
    if (!(await this.#deps.writesSegments())) return;
    const listing = await listBlock(new HostLink(this.#deps, partition.hostId), partition.blockStartMs);
    if (listing.places.length + listing.chunks.length === 0) return;
    await packSegment(this.#deps, partition, listing, true);
    this.markUnmerged(partition);
  }

  /**
   * Returns the blocks that may have fragments, including open ones.
   *
   * @param onFailure - called for each host that cannot be read
   */
  async #unpacked(
    hostIds: readonly string[],
    closedBeforeMs: number,
    onFailure: (error: unknown) => void,
  ): Promise<Partition[]> {
    const { servers, keys } = this.#deps;
    const answers = await askEach(
      servers,
      hostIds.map((hostId) => ({
        slot: slotOf(hostId),
        encode: (commands) =>
          commands
            .begin(4)
            .text("ZRANGEBYSCORE")
            .text(keys.unpacked(hostId))
            .text("-inf")
            .integer(Math.floor(closedBeforeMs) + blockMs),
      })),
    );
    return answers.flatMap(({ error, replies }, i) => {
      if (error !== undefined) onFailure(error);
      return bytesOf(replies?.[0] ?? []).map((start) => ({
        hostId: hostIds[i]!,
        blockStartMs: integerOf(start),
      }));
    });
  }

  async #packClosed(partition: Partition, writesSegments: boolean): Promise<PackOutcome> {
    const { hostId, blockStartMs } = partition;
    const listing = await listBlock(new HostLink(this.#deps, hostId), blockStartMs);
    const packed = listing.chunks.length + listing.segments.filter(({ isPartial }) => !isPartial).length;
    const size = { fragments: listing.places.length, packed };
    if (!this.#schedule.isDue(partition, size)) return "left";
    const outcome = writesSegments
      ? await packSegment(this.#deps, partition, listing, true)
      : await packChunk(this.#deps, partition, this.#deps.chunkVersion?.() ?? 1);
    if (outcome === "left") {
      // The block stays unpacked and its buckets may expire long before the host does, so save its newest fragments now.
      await resolvePointers(this.#deps, hostId, blockStartMs);
      this.#schedule.leave(partition, size);
    } else {
      this.#schedule.forget(partition);
      if (writesSegments) this.markUnmerged(partition);
    }
    return outcome;
  }

  /** Returns the open blocks whose number of fields suggests that they are worth a segment. One round trip rules out the others. */
  async #mayBeLarge(open: readonly Partition[]): Promise<Partition[]> {
    const { servers, keys } = this.#deps;
    const answers = await askEach(
      servers,
      open.map(({ hostId, blockStartMs }) => ({
        slot: slotOf(hostId),
        encode: (commands) => {
          commands.begin(2).text("HLEN").text(keys.metrics(hostId, blockStartMs));
          commands
            .begin(4)
            .text("ZCOUNT")
            .text(keys.index(hostId))
            .integer(blockStartMs)
            .integer(blockStartMs + blockMs - 1);
        },
      })),
    );
    return open.filter((partition, i) => {
      const { replies } = answers[i]!;
      return replies !== undefined && this.#isLarge(partition, numberOf(replies[0]) * numberOf(replies[1]));
    });
  }

  #isLarge({ hostId }: Partition, fragments: number): boolean {
    return isWorthASegment(fragments, fragments * this.#deps.mirror.seriesOf(hostId));
  }

  /** Packs the fragments of an open block, except those that latest pointers refer to. */
  async #packOpen(partition: Partition): Promise<void> {
    const { hostId, blockStartMs } = partition;
    const link = new HostLink(this.#deps, hostId);
    const listing = await listBlock(link, blockStartMs);
    const [record] = await readHashes({ servers: this.#deps.servers, keys: link.keys }, [hostId]);
    const pointers = await link.each(record!.pointers, (commands, { field }) =>
      commands
        .begin(3)
        .text("HGET")
        .text(link.keys.metrics(hostId, blockStartMs))
        .bytes(pointerFieldOf(field)),
    );
    const newest = new Set(
      pointers.map((value) => value instanceof Uint8Array && textOf(readPointer(value)?.field)),
    );
    const places = listing.places.filter(({ field }) => !newest.has(textOf(field)));
    if (this.#isLarge(partition, places.length))
      await packSegment(this.#deps, partition, { ...listing, places }, false);
  }

  /** Visits all days of each host once per process, to convert chunks and to find merges that an earlier process left undone. */
  async #survey(
    hostIds: readonly string[],
    closedBeforeMs: number,
    step: <T>(work: () => Promise<T>) => Promise<T | undefined>,
  ): Promise<void> {
    this.#surveyed = new Set(hostIds.filter((hostId) => this.#surveyed.has(hostId)));
    let conversions = 0;
    for (const hostId of hostIds) {
      if (conversions >= conversionsPerPass) return;
      // The owner of block 0 surveys the whole host, so that only one broker does it.
      if (this.#surveyed.has(hostId) || !this.#deps.owns({ hostId, blockStartMs: 0 })) continue;
      const blocks = await step(() => this.#surveyHost(hostId));
      if (blocks === undefined) continue;
      const closed = blocks.filter((blockStartMs) => blockStartMs + blockMs <= closedBeforeMs);
      const due = closed.slice(0, conversionsPerPass);
      for (const blockStartMs of due) await step(() => this.packNow({ hostId, blockStartMs }));
      conversions += due.length;
      if (due.length === blocks.length) this.#surveyed.add(hostId);
    }
  }

  /** Queues a host's days that have several segments for a merge. Returns the blocks that have chunks, newest first. */
  async #surveyHost(hostId: string): Promise<number[]> {
    const link = new HostLink(this.#deps, hostId);
    const host = new HostBuckets(hostId, 1);
    const starts = await listBuckets(link, Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
    const { chunks, segments } = await listDays(link, [
      ...new Set(starts.map((start) => dayStart(host.blockOf(start)))),
    ]);
    for (const [originMs, own] of Map.groupBy(segments, (segment) => segment.originMs))
      if (own.length > 1) this.markUnmerged({ hostId, blockStartMs: originMs });
    return [...new Set(chunks.map(({ blockStartMs }) => blockStartMs))].reverse();
  }

  /** Queues a block's day for the merges of the next pass. */
  markUnmerged(partition: Partition): void {
    const key = `${partition.hostId} ${dayStart(partition.blockStartMs)}`;
    if (this.#unmerged.size < unmergedDaysMax) this.#unmerged.set(key, partition);
  }

  /** Merges the segments of a block's day. @returns the number of merges */
  async #merge({ hostId, blockStartMs }: Partition, closedBeforeMs: number): Promise<number> {
    const { segments } = await listDays(new HostLink(this.#deps, hostId), [dayStart(blockStartMs)]);
    const merges = planMerges(segments, closedBeforeMs);
    for (const places of merges) await mergeSegments(this.#deps, hostId, places);
    return merges.length;
  }
}
