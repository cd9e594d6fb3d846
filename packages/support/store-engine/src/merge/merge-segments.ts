import { type Deletion, StoreError } from "@mon/store";
import { ByteWriter, Expiry, type ExpiryData, writeColumn } from "@mon/store/internal";
import type { BlobReader, WorkerBlobs } from "../blobs/blobs.ts";
import { checksumBytes, type SegmentInfo, segmentDamage } from "../segments/format.ts";
import {
  type BlockTimes,
  cutPages,
  kindOf,
  memoryOf,
  type Page,
  readPages,
  TimeSet,
} from "../segments/page.ts";
import { PageJoiner } from "../segments/page-joiner.ts";
import { areEqual, type SegmentOutput, segmentName } from "../segments/segment-builder.ts";
import { createCaches, extentIn, type FileBlocks, SegmentFile } from "../segments/segment-file.ts";
import { type Directory, type Group, readTimes } from "../segments/segment-index.ts";
import { SegmentWriter } from "../segments/segment-writer.ts";
import { nameOfKey, type SeriesPart, StoredPart } from "../segments/series-parts.ts";
import { TargetTable } from "../segments/target-table.ts";
import { deletedRanges, Tombstone } from "../segments/tombstone.ts";
import { type Hidden, visibleHours } from "../segments/visibility.ts";

/** Merges segments of one window into one, without the partitions that are hidden and the samples that are deleted or expired. */
export interface MergeJob {
  readonly kind: "merge";
  readonly output: SegmentOutput;
  readonly inputs: readonly MergeInput[];
  readonly level: number;
  readonly expiry?: ExpiryData | undefined;
  /** Leaves out the file blocks that cannot be read, instead of writing nothing. */
  readonly skipsDamage?: boolean;
  /** Shared memory. The job is abandoned when its only element is not 0. */
  readonly cancelled: Int32Array;
}

export interface MergeInput {
  readonly info: SegmentInfo;
  readonly hidden: Hidden;
  /** The deletions of the segment's tombstones. */
  readonly deletions?: readonly Deletion[];
}

interface MergeResult {
  readonly segments: readonly SegmentInfo[];
  readonly damaged: readonly { readonly index: number; readonly reason: string }[];
}

/** Holds one group of each input in memory. A page whose block no other input has is copied without being decoded. */
export async function mergeSegments(blobs: WorkerBlobs, job: MergeJob): Promise<MergeResult> {
  const expiry = job.expiry && Expiry.from(job.expiry);
  const inputs = job.inputs.map((input) => new Input(blobs, job, input, expiry));
  try {
    return { segments: await merge(blobs, job, inputs), damaged: [] };
  } catch (error) {
    if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
    const index = job.inputs.findIndex(({ info }) => error.message.includes(info.name));
    return { segments: [], damaged: [{ index, reason: error.message }] };
  }
}

async function merge(
  blobs: WorkerBlobs,
  { output, level, cancelled }: MergeJob,
  inputs: readonly Input[],
): Promise<SegmentInfo[]> {
  const numbers = new TargetTable();
  for (const input of inputs) await input.open(numbers);
  const ranks = numbers.ranks();
  const targetKeys = new Array<string>(ranks.length);
  for (let number = 0; number < ranks.length; number++) targetKeys[ranks[number]!] = numbers.keyAt(number);
  for (const input of inputs) input.renumber(ranks);
  const { startHour, hours } = inputs[0]!.info;
  const name = segmentName(output.job, startHour);
  using writer = new SegmentWriter(blobs, { ...output, name, startHour, hours, level, targetKeys });
  const folder = new PageFolder();
  for (;;) {
    let shape: SeriesPart | undefined;
    for (const input of inputs) {
      while (input.needsGroup) await input.loadGroup();
      if (input.shape !== undefined && (shape === undefined || input.shape.key < shape.key))
        shape = input.shape;
    }
    if (Atomics.load(cancelled, 0) !== 0) throw new Error("the merge was cancelled");
    if (shape === undefined) break;
    const having = inputs.filter((input) => input.shape?.key === shape.key);
    for (;;) {
      let target = noTarget;
      for (const input of having) target = Math.min(target, input.target);
      if (target === noTarget) break;
      const pages: Page[] = [];
      for (const input of having) while (input.target === target) input.takeExtent(pages);
      if (pages.length > 0) writer.addSeries(shape, target, folder.fold(target, pages));
    }
    for (const input of having) input.nextShape();
  }
  const info = writer.finish();
  return info === undefined ? [] : [info];
}

const noTarget = 2 ** 30;
/** Timestamps are kept between series only for the first targets of the output. More targets than this have few series each. */
const cachedTargetsMax = 8_192;

/** A cursor over the extents of a segment, in the order of the file. */
class Input {
  readonly info: SegmentInfo;
  /** The current shape; undefined at the end, and while the next group has to be loaded. */
  shape: SeriesPart | undefined;
  /** The target of the next extent, in the numbering of the output; {@link noTarget} at the end of the shape. */
  target = noTarget;
  readonly #file: SegmentFile;
  readonly #hidden: Hidden;
  readonly #tombstones: readonly Tombstone[];
  readonly #expiry: Expiry | undefined;
  readonly #skipsDamage: boolean;
  #directory!: Directory;
  /** By the input's target. A target whose samples are all hidden has the number −1. */
  #numbers = new Int32Array(0);
  #timeBlocks!: FileBlocks;
  /** The decoded time sets of some hosts, by their index. */
  readonly #times = new Map<number, readonly (BlockTimes | undefined)[]>();
  #nextGroup = 0;
  #group!: Group<string[]>;
  #fileBlocks!: FileBlocks;
  #shapeIndex = 0;
  #extent = 0;

  constructor(
    blobs: BlobReader,
    { skipsDamage = false }: MergeJob,
    { info, hidden, deletions = [] }: MergeInput,
    expiry: Expiry | undefined,
  ) {
    this.info = info;
    this.#file = new SegmentFile(blobs, info, createCaches(0, 0));
    this.#hidden = hidden;
    this.#tombstones = deletions.map((deletion) => new Tombstone(deletion));
    this.#expiry = expiry;
    this.#skipsDamage = skipsDamage;
  }

  async open(numbers: TargetTable): Promise<void> {
    const directory = await this.#file.directory();
    this.#directory = directory;
    this.#numbers = new Int32Array(directory.targets.length).fill(-1);
    this.#timeBlocks = await this.#file.readSpans(directory.times.fileBlocks);
    for (const host of directory.hosts.values()) {
      if (visibleHours(host, this.#hidden) === 0) continue;
      if (this.#checked(extentIn(this.#timeBlocks, directory.times, host.index)) === undefined) continue;
      for (let target = host.firstTarget; target < host.endTarget; target++)
        this.#numbers[target] = directory.targets.numberIn(numbers, target);
    }
  }

  #timesOf(target: number): readonly (BlockTimes | undefined)[] {
    const { hosts, times: layout } = this.#directory;
    const index = hosts.indexOfTarget(target);
    const known = this.#times.get(index);
    if (known !== undefined) return known;
    const host = hosts.ofTarget(target)!;
    const times = readTimes(
      host,
      extentIn(this.#timeBlocks, layout, index)!,
      visibleHours(host, this.#hidden),
    );
    // The series of a host with several targets follow each other, wherever that host is.
    if (this.#numbers[target]! < cachedTargetsMax || host.endTarget - host.firstTarget > 1)
      this.#times.set(index, times);
    return times;
  }

  renumber(ranks: Int32Array): void {
    this.#numbers = this.#numbers.map((number) => (number < 0 ? -1 : ranks[number]!));
  }

  get needsGroup(): boolean {
    return this.shape === undefined && this.#nextGroup < this.#directory.groups.length;
  }

  async loadGroup(): Promise<void> {
    const group = await this.#file.readGroup(this.#directory.groups[this.#nextGroup++]!);
    if (this.#checked(group) === undefined) return;
    this.#group = group!;
    this.#fileBlocks = await this.#file.readSpans(this.#group.layout.fileBlocks);
    this.#shapeIndex = -1;
    this.#extent = 0;
    this.nextShape();
  }

  nextShape(): void {
    const key = this.#group.shapes[++this.#shapeIndex];
    this.shape = key === undefined ? undefined : new StoredPart(key, nameOfKey(key));
    if (this.shape !== undefined) this.#skipHidden();
  }

  /** Appends the pages of the next extent. */
  takeExtent(pages: Page[]): void {
    const { layout, targets, kinds } = this.#group;
    const extent = this.#extent++;
    const encoded = this.#checked(extentIn(this.#fileBlocks, layout, extent));
    const known = pages.length;
    if (encoded !== undefined) readPages(encoded, kinds[extent]!, this.#timesOf(targets[extent]!), pages);
    if (this.#tombstones.length > 0 || this.#expiry !== undefined) {
      const ranges = deletedRanges(
        this.#tombstones,
        this.shape!,
        this.#directory.targets.at(targets[extent]!),
        this.#expiry,
      );
      if (ranges.length > 0) cutPages(pages, known, ranges);
    }
    this.#skipHidden();
  }

  #skipHidden(): void {
    const { targets, firstExtents } = this.#group;
    const end = firstExtents[this.#shapeIndex + 1]!;
    while (this.#extent < end && this.#numbers[targets[this.#extent]!]! < 0) this.#extent++;
    this.target = this.#extent < end ? this.#numbers[targets[this.#extent]!]! : noTarget;
  }

  /** @param part - undefined when its file block is damaged */
  #checked<T>(part: T | undefined): T | undefined {
    if (part !== undefined || this.#skipsDamage) return part;
    throw segmentDamage(this.info.name, "a block does not pass its checksum");
  }
}

/** The total number of timestamps that are cached between series. Above it, the cache is cleared. */
const rememberedSamplesMax = 4_000_000;

/** Folds the pages that several inputs have of one block (R4). */
class PageFolder {
  readonly #bodies = new ByteWriter();
  #memory = memoryOf(this.#bodies.bytes);
  /**
   * Caches timestamps by target and block. A target's series mostly share them, but are interleaved with other targets' series.
   */
  readonly #blocks = new Map<number, Map<number, FoldedBlock>>();
  #remembered = 0;

  /** @returns one page for each block, ascending; they are valid until the next call */
  fold(target: number, pages: Page[]): readonly Page[] {
    if (pages.every((page, i) => i === 0 || pages[i - 1]!.times.blockStartMs < page.times.blockStartMs))
      return pages;
    pages.sort((a, b) => a.times.blockStartMs - b.times.blockStartMs);
    this.#bodies.clear();
    const folded: Page[] = [];
    for (let from = 0, to = 0; from < pages.length; from = to) {
      const { blockStartMs } = pages[from]!.times;
      while (to < pages.length && pages[to]!.times.blockStartMs === blockStartMs) to++;
      folded.push(to - from === 1 ? pages[from]! : this.#foldBlock(target, pages.slice(from, to)));
    }
    return folded;
  }

  #foldBlock(target: number, pages: Page[]): Page {
    const { blockStartMs } = pages[0]!.times;
    const block = this.#blockOf(target, blockStartMs);
    const { timestampsMs, values, flags } = block.joiner.join(pages, []);
    if (block.times === undefined || !areEqual(block.timestampsMs!, timestampsMs)) {
      block.times = TimeSet.of(blockStartMs, timestampsMs);
      block.timestampsMs = timestampsMs;
      if (target < cachedTargetsMax) this.#remembered += timestampsMs.length;
    }
    const bodies = this.#bodies;
    const start = bodies.length;
    writeColumn(bodies, values, flags, "fast");
    bodies.reserve(checksumBytes);
    if (this.#memory.bytes !== bodies.bytes) this.#memory = memoryOf(bodies.bytes);
    return { times: block.times, kind: kindOf(pages), memory: this.#memory, start, end: bodies.length };
  }

  #blockOf(target: number, blockStartMs: number): FoldedBlock {
    if (this.#remembered > rememberedSamplesMax) {
      this.#blocks.clear();
      this.#remembered = 0;
    }
    if (target >= cachedTargetsMax) return this.#newBlock();
    const ofTarget = this.#blocks.get(target) ?? new Map<number, FoldedBlock>();
    this.#blocks.set(target, ofTarget);
    let block = ofTarget.get(blockStartMs);
    if (block === undefined) {
      block = this.#newBlock();
      ofTarget.set(blockStartMs, block);
    }
    return block;
  }

  #newBlock(): FoldedBlock {
    return { joiner: new PageJoiner(this.#allocate), times: undefined, timestampsMs: undefined };
  }

  #values = new Float64Array(0);

  /** The values of a folded page are encoded at once, so all pages use the same memory. */
  readonly #allocate = (length: number): Float64Array => {
    if (this.#values.length < length) this.#values = new Float64Array(2 * length);
    return this.#values.subarray(0, length);
  };
}

interface FoldedBlock {
  readonly joiner: PageJoiner;
  times: TimeSet | undefined;
  timestampsMs: Float64Array | undefined;
}
