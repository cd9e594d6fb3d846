/** Writes a generation as chunks, in a directory of format 2. */
import { type EncodedChunk, encodeChunk, type Partition, type SeriesColumn } from "@mon/store";
import { chunkKey } from "../chunks/chunk-key.ts";
import { type JoinedRecords, joinRecords } from "../chunks/joined-records.ts";
import { getInteger, putInteger, space, viewOf } from "../database/key.ts";
import { sealed } from "../database/record.ts";
import type { HeadSelection } from "../head/entries.ts";
import { GenerationIndex } from "../head/generation-index.ts";
import { HeadSelector, type SeriesNumbers } from "../head/head-selector.ts";
import { HostIndex } from "../head/host-index.ts";
import type { JournalMemory } from "../journal/referenced-samples.ts";
import { type InstantRange, noInstants, widen } from "../journal/sequence-record.ts";
import { PartNumbers, seriesOf } from "../segments/series-parts.ts";
import { ShapeNumbers } from "../segments/shape-numbers.ts";

/** A closed generation, as it goes to the worker. */
export interface ClosedGeneration extends JournalMemory {
  readonly timestampsMs: Float64Array;
  /** As in `Generation`. */
  readonly places: Uint32Array;
  readonly previous: Int32Array;
  readonly layouts: Uint16Array;
  /** The host ids, one per line. One string is much faster to send to a thread than thousands. */
  readonly hostIds: string;
  /** Their newest entries, in the same order. */
  readonly lasts: Int32Array;
  /** When it is flushed, by the writer's clock. */
  readonly wallMs: number;
}

/** Records for LevelDB. */
export interface RecordBatch extends JoinedRecords {
  /** The time range of the samples in the batch. */
  readonly instants: InstantRange;
}

/** The size at which a batch is closed. */
const batchBytes = 512 * 1024;

/** The series that go into one chunk: a source may have a million. */
const seriesPerChunk = 8_192;

/** Turns a generation into chunks, at least one for each block of each host. */
export function recordsOfGeneration(generation: ClosedGeneration): RecordBatch[] {
  const batches: RecordBatch[] = [];
  let batch = new BatchBuilder();
  for (const [partition, columns] of columnsOf(generation)) {
    batch.add(chunkRecords(partition, columns, generation.wallMs));
    for (const { timestampsMs } of columns) batch.touch(timestampsMs[0]!, timestampsMs.at(-1)!);
    if (batch.bytes < batchBytes) continue;
    batches.push(batch.build());
    batch = new BatchBuilder();
  }
  return batch.bytes > 0 ? [...batches, batch.build()] : batches;
}

/** Indexes one host after another, and yields it with all its series. */
export function* hostsOfGeneration(
  generation: ClosedGeneration,
  numbers: SeriesNumbers,
): Generator<[HostIndex, HeadSelection]> {
  const index = new GenerationIndex(generation);
  const selector = new HeadSelector(numbers);
  const hostIds = generation.hostIds === "" ? [] : generation.hostIds.split("\n");
  for (const [number, hostId] of hostIds.entries()) {
    const host = new HostIndex(hostId, index);
    for (const _ of index.extend(host, generation.lasts[number]!, generation.timestampsMs.length));
    yield [host, selector.selectAtOnce(host)];
  }
}

function* columnsOf(generation: ClosedGeneration): Generator<[Partition, SeriesColumn[]]> {
  const numbers = { shapes: new ShapeNumbers(), targets: new PartNumbers() };
  const count = generation.timestampsMs.length;
  for (const [host, selection] of hostsOfGeneration(generation, numbers)) {
    for (const block of host.blocks()) {
      const partition = { hostId: host.hostId, blockStartMs: block.startMs };
      const kinds = selection.hasMixedKinds ? host.kinds(selection, block, count) : [];
      const columns: SeriesColumn[] = [];
      for (const [i, { timestampsMs, values, flags }] of host.samples(selection, block, count).entries()) {
        if (values.length === 0) continue;
        const { shape, target, kind } = selection.series[i]!;
        const series = seriesOf(numbers.shapes.at(shape), numbers.targets.parts[target]!, kinds[i] ?? kind);
        columns.push({ series, timestampsMs, values, flags: flags ?? new Uint32Array(values.length) });
        if (columns.length === seriesPerChunk) yield [partition, columns.splice(0)];
      }
      yield [partition, columns];
    }
  }
}

class BatchBuilder {
  readonly #parts: Uint8Array[] = [];
  readonly #instants = noInstants();
  bytes = 0;

  add(records: readonly (readonly [key: Uint8Array, value: Uint8Array])[]): void {
    for (const [key, value] of records) {
      this.#parts.push(key, value);
      this.bytes += key.length + value.length;
    }
  }

  touch(minMs: number, maxMs: number): void {
    widen(this.#instants, { minMs, maxMs });
  }

  build(): RecordBatch {
    return { ...joinRecords(this.#parts), instants: this.#instants };
  }
}

/** Returns the records of a block's chunks, each with its note. There are none without columns. */
export function chunkRecords(
  partition: Partition,
  columns: readonly SeriesColumn[],
  wallMs: number,
): (readonly [key: Uint8Array, value: Uint8Array])[] {
  const fragments = columns.reduce((most, { values }) => Math.max(most, values.length), 0);
  const unpacked = encodeUnpacked({ fragments, wallMs });
  return encodeAll(columns).flatMap((chunk) => {
    const id = { ...partition, idHigh: chunk.idHigh, idLow: chunk.idLow };
    const key = chunkKey(id, space.chunk);
    const note = chunkKey(id, space.unpacked);
    return [[key, sealed(key, chunk.joined)] as const, [note, sealed(note, unpacked)] as const];
  });
}

/** One chunk of columns, or more when their names and labels are too long for one. */
function encodeAll(columns: readonly SeriesColumn[]): EncodedChunk[] {
  if (columns.length === 0) return [];
  try {
    return [encodeChunk(columns, { effort: "fast" })];
  } catch (error) {
    if (!(error instanceof RangeError) || columns.length === 1) throw error;
    const middle = columns.length >>> 1;
    return [...encodeAll(columns.slice(0, middle)), ...encodeAll(columns.slice(middle))];
  }
}

/** The note of a chunk that is not packed. Earlier releases pack by it, and get such a chunk as a piece of the kind `chunk`. */
export interface Unpacked {
  /** The number of fragments that the chunk was made of. For an imported chunk it is 1, or 0 if the chunk was packed. */
  readonly fragments: number;
  /** When it was made, by the writer's clock. */
  readonly wallMs: number;
}

export function encodeUnpacked({ fragments, wallMs }: Unpacked): Uint8Array {
  const payload = new Uint8Array(12);
  const view = viewOf(payload);
  view.setUint32(0, fragments);
  putInteger(view, 4, wallMs);
  return payload;
}

export function decodeUnpacked(payload: Uint8Array): Unpacked {
  const view = viewOf(payload);
  return { fragments: view.getUint32(0), wallMs: getInteger(view, 4) };
}
