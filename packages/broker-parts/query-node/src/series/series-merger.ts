import { mergeSeries, PromqlError, type SeriesSamples } from "@mon/promql";
import { overlap, valueCountOf } from "@mon/promql/internal";
import type { MemoryAccount } from "@mon/store/internal";

/** The position of a read. Selectors are read in turn and stores return hosts in order, so positions only increase. */
export interface Position {
  readonly selector: number;
  readonly hostId: string;
}

/** A batch of series as they are stored. Other stored series may have the same labels. */
export interface StoredBatch {
  /** Undefined when the series are of several hosts, or out of order. */
  readonly position: Position | undefined;
  readonly series: readonly SeriesSamples[];
  /** The `release` of a host, on its last batch. */
  readonly release?: (() => void) | undefined;
}

/** Which series may be stored in several pieces. */
export interface SplitSeries {
  /** Their values of `instance`. */
  readonly instances: ReadonlySet<string>;
  /**
   * The position of each series' last piece, by the key of its labels. Without this map, all series of those instances are held
   * until the read ends.
   */
  readonly ends?: ReadonlyMap<string, Position>;
}

/** Series whose pieces were reduced, and overlap or have histograms. They have to be read again with all their samples. */
export interface UnmergedSeries extends Required<SplitSeries> {
  /** The hosts that have the pieces. */
  readonly hostIds: ReadonlySet<string>;
}

/** A timestamp and a value. */
const sampleBytes = 16;
/** The limit for readers without a memory account, such as remote read. By default they may not read more samples anyway. */
const unmeteredSamplesMax = 50_000_000;

/**
 * Merges split series. One PromQL series is split if its pieces are stored under several hosts. The merger holds such pieces
 * until the last one has been read, and passes all other series through.
 */
export class SeriesMerger {
  readonly #memory: MemoryAccount | undefined;
  readonly #split: SplitSeries;
  readonly #held = new Map<string, { readonly pieces: SeriesSamples[]; readonly positions: Position[] }>();
  #heldSamples = 0;
  #heldBytes = 0;
  /** The entries of `ends` that have not been passed, the next one last. */
  readonly #ahead: (readonly [key: string, end: Position])[];
  readonly #unmerged = {
    instances: new Set<string>(),
    ends: new Map<string, Position>(),
    hostIds: new Set<string>(),
  };

  /** @param memory - is charged for the pieces until they are merged, or the merger is closed */
  constructor(split: SplitSeries, memory?: MemoryAccount) {
    this.#memory = memory;
    this.#split = split;
    this.#ahead = [...(split.ends ?? [])].sort(([, a], [, b]) => comparePositions(b, a));
  }

  /** The series that could not be merged and were left out. */
  get unmerged(): UnmergedSeries {
    return this.#unmerged;
  }

  /**
   * @returns the series that are whole now
   * @throws the error of the memory account; without one, a {@link PromqlError} PROMQL_TOO_LARGE
   */
  *add({ position, series }: StoredBatch): Generator<readonly SeriesSamples[]> {
    const { instances, ends } = this.#split;
    if (instances.size === 0) {
      yield series;
      return;
    }
    while (
      position !== undefined &&
      this.#ahead.length > 0 &&
      comparePositions(this.#ahead.at(-1)![1], position) < 0
    )
      yield this.#release(this.#ahead.pop()![0]);
    const whole: SeriesSamples[] = [];
    for (const one of series) {
      const isSplit = instances.has(one.labels.get("instance")) && (ends?.has(one.labels.key) ?? true);
      if (isSplit) this.#hold(one, position);
      else whole.push(one);
    }
    yield whole;
  }

  /** @returns the series that are still held */
  *finish(): Generator<readonly SeriesSamples[]> {
    for (const key of this.#held.keys()) yield this.#release(key);
  }

  /** Drops the pieces of a read that has ended early. */
  close(): void {
    this.#held.clear();
    this.#releaseMemory(this.#heldSamples, this.#heldBytes);
  }

  #releaseMemory(samples: number, bytes: number): void {
    this.#heldSamples -= samples;
    this.#heldBytes -= bytes;
    this.#memory?.release(bytes);
  }

  #hold(piece: SeriesSamples, position: Position | undefined): void {
    const { labels } = piece;
    const count = valueCountOf(piece);
    const bytes = bytesOf(piece);
    this.#memory?.hold(bytes);
    this.#heldBytes += bytes;
    this.#heldSamples += count;
    if (this.#memory === undefined && this.#heldSamples > unmeteredSamplesMax) {
      throw new PromqlError(
        "PROMQL_TOO_LARGE",
        `the query holds more than ${unmeteredSamplesMax} samples of ${labels.get("__name__")} at once: ask for a shorter range or fewer series`,
      );
    }
    const held = this.#held.get(labels.key) ?? { pieces: [], positions: [] };
    held.pieces.push(piece);
    if (position !== undefined) held.positions.push(position);
    this.#held.set(labels.key, held);
  }

  #release(key: string): SeriesSamples[] {
    const held = this.#held.get(key);
    if (held === undefined) return [];
    const { pieces, positions } = held;
    this.#held.delete(key);
    for (const piece of pieces) this.#releaseMemory(valueCountOf(piece), bytesOf(piece));
    const isReduced = pieces.some(({ skipped }) => skipped !== undefined);
    if (!isReduced || (pieces.every(({ histograms }) => histograms === undefined) && !overlap(pieces)))
      return [mergeSeries(pieces)];
    this.#unmerged.instances.add(pieces[0]!.labels.get("instance"));
    // Only reads of a range are reduced, and they have positions.
    this.#unmerged.ends.set(key, positions.at(-1)!);
    for (const { hostId } of positions) this.#unmerged.hostIds.add(hostId);
    return [];
  }
}

function bytesOf(piece: SeriesSamples): number {
  return piece.labels.byteSize + piece.labels.key.length + sampleBytes * valueCountOf(piece);
}

function comparePositions(a: Position, b: Position): number {
  return a.selector - b.selector || (a.hostId < b.hostId ? -1 : a.hostId > b.hostId ? 1 : 0);
}
