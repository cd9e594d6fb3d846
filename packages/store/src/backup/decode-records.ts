import { blockMs, blockStart } from "../fragment/block.ts";
import { isHostId } from "../sample/host-id.ts";
import type { Partition } from "../store.ts";
import { decodeFragmentBlock, type FragmentBlock } from "./backup-1.ts";
import { invalidAt } from "./backup-error.ts";
import type { Pieces } from "./byte-source.ts";
import { decodeChunkBlock } from "./chunk-block.ts";
import { decodeHeader, decodeHosts, decodeTrailer } from "./document.ts";
import { type BackupVersion, frameType } from "./frame.ts";
import { type Frame, FrameReader } from "./frame-reader.ts";
import { IdSum } from "./id-sum.ts";
import { unpack } from "./packed.ts";
import { decodeParts } from "./part-list.ts";
import { type BackupRecord, isSamePartition } from "./record.ts";
import type { BackupSummary } from "./summary.ts";
import { BackupTally } from "./tally.ts";

/** A record that was read. The last one has the summary. */
export type ReadRecord =
  | Exclude<BackupRecord, { kind: "end" }>
  | (Extract<BackupRecord, { kind: "end" }> & { readonly summary: BackupSummary });

/** The syntax of a host id. A backup with any other id is rejected, so that it cannot reach a store. */

/** The frames that each version has between header and trailer, in their order. */
const frameOrder: Readonly<Record<BackupVersion, readonly number[]>> = {
  1: [frameType.fragments, frameType.hosts],
  2: [frameType.parts, frameType.chunks, frameType.hosts],
};

/** Reads and verifies one file, without the parts that it lists. It holds one frame in memory. @throws {BackupError} */
export async function* decodeRecords(pieces: Pieces): AsyncGenerator<ReadRecord> {
  const frames = new FrameReader(pieces);
  try {
    const contents = new Contents(await frames.begin());
    let frame = await frames.next();
    if (frame.type !== frameType.header) throw invalidAt(frame.offset, "a header", "another frame");
    const header = decodeHeader(frame.payload, frame.offset);
    yield { kind: "header", header };
    const tally = new BackupTally();
    for (frame = await frames.next(); frame.type !== frameType.trailer; frame = await frames.next()) {
      for (const record of contents.read(frame)) {
        tally.add(record);
        yield record;
      }
    }
    contents.close(frame);
    const { sha256, losses, ...told } = decodeTrailer(frame.payload, frame.offset);
    const agrees = Object.entries(tally.counts).every(
      ([name, count]) => told[name as keyof typeof told] === count,
    );
    if (!agrees || sha256 !== frames.sha256())
      throw invalidAt(frame.offset, "a trailer that agrees with what came before", "another");
    await frames.end();
    tally.add({ kind: "end", losses });
    yield { kind: "end", losses, summary: tally.summary({ header, bytes: frames.offset, sha256 }) };
  } finally {
    await frames.close();
  }
}

/** Reads records to their end. */
export async function summaryOf(records: AsyncIterable<ReadRecord>): Promise<BackupSummary> {
  let summary: BackupSummary | undefined;
  for await (const record of records) if (record.kind === "end") summary = record.summary;
  return summary!;
}

/** Decodes and checks the frames between header and trailer. */
class Contents {
  /** The types that may still come. */
  #types: readonly number[];
  /** The partition of version 1 whose last frame has not been read, and its fragments so far. */
  #open: { readonly partition: Partition; readonly ids: IdSum; fragments: number } | undefined;

  constructor(version: BackupVersion) {
    this.#types = frameOrder[version];
  }

  *read({ type, offset, payload }: Frame): Generator<ReadRecord> {
    if (!this.#types.includes(type) || (this.#open !== undefined && type !== frameType.fragments))
      throw invalidAt(offset, this.#expected, "a frame of another kind");
    this.#types = this.#types.slice(this.#types.indexOf(type));
    const bytes = unpack(payload, offset);
    if (type === frameType.fragments) yield* this.#fragments(decodeFragmentBlock(bytes, offset), offset);
    else if (type === frameType.chunks) yield* checkedChunks(bytes, offset);
    else if (type === frameType.parts) yield { kind: "parts", parts: decodeParts(bytes, offset) };
    else {
      const hosts = decodeHosts(bytes, offset);
      for (const { hostId } of hosts) assertHostId(hostId, offset);
      yield { kind: "hosts", hosts };
    }
  }

  close(trailer: Frame): void {
    if (this.#open !== undefined) throw invalidAt(trailer.offset, this.#expected, "the trailer");
  }

  get #expected(): string {
    const partition = this.#open?.partition;
    return partition === undefined
      ? "more partitions, hosts or the trailer"
      : `the rest of block ${partition.blockStartMs} of ${partition.hostId}`;
  }

  *#fragments({ partition, fragments, end }: FragmentBlock, offset: number): Generator<ReadRecord> {
    const open = this.#open ?? { partition, ids: new IdSum(), fragments: 0 };
    if (!isSamePartition(open.partition, partition))
      throw invalidAt(offset, this.#expected, "another partition");
    assertWithin(
      partition,
      fragments.map(({ timestampMs }) => timestampMs),
      offset,
    );
    for (const fragment of fragments) open.ids.add(fragment);
    open.fragments += fragments.length;
    this.#open = end === undefined ? open : undefined;
    if (
      end &&
      (end.fragments !== open.fragments || end.idSumHigh !== open.ids.high || end.idSumLow !== open.ids.low)
    )
      throw invalidAt(offset, "the fragments that were exported", "others");
    yield { kind: "fragments", partition, fragments };
    if (end?.damage) yield { kind: "damage", partition, reason: end.damage };
  }
}

function* checkedChunks(block: Uint8Array, offset: number): Generator<ReadRecord> {
  for (const record of decodeChunkBlock(block, offset)) {
    assertWithin(
      record.partition,
      record.kind === "chunk" ? [record.chunk.startMs, record.chunk.endMs] : [],
      offset,
    );
    yield record;
  }
}

function assertWithin(
  { hostId, blockStartMs }: Partition,
  timestampsMs: readonly number[],
  offset: number,
): void {
  assertHostId(hostId, offset);
  if (!Number.isSafeInteger(blockStartMs) || blockStart(hostId, blockStartMs) !== blockStartMs)
    throw invalidAt(offset, "the start of a block", `${blockStartMs} of ${hostId}`);
  const outside = timestampsMs.find((ms) => ms < blockStartMs || ms >= blockStartMs + blockMs);
  if (outside !== undefined) throw invalidAt(offset, "a timestamp within the block", `${outside}`);
}

function assertHostId(hostId: string, offset: number): void {
  if (!isHostId(hostId)) throw invalidAt(offset, "the id of a host", JSON.stringify(hostId.slice(0, 128)));
}
