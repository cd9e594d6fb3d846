import { blockMs, blockStart } from "../fragment/block.ts";
import type { Fragment } from "../fragment/fragment.ts";
import type { Partition } from "../store.ts";
import { invalidAt } from "./backup-error.ts";
import { DamagedPartitions, isLossMarker } from "./backup-losses.ts";
import type { Pieces } from "./byte-source.ts";
import { decodeHeader, decodeHosts, decodeTrailer, type HostDocument } from "./document.ts";
import { decodeFragmentBlock, type FragmentBlock } from "./fragment-block.ts";
import { frameType } from "./frame.ts";
import { type Frame, FrameReader } from "./frame-reader.ts";
import { IdSum } from "./id-sum.ts";
import { unpack } from "./packed.ts";
import { type BackupHeader, type BackupSummary, BackupTally } from "./summary.ts";

/** A part of a backup. */
export type BackupPart =
  | { readonly kind: "header"; readonly header: BackupHeader }
  /** Distinct fragments of one partition. Their bytes are views of a buffer that the reader does not reuse. */
  | { readonly kind: "fragments"; readonly partition: Partition; readonly fragments: readonly Fragment[] }
  | { readonly kind: "hosts"; readonly hosts: readonly HostDocument[] };

/** The maximum number of damaged partitions that are listed with a reason. The others are only counted. */
const damageMax = 100;

/** The syntax of a host id. A backup with any other id is rejected, so that it cannot reach a store. */
const hostIdPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

/**
 * Reads and verifies a backup. It yields nothing from a frame with a wrong checksum, and finishes only at a trailer that
 * matches the preceding frames. It holds one frame in memory.
 *
 * @param pieces - the bytes of the backup, in pieces of any size; closed when the reading ends early
 * @throws {BackupError} if the input is not a backup, or is truncated or damaged
 */
export async function* readBackup(pieces: Pieces): AsyncGenerator<BackupPart, BackupSummary, void> {
  const frames = new FrameReader(pieces);
  try {
    await frames.begin();
    const first = await frames.next();
    if (first.type !== frameType.header) throw invalidAt(first.offset, "a header", "another frame");
    const header = decodeHeader(first.payload, first.offset);
    yield { kind: "header", header };
    const contents = new Contents();
    while (true) {
      const frame = await frames.next();
      if (frame.type === frameType.trailer) return await contents.close(frame, header, frames);
      yield contents.read(frame);
    }
  } finally {
    await frames.close();
  }
}

/** Reads a backup to its end. @throws {BackupError} as {@link readBackup} does */
export async function verifyBackup(pieces: Pieces): Promise<BackupSummary> {
  const parts = readBackup(pieces);
  while (true) {
    const next = await parts.next();
    if (next.done) return next.value;
  }
}

/** Decodes the frames between header and trailer, and keeps the totals that the trailer must match. */
class Contents {
  readonly #tally = new BackupTally();
  readonly #damage: string[] = [];
  readonly #damaged = new DamagedPartitions();
  #fragmentBytes = 0;
  #ids = new IdSum();
  /** The number of fragments read of the current partition. */
  #fragments = 0;
  #partition: Partition | undefined;
  #hasHosts = false;

  read(frame: Frame): BackupPart {
    const { type, offset, payload } = frame;
    if (type === frameType.fragments && !this.#hasHosts) {
      const block = decodeFragmentBlock(unpack(payload, offset), offset);
      this.#add(block, offset);
      return { kind: "fragments", partition: block.partition, fragments: block.fragments };
    }
    if (type === frameType.hosts && this.#partition === undefined) {
      this.#hasHosts = true;
      const hosts = decodeHosts(unpack(payload, offset), offset);
      for (const { hostId } of hosts) assertHostId(hostId, offset);
      this.#tally.hosts += hosts.length;
      return { kind: "hosts", hosts };
    }
    throw invalidAt(offset, this.#expected, "a frame of another kind");
  }

  async close(frame: Frame, header: BackupHeader, frames: FrameReader): Promise<BackupSummary> {
    const { offset, payload } = frame;
    if (this.#partition !== undefined) throw invalidAt(offset, this.#expected, "the trailer");
    const { sha256, losses: listed, ...told } = decodeTrailer(payload, offset);
    const { counts } = this.#tally;
    const agrees = Object.entries(counts).every(([name, count]) => told[name as keyof typeof told] === count);
    if (!agrees || sha256 !== frames.sha256())
      throw invalidAt(offset, "a trailer that agrees with what came before", "another");
    await frames.end();
    const losses = this.#damaged.addTo(listed ?? []);
    return {
      ...counts,
      header,
      bytes: frames.offset,
      fragmentBytes: this.#fragmentBytes,
      damage: this.#damage,
      ...(losses.length > 0 && { losses }),
      ...(listed && { tracksLosses: true }),
      sha256,
    };
  }

  get #expected(): string {
    return this.#partition === undefined
      ? "more partitions, hosts or the trailer"
      : `the rest of block ${this.#partition.blockStartMs} of ${this.#partition.hostId}`;
  }

  #add({ partition, fragments, end }: FragmentBlock, offset: number): void {
    this.#partition ??= partition;
    const { hostId, blockStartMs } = this.#partition;
    assertHostId(hostId, offset);
    if (partition.hostId !== hostId || partition.blockStartMs !== blockStartMs)
      throw invalidAt(offset, this.#expected, "another partition");
    if (blockStart(hostId, blockStartMs) !== blockStartMs)
      throw invalidAt(offset, "the start of a block", `${blockStartMs} of ${hostId}`);
    for (const fragment of fragments) {
      if (fragment.timestampMs >= blockStartMs + blockMs)
        throw invalidAt(offset, "a timestamp within the block", `${fragment.timestampMs}`);
      this.#tally.addFragment(fragment.timestampMs);
      this.#ids.add(fragment);
      this.#fragmentBytes += fragment.bytes.length;
    }
    this.#fragments += fragments.length;
    if (end !== undefined) this.#end(end, offset);
  }

  #end(end: NonNullable<FragmentBlock["end"]>, offset: number): void {
    const isWhole =
      end.fragments === this.#fragments && end.idSumHigh === this.#ids.high && end.idSumLow === this.#ids.low;
    if (!isWhole) throw invalidAt(offset, "the fragments that were exported", "others");
    this.#tally.addPartition(end.damage !== "");
    if (end.damage !== "") this.#noteDamage(this.#partition!, end.damage);
    this.#partition = undefined;
    this.#ids = new IdSum();
    this.#fragments = 0;
  }

  #noteDamage(partition: Partition, reason: string): void {
    const isMarker = isLossMarker(partition);
    if (!isMarker) this.#damaged.add(partition);
    if (this.#damage.length < damageMax)
      this.#damage.push(
        isMarker ? reason : `${partition.hostId}, block ${partition.blockStartMs}: ${reason}`,
      );
  }
}

function assertHostId(hostId: string, offset: number): void {
  if (!hostIdPattern.test(hostId))
    throw invalidAt(offset, "the id of a host", JSON.stringify(hostId.slice(0, 128)));
}
