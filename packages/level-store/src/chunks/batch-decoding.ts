import { Chunk, type Matcher, type Reduction, StoreError, type TimeRange } from "@mon/store";
import { Reducer } from "@mon/store/driver";
import { FragmentList, type FragmentPlaces } from "../head/fragment-list.ts";
import { addFragmentRuns } from "./fragment-runs.ts";
import { type JoinedRecords, recordsOf } from "./joined-records.ts";
import { type PackedRuns, RunPacker } from "./packed-runs.ts";
import { describeChunk, storedChunk } from "./stored-chunk.ts";
import { WantedSeries } from "./wanted-series.ts";

/** What a selection means of each host that it has. */
export interface BatchSelection {
  /** Conditions on series. */
  readonly matchers: readonly Matcher[];
  readonly range: TimeRange;
  readonly reduction?: Reduction | undefined;
}

/** Blocks of any hosts: records of chunks as they are in LevelDB, and fragments in memory. */
export interface BlockBatch {
  readonly records: JoinedRecords;
  /** By record: whether it may be reduced, since its chunk is all that there is of its block. */
  readonly reducible?: readonly boolean[];
  readonly heads: readonly HostFragments[];
}

/** Fragments of one host. */
export interface HostFragments {
  readonly hostId: string;
  readonly places: FragmentPlaces;
}

/** What a batch has of a selection. */
export interface DecodedBatch extends PackedRuns {
  /** The series that no earlier batch of its decoding had, which get the next numbers; see `seriesFromName`. */
  readonly newSeries: readonly string[];
  /** What could not be read. */
  readonly damage: readonly string[];
}

/** Decodes the series of a selection, and nothing else of what it is given. */
export class BatchDecoding {
  readonly #range: TimeRange;
  readonly #wanted: WantedSeries;
  readonly #packer = new RunPacker();
  readonly #reducer: Reducer | undefined;

  constructor({ matchers, range, reduction }: BatchSelection) {
    this.#reducer = reduction && new Reducer(reduction);
    this.#range = range;
    this.#wanted = new WantedSeries(matchers);
  }

  decode({ records, reducible, heads }: BlockBatch): DecodedBatch {
    const { startMs, endMs } = this.#range;
    const damage: string[] = [];
    let record = 0;
    for (const [key, value] of recordsOf(records))
      this.#addChunk(key, value, reducible?.[record++] ? this.#reducer : undefined, damage);
    for (const { hostId, places } of heads) {
      this.#packer.beginHost(hostId);
      addFragmentRuns(new FragmentList(places).within(startMs, endMs), this.#wanted, this.#packer);
    }
    return { ...this.#packer.take(), newSeries: this.#wanted.takeNew(), damage };
  }

  #addChunk(key: Uint8Array, value: Uint8Array, reducer: Reducer | undefined, damage: string[]): void {
    const stored = storedChunk(key, value, (reason) => damage.push(reason), Chunk.parseLazily);
    if (stored === undefined) return;
    const { chunk, partition } = stored;
    if (chunk.startMs > this.#range.endMs || chunk.endMs < this.#range.startMs) return;
    const packer = this.#packer;
    packer.beginHost(partition.hostId);
    const note = (subject: string, error: unknown): void => {
      if (!(error instanceof StoreError && error.code === "STORE_CHUNK_INVALID")) throw error;
      damage.push(`${subject}: ${error.message}`);
    };
    try {
      for (const { index, number, kind } of this.#wanted.inChunk(chunk)) {
        try {
          const reduced = reducer?.read(chunk, index, this.#range);
          if (reduced !== undefined) packer.reserve(reduced.values.length).set(reduced.values);
          const timestampsMs = reduced?.timestampsMs ?? chunk.readInto(index, this.#range, packer.reserve);
          if (timestampsMs.length > 0) packer.add(number, kind, timestampsMs, reduced?.skipped);
        } catch (error) {
          note(this.#wanted.keyOf(number), error);
        }
      }
    } catch (error) {
      note(describeChunk(partition), error);
    }
  }
}
