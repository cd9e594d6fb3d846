import {
  blockMs,
  type ColumnSlice,
  type Fragment,
  type HostRuns,
  type Partition,
  type ReadRequest,
  type SampleSelector,
  StoreError,
  type TimeRange,
  type WriteFate,
} from "@mon/store";
import type { Loss } from "@mon/store/internal";
import {
  comparePartitions,
  type DamagedPart,
  describeRange,
  overlaps,
  type Piece,
} from "@mon/store/internal";
import { SimStore } from "./sim-store.ts";

interface LostSegment {
  readonly loss: Loss;
  /** The starts of its partitions. */
  readonly starts: TimeRange;
  /** The partitions that are still listed, and fail when they are copied. */
  unreadable: readonly Partition[];
  isFound: boolean;
}

/** A store whose disk can fill up, and lose segments. Like the embedded store, it finds damage only when it reads there. */
export class FaultyStore extends SimStore {
  readonly storeId: string;
  isFull = false;
  /** The content of `losses.json`. */
  savedLosses: string | undefined;
  readonly #now: () => number;
  #lost: LostSegment[] = [];
  #lastWriteMs = 0;

  constructor(storeId: string, now: () => number, ...rest: ConstructorParameters<typeof SimStore>) {
    super(...rest);
    this.storeId = storeId;
    this.#now = now;
  }

  /** Loses the partitions that start in a range. A `damaged` segment still lists them, and a `missing` one does not. */
  loseSegment(starts: TimeRange, how: "damaged" | "missing"): void {
    const partitions = this.held.filter((one) => startsIn(one, starts) && this.fragmentsIn(one).length > 0);
    for (const partition of partitions) this.drop(partition);
    const loss = {
      id: `${how} ${this.#now()}`,
      ...describeRange(`a segment of ${this.storeId} is ${how}`, {
        ...starts,
        endMs: starts.endMs + blockMs - 1,
      }),
      copies: [{ storeId: this.storeId, brokerId: "", lastWriteMs: this.#lastWriteMs }],
      copiesNeeded: 1,
    };
    this.#lost.push({ loss, starts, unreadable: how === "damaged" ? partitions : [], isFound: false });
  }

  saveLosses(text: string): void {
    this.#assertRoom();
    this.savedLosses = text;
  }

  override async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    if (this.isFull)
      return fragments.map(() => ({ status: "retry", reason: "the disk is full", retryDelayMs: 100 }));
    const fates = await super.write(fragments);
    this.#lastWriteMs = this.#now();
    return fates;
  }

  override async addPieces(partition: Partition, pieces: readonly Piece[]): Promise<void> {
    this.#assertRoom();
    await super.addPieces(partition, pieces);
    this.#lastWriteMs = this.#now();
  }

  override async *read(request: ReadRequest): AsyncGenerator<ColumnSlice> {
    yield* super.read(request);
    const missing = this.#find(request);
    if (missing.length > 0) yield { ...request, columns: [], conflicts: 0, missing };
  }

  override async *select(selector: SampleSelector): AsyncGenerator<HostRuns> {
    yield* super.select(selector);
    yield { hostId: "", runs: [], missing: this.#find(selector.range) };
  }

  override async *partitions(after?: Partition): AsyncGenerator<Partition> {
    for (const lost of this.#lost) lost.isFound ||= lost.unreadable.length === 0;
    const isListed = (one: Partition): boolean =>
      this.fragmentsIn(one).length > 0 || this.#failing(one) !== undefined;
    const listed = this.held.filter(isListed).sort(comparePartitions);
    yield* listed.filter((one) => after === undefined || comparePartitions(one, after) > 0);
  }

  override async *pieces(partition: Partition): AsyncGenerator<Piece> {
    yield* super.pieces(partition);
    this.#assertReadable(partition);
  }

  async *exportPartition(partition: Partition): AsyncGenerator<Fragment> {
    yield* [...this.fragmentsIn(partition)].sort((a, b) => a.timestampMs - b.timestampMs);
    this.#assertReadable(partition);
  }

  override losses(): TimeRange[] {
    return this.#found.map(({ starts }) => starts);
  }

  async lossRecords(): Promise<Loss[]> {
    return this.#found.map(({ loss }) => loss);
  }

  async endLoss(id: string): Promise<void> {
    this.#assertRoom();
    this.#lost = this.#lost.filter(({ loss }) => loss.id !== id);
  }

  override damagedParts(): DamagedPart[] {
    return this.#found.map((lost) => ({
      name: lost.loss.id,
      lossId: lost.loss.id,
      range: lost.starts,
      salvage: async () => {
        this.#assertRoom();
        lost.unreadable = [];
      },
      discard: () => this.endLoss(lost.loss.id),
    }));
  }

  get #found(): LostSegment[] {
    return this.#lost.filter(({ isFound }) => isFound);
  }

  #find(range: TimeRange): string[] {
    const found = this.#lost.filter(({ loss }) => overlaps(loss, { range }));
    for (const lost of found) lost.isFound = true;
    return found.map(({ loss }) => loss.reason);
  }

  #failing(partition: Partition): LostSegment | undefined {
    return this.#lost.find(({ unreadable }) =>
      unreadable.some((one) => comparePartitions(one, partition) === 0),
    );
  }

  #assertReadable(partition: Partition): void {
    // A segment may go missing after its partitions were listed. Reading one of them then finds the loss.
    for (const lost of this.#lost)
      lost.isFound ||= lost.unreadable.length === 0 && startsIn(partition, lost.starts);
    const lost = this.#failing(partition);
    if (lost === undefined) return;
    lost.isFound = true;
    throw new StoreError("STORE_CORRUPT", lost.loss.reason);
  }

  #assertRoom(): void {
    if (this.isFull) throw new StoreError("STORE_UNAVAILABLE", "the disk is full");
  }
}

function startsIn({ blockStartMs }: Partition, { startMs, endMs }: TimeRange): boolean {
  return blockStartMs >= startMs && blockStartMs <= endMs;
}
