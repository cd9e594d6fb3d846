import { nextQueryTurn } from "@mon/base/node";
import { blockMs, type SeriesSelector, StoreError } from "@mon/store";
import { type ChecksumRequest, unknownChecksum } from "@mon/store/internal";
import type { Head } from "../head/head.ts";
import { PartFilter } from "../query/part-filter.ts";
import type { SegmentHost } from "../segments/host-list.ts";
import type { Segment, SegmentList } from "../segments/segment-list.ts";
import { visibleHours } from "../segments/visibility.ts";
import type { SegmentChecksums } from "./segment-checksums.ts";

export interface ChecksumDeps {
  readonly head: Head;
  readonly segments: SegmentList;
  /** Returns the hosts that may have chunks in LevelDB, or undefined if any host may. */
  readonly chunkHostIds: (selector: SeriesSelector) => readonly string[] | undefined;
  /** Called with each segment that an earlier release has written without checksums. */
  readonly onOutdated: (segment: Segment) => void;
}

/** The work between two turns of the event loop, where hashing a sample counts 1. It takes about a millisecond. */
const work = { perTurn: 100_000, perHost: 20, perIndexedSeries: 60 } as const;

/**
 * Adds up the checksums that the segments and the head have of some hosts. A sample that is stored twice counts twice until a flush or
 * a merge folds it, and an expired one until it is removed. Equal copies can therefore differ for a while, but never the reverse.
 */
export async function periodChecksums(deps: ChecksumDeps, request: ChecksumRequest): Promise<BigUint64Array> {
  const { hostIds, boundsMs, signal } = request;
  const table = new ChecksumTable(request);
  if (hostIds.length === 0) return table.finish();
  let spent = 0;
  const isSpent = (amount: number): boolean => {
    spent += amount;
    return spent >= work.perTurn;
  };
  const breathe = async (): Promise<void> => {
    spent = 0;
    await nextQueryTurn(signal, 0);
    signal?.throwIfAborted();
  };

  // Samples move from the head and from LevelDB to segments, so all three are looked at in the same turn.
  const range = { startMs: boundsMs[0]!, endMs: boundsMs.at(-1)! + blockMs };
  using segments = deps.segments.pin(range);
  using head = deps.head.pin(range);
  for (const [period, startMs] of boundsMs.slice(0, -1).entries()) {
    const withChunks = new Set(
      deps.chunkHostIds({ hostIds, range: { startMs, endMs: boundsMs[period + 1]! } }) ?? hostIds,
    );
    if (withChunks.size === 0) continue;
    for (const [host, hostId] of hostIds.entries())
      if (withChunks.has(hostId)) table.setUnknown(host, startMs);
  }

  for (const segment of segments.segments) {
    const directory = await segment.readableDirectory();
    if (directory === undefined) return table.finish().fill(unknownChecksum);
    const checksums = await usableChecksums(segment, deps);
    for (let host = 0; host < hostIds.length; host++) {
      const stored = directory.hosts.get(hostIds[host]!);
      if (stored !== undefined) table.addStored(host, stored, visibleHours(stored, segment), checksums);
      if (isSpent(work.perHost)) await breathe();
    }
  }
  for (const part of head.parts) {
    for (const series of part.update(new PartFilter({ hostIds })))
      if (isSpent(work.perIndexedSeries * series)) await breathe();
    for (let host = 0; host < hostIds.length; host++) {
      for (let samples = 1; samples > 0; ) {
        samples = part.hashNext(hostIds[host]!);
        if (isSpent(work.perHost + samples)) await breathe();
      }
      for (const { blockStartMs, low, high } of part.checksums(hostIds[host]!))
        table.add(host, blockStartMs, low, high);
    }
  }
  return table.finish();
}

/** Returns a segment's checksums, unless it has none or they include samples that cannot be read. */
async function usableChecksums(
  segment: Segment,
  { onOutdated }: ChecksumDeps,
): Promise<SegmentChecksums | undefined> {
  if (segment.isDamaged || segment.tombstones.length > 0) return undefined;
  if (segment.info.hasChecksums !== true) return void onOutdated(segment);
  return await segment.file.checksums().catch((error: unknown) => {
    if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
    return void segment.noteDamage(error.message);
  });
}

/** The result, by the index of the host and by period. Partitions outside all periods are ignored. */
class ChecksumTable {
  readonly #boundsMs: readonly number[];
  readonly #words: Int32Array<ArrayBuffer>;
  readonly #unknown = new Set<number>();
  /** The period that was found last. Consecutive partitions are mostly in the same one. */
  #period = 0;

  constructor({ hostIds, boundsMs }: ChecksumRequest) {
    this.#boundsMs = boundsMs;
    this.#words = new Int32Array(2 * hostIds.length * (boundsMs.length - 1));
  }

  add(host: number, blockStartMs: number, low: number, high: number): void {
    const cell = this.#cellOf(host, blockStartMs);
    if (cell < 0) return;
    this.#words[2 * cell]! += low;
    this.#words[2 * cell + 1]! += high;
  }

  /** @param visible - one bit for each hour of the segment's window that counts */
  addStored(
    host: number,
    { index, hours, firstBlockMs }: SegmentHost,
    visible: number,
    checksums: SegmentChecksums | undefined,
  ): void {
    for (let left = hours, at = checksums?.starts[index] ?? 0; left !== 0; left &= left - 1, at += 2) {
      const bit = left & -left;
      if ((visible & bit) === 0) continue;
      const blockStartMs = firstBlockMs + (31 - Math.clz32(bit)) * blockMs;
      if (checksums === undefined) this.setUnknown(host, blockStartMs);
      else this.add(host, blockStartMs, checksums.words[at]!, checksums.words[at + 1]!);
    }
  }

  setUnknown(host: number, blockStartMs: number): void {
    const cell = this.#cellOf(host, blockStartMs);
    if (cell >= 0) this.#unknown.add(cell);
  }

  finish(): BigUint64Array {
    const checksums = new BigUint64Array(this.#words.buffer);
    for (const cell of this.#unknown) checksums[cell] = unknownChecksum;
    return checksums;
  }

  #cellOf(host: number, blockStartMs: number): number {
    const boundsMs = this.#boundsMs;
    const periods = boundsMs.length - 1;
    if (blockStartMs < boundsMs[0]! || blockStartMs >= boundsMs[periods]!) return -1;
    while (blockStartMs < boundsMs[this.#period]!) this.#period--;
    while (blockStartMs >= boundsMs[this.#period + 1]!) this.#period++;
    return host * periods + this.#period;
  }
}
