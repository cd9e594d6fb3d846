import { nextBackgroundTurn } from "@mon/base/node";
import {
  blockMs,
  blockStart,
  type Deletion,
  type Fragment,
  type HostRuns,
  type Partition,
  type SampleSelector,
  type SeriesColumn,
  StoreError,
  seriesKey,
} from "@mon/store";
import {
  compareBits,
  cutSamples,
  DeletionFilter,
  type Expiry,
  firstFrom,
  fragmentsOfColumns,
  wordsOf,
} from "@mon/store/internal";
import { chunkRecords, type Entry } from "@mon/store-engine/internal";
import type { LoadedPiece, OldPiece } from "./old-layout/old-keys.ts";

/** What a migration needs of the new store. Its writes are durable, and work on a full server. */
export interface MigrationTarget {
  /** Writes chunks straight to segments. Their series do not enter the catalogue. */
  addChunks(records: readonly Entry[]): Promise<void>;
  /** Writes fragments without applying the series limits. */
  write(fragments: readonly Fragment[]): Promise<void>;
  /** Moves what was written to segments. */
  flush(partitions: readonly Partition[]): Promise<void>;
  setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void>;
  deleteSamples(deletion: Deletion): Promise<void>;
  select(selector: SampleSelector): AsyncIterable<HostRuns>;
  hasHost(hostId: string): boolean;
  expiry(): Expiry | undefined;
}

export type Piece = Pick<OldPiece, "hostId" | "range"> & LoadedPiece;

/** The samples that are encoded together, and those that become one segment. */
const samplesMax = { decoded: 500_000, segment: 8_000_000 } as const;
/** The size of the fragments that one write has. */
const writeBytesMax = 1024 * 1024;
/** The number of samples that are handled in one turn of the event loop. A column counts as 64 more. */
const samplesPerTurn = 50_000;

/** Pieces that are copied and verified together, without their deleted samples. */
export class Batch {
  readonly pieces: readonly Piece[];
  /** The timestamps that {@link copy} has written. */
  readonly range: { startMs: number; endMs: number } = {
    startMs: Number.POSITIVE_INFINITY,
    endMs: Number.NEGATIVE_INFINITY,
  };
  readonly #target: MigrationTarget;
  readonly #filters: readonly DeletionFilter[];
  readonly #beforeWrite: () => Promise<void>;
  readonly #journaled = new Map<string, Partition>();
  #fragments: Fragment[] = [];
  #fragmentBytes = 0;
  #records: Entry[] = [];
  #recordSamples = 0;
  #turnSamples = 0;

  /** @param beforeWrite - throws if the deletions may be outdated */
  constructor(
    target: MigrationTarget,
    pieces: readonly Piece[],
    deletions: readonly Deletion[],
    beforeWrite: () => Promise<void>,
  ) {
    this.#target = target;
    this.pieces = pieces;
    this.#filters = deletions.map((deletion) => new DeletionFilter(deletion));
    this.#beforeWrite = beforeWrite;
  }

  /**
   * Copies the pieces to segments.
   *
   * @param usesJournal - writes all samples as reports. That is slower, but updates the last values, and the cached results of all processes.
   */
  async copy(usesJournal: boolean): Promise<void> {
    for (const piece of this.pieces) await this.#copyPiece(piece, usesJournal);
    await this.#writeRecords();
    await this.#writeFragments();
    await this.#target.flush([...this.#journaled.values()]);
    const described = this.pieces.filter(
      ({ hostId, metadata = {} }) => !this.#filters.some((filter) => filter.removesHost(hostId, metadata)),
    );
    await Promise.all(
      described.flatMap(({ hostId, metadata = {} }) =>
        Object.keys(metadata).length > 0 ? this.#target.setMetadata(hostId, metadata) : [],
      ),
    );
  }

  async #copyPiece(piece: Piece, usesJournal: boolean): Promise<void> {
    const { hostId } = piece;
    const isKnown = this.#target.hasHost(hostId);
    let columns: SeriesColumn[] = [];
    let samples = 0;
    const write = async (): Promise<void> => {
      // The last values have moved before, but a delete may have removed a series whose other samples were still to come.
      const needsLastValue = ({ series }: SeriesColumn): boolean =>
        !isKnown || this.#filters.some((filter) => filter.matches(hostId, series));
      await this.#addFragments(
        hostId,
        usesJournal ? columns : columns.filter(needsLastValue).map((column) => sliceOf(column, -1)),
      );
      if (!usesJournal) await this.#addRecords(hostId, columns, samples);
      [columns, samples] = [[], 0];
    };
    for (const key of piece.columns.keys) {
      const column = this.#columnOf(piece, key);
      if (column === undefined) continue;
      this.range.startMs = Math.min(this.range.startMs, column.timestampsMs[0]!);
      this.range.endMs = Math.max(this.range.endMs, column.timestampsMs.at(-1)!);
      columns.push(column);
      samples += column.timestampsMs.length;
      if (samples >= samplesMax.decoded) await write();
      if (this.#isTurnOver(column.timestampsMs.length)) await nextBackgroundTurn();
    }
    await write();
  }

  async #addFragments(hostId: string, columns: readonly SeriesColumn[]): Promise<void> {
    // Last values have many different timestamps, and rows of all their series would be nearly empty.
    const tables = Map.groupBy(columns, ({ timestampsMs }) =>
      timestampsMs.length === 1 ? timestampsMs[0] : undefined,
    );
    for (const table of tables.values()) {
      for (const fragment of fragmentsOfColumns(hostId, table)) {
        const blockStartMs = blockStart(hostId, fragment.timestampMs);
        this.#journaled.set(`${hostId} ${blockStartMs}`, { hostId, blockStartMs });
        this.#fragments.push(fragment);
        this.#fragmentBytes += fragment.bytes.length;
        if (this.#fragmentBytes >= writeBytesMax) await this.#writeFragments();
      }
    }
  }

  async #addRecords(hostId: string, columns: readonly SeriesColumn[], samples: number): Promise<void> {
    const parts = columns.flatMap((column) => [...byBlock(hostId, column)]);
    for (const [blockStartMs, ofBlock] of Map.groupBy(parts, ([startMs]) => startMs)) {
      const own = ofBlock.map(([, column]) => column);
      // Every second record is the note of a chunk, which a conversion does not read.
      for (const [i, [key, value]] of chunkRecords({ hostId, blockStartMs }, own, 0).entries())
        if (i % 2 === 0) this.#records.push([key, value]);
      if (this.#isTurnOver(own.reduce((sum, { values }) => sum + values.length, 0)))
        await nextBackgroundTurn();
    }
    this.#recordSamples += samples;
    if (this.#recordSamples >= samplesMax.segment) await this.#writeRecords();
  }

  async #writeFragments(): Promise<void> {
    if (this.#fragments.length === 0) return;
    await this.#beforeWrite();
    await this.#target.write(this.#fragments);
    [this.#fragments, this.#fragmentBytes] = [[], 0];
  }

  async #writeRecords(): Promise<void> {
    if (this.#records.length === 0) return;
    await this.#beforeWrite();
    await this.#target.addChunks(this.#records);
    [this.#records, this.#recordSamples] = [[], 0];
  }

  /** Reads every copied sample back from the new store. @throws {StoreError} STORE_UNAVAILABLE if one is missing */
  async verify(): Promise<void> {
    const unseen = Map.groupBy(
      this.pieces.map((piece) => ({ piece, keys: new Set(piece.columns.keys) })),
      ({ piece }) => piece.hostId,
    );
    const selector = { hostIds: [...unseen.keys()], range: this.range, withFlags: true, splitsHosts: true };
    for await (const { hostId, runs } of this.range.startMs <= this.range.endMs
      ? this.#target.select(selector)
      : []) {
      for (const run of runs) {
        const key = seriesKey(run.series);
        for (const { piece, keys } of unseen.get(hostId) ?? []) {
          const column = keys.has(key) ? this.#expectedOf(piece, key) : undefined;
          if (column === undefined || contains(run, column)) keys.delete(key);
        }
        if (this.#isTurnOver(run.timestampsMs.length)) await nextBackgroundTurn();
      }
    }
    for (const { piece, keys } of [...unseen.values()].flat()) {
      const key = [...keys].find((one) => this.#expectedOf(piece, one) !== undefined);
      if (key !== undefined)
        throw new StoreError(
          "STORE_UNAVAILABLE",
          `samples of ${key} of ${piece.hostId} are missing from their copy`,
        );
    }
  }

  /** Reads hide the samples that a rule has expired. */
  #expectedOf(piece: Piece, key: string): SeriesColumn | undefined {
    const column = this.#columnOf(piece, key);
    const expiry = this.#target.expiry();
    return column && expiry ? expiry.restOfRuns(piece.hostId, [column])[0] : column;
  }

  #columnOf({ hostId, columns }: Piece, key: string): SeriesColumn | undefined {
    let column = columns.columnOf(key);
    for (const filter of this.#filters)
      if (column !== undefined && filter.matches(hostId, column.series))
        column = cutSamples(column, filter.range);
    return column?.timestampsMs.length ? column : undefined;
  }

  #isTurnOver(samples: number): boolean {
    this.#turnSamples += 64 + samples;
    if (this.#turnSamples < samplesPerTurn) return false;
    this.#turnSamples = 0;
    return true;
  }
}

function sliceOf(
  { series, timestampsMs, values, flags }: SeriesColumn,
  from: number,
  to?: number,
): SeriesColumn {
  return {
    series,
    timestampsMs: timestampsMs.subarray(from, to),
    values: values.subarray(from, to),
    flags: flags.subarray(from, to),
  };
}

function* byBlock(hostId: string, column: SeriesColumn): Generator<readonly [number, SeriesColumn]> {
  const { timestampsMs } = column;
  for (let from = 0, to = 0; from < timestampsMs.length; from = to) {
    const blockStartMs = blockStart(hostId, timestampsMs[from]!);
    to = firstFrom(timestampsMs, blockStartMs + blockMs);
    yield [blockStartMs, sliceOf(column, from, to)];
  }
}

/** Whether a run has each sample of a column, or a value that wins against it (R4). */
function contains(run: HostRuns["runs"][number], { timestampsMs, values, flags }: SeriesColumn): boolean {
  const [stored, words] = [wordsOf(run.values), wordsOf(values)];
  for (let i = 0, at = 0; i < timestampsMs.length; i++) {
    while (run.timestampsMs[at]! < timestampsMs[i]!) at++;
    if (run.timestampsMs[at] !== timestampsMs[i]) return false;
    const [high, low] = [stored[2 * at + 1]!, stored[2 * at]!];
    if (compareBits(high, low, run.flags?.[at] ?? 0, words[2 * i + 1]!, words[2 * i]!, flags[i]!) < 0)
      return false;
  }
  return true;
}
