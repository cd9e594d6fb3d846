import {
  blockMs,
  type Chunk,
  type ColumnSlice,
  mergeColumns,
  type ReadRequest,
  type Series,
  type SeriesColumn,
  StoreError,
  seriesKey,
  sliceSamplesMax,
  type TimeRange,
} from "@mon/store";
import { ColumnBuilder } from "@mon/store/driver";
import { HostBuckets } from "../keys/host-buckets.ts";
import { slotOf } from "../servers/slot.ts";
import { type ChunkPlace, ChunkReader } from "./chunk-reader.ts";
import { cutColumns } from "./cut-columns.ts";
import { DecodeTurns } from "./decode-turns.ts";
import { type FragmentPlace, FragmentReader } from "./fragment-reader.ts";
import type { HostReadDeps } from "./host-read-deps.ts";
import type { ColumnReducer } from "./reduced-cache.ts";
import type { ReadServers } from "./replica-view.ts";
import { stableRead } from "./stable-read.ts";

/** The times that a `Date` can hold, in milliseconds to either side of the epoch. */
const timeMsMax = 8.64e15;
/** Blocks that are looked at at once, and buckets in them: a day of one host. */
const blocksPerWindow = 24;
const bucketsPerWindow = 4_096;
/** Fragments fetched and decoded at once, but for those of one instant. */
const fragmentsPerStretch = 1_024;
/** Bytes of a sample in a fragment, about: all are walked, wanted or not. */
const bytesPerSample = 32;

/** What to read of a host. */
export interface HostRequest extends ReadRequest {
  /** Given, blocks that are all in one chunk are reduced, and columns have counts of skipped samples in place of flags. */
  readonly reducer?: ColumnReducer | undefined;
}

/** A stretch of time, and what has to be read for it. */
interface Stretch extends TimeRange {
  /** Blocks that overlap it, and the buckets to look into. */
  readonly blocks: readonly number[];
  readonly buckets: readonly number[];
  readonly fragments: readonly FragmentPlace[];
  /** On which link these were listed. */
  readonly incarnation: number;
}

/**
 * Reads the columns of one host: the index, then fragments, then chunks (R15). A fragment that is gone by the time it is
 * asked for has been packed, and the chunk that has it is listed afterwards; a chunk that is gone has been packed with
 * others, and its stretch is read again.
 */
export async function* readHost(
  deps: HostReadDeps,
  request: HostRequest,
  turns: DecodeTurns = new DecodeTurns(),
): AsyncGenerator<ColumnSlice> {
  const { hostId, reducer, signal } = request;
  const startMs = Math.max(Math.ceil(request.startMs), -timeMsMax);
  const endMs = Math.min(Math.floor(request.endMs), timeMsMax);
  if (!(startMs <= endMs)) return;
  const wanted = remembering(request.wants ?? (() => true));
  const slot = slotOf(hostId);
  const buckets = new HostBuckets(hostId, 1);
  const fragments = new FragmentReader(deps, hostId, signal);
  const chunks = new ChunkReader(deps, hostId, signal);
  const starts = await fragments.buckets(buckets.blockOf(startMs), endMs);
  for (const window of windowsOf(starts, buckets)) {
    const range = {
      startMs: Math.max(startMs, window.blocks[0]!),
      endMs: Math.min(endMs, window.blocks.at(-1)! + blockMs - 1),
    };
    const incarnation = deps.servers.incarnation(slot, "read");
    const places = await fragments.list(window.buckets, range);
    for (const part of stretchesOf(places, window.blocks, range)) {
      const stretch: Stretch = { ...part, buckets: window.buckets, incarnation };
      const { columns, conflicts, missing } = await readStretch(
        { servers: deps.servers, slot, fragments, chunks, turns, reducer },
        stretch,
        wanted,
        signal,
      );
      let rest = conflicts;
      let left = missing;
      for (const part of cutColumns(columns, stretch, sliceSamplesMax)) {
        signal?.throwIfAborted();
        yield { ...part, conflicts: rest, missing: left };
        rest = 0;
        left = [];
      }
      if (left.length > 0)
        yield { startMs: stretch.startMs, endMs: stretch.endMs, columns: [], conflicts: 0, missing: left };
    }
  }
}

/** Asks once for each series. Chunks with equal lists share the objects of their series, which then need no key. */
function remembering(wants: (series: Series) => boolean): (series: Series) => boolean {
  const byKey = new Map<string, boolean>();
  const byObject = new WeakMap<Series, boolean>();
  return (series) => {
    let answer = byObject.get(series);
    if (answer === undefined) {
      const key = seriesKey(series);
      answer = byKey.get(key) ?? wants(series);
      byKey.set(key, answer);
      byObject.set(series, answer);
    }
    return answer;
  };
}

/** Blocks, in order, that are looked at at once, and their buckets. */
interface Window {
  readonly blocks: number[];
  readonly buckets: number[];
}

function windowsOf(starts: readonly number[], host: HostBuckets): Window[] {
  const windows: Window[] = [];
  let window: Window | undefined;
  for (const start of starts) {
    const block = host.blockOf(start);
    const isNew = window === undefined || window.blocks.at(-1) !== block;
    if (
      window === undefined ||
      (isNew && (window.blocks.length === blocksPerWindow || window.buckets.length >= bucketsPerWindow))
    ) {
      window = { blocks: [], buckets: [] };
      windows.push(window);
    }
    if (isNew || window.blocks.length === 0) window.blocks.push(block);
    window.buckets.push(start);
  }
  return windows;
}

/** Cuts a range so that each part has about so many fragments; each part's end is an instant before the next's start. */
function* stretchesOf(
  places: readonly FragmentPlace[],
  blocks: readonly number[],
  range: TimeRange,
): Generator<Omit<Stretch, "buckets" | "incarnation">> {
  const within = (startMs: number, endMs: number): number[] =>
    blocks.filter((block) => block <= endMs && block + blockMs > startMs);
  let begin = 0;
  let { startMs } = range;
  while (places.length - begin > fragmentsPerStretch) {
    let end = begin + fragmentsPerStretch;
    while (end < places.length && places[end]!.timestampMs === places[end - 1]!.timestampMs) end++;
    if (end === places.length) break;
    const endMs = places[end]!.timestampMs - 1;
    yield { startMs, endMs, blocks: within(startMs, endMs), fragments: places.slice(begin, end) };
    startMs = endMs + 1;
    begin = end;
  }
  yield {
    startMs,
    endMs: range.endMs,
    blocks: within(startMs, range.endMs),
    fragments: places.slice(begin),
  };
}

/** The folded columns of a stretch. */
interface StretchColumns {
  readonly columns: readonly SeriesColumn[];
  readonly conflicts: number;
  readonly missing: readonly string[];
}

/** What a stretch is read with. */
interface StretchReaders {
  readonly servers: ReadServers;
  readonly slot: number;
  readonly fragments: FragmentReader;
  readonly chunks: ChunkReader;
  readonly reducer: ColumnReducer | undefined;
  readonly turns: DecodeTurns;
}

async function readStretch(
  { servers, slot, fragments, chunks, turns, reducer }: StretchReaders,
  stretch: Stretch,
  wants: (series: Series) => boolean,
  signal: AbortSignal | undefined,
): Promise<StretchColumns> {
  let listed = stretch.fragments;
  const { bodies, found, missing, alone } = await stableRead(
    servers,
    slot,
    async (isElsewhere) => {
      if (isElsewhere) listed = await fragments.list(stretch.buckets, stretch);
      const bodies = await fragments.fetch(listed);
      const places = await chunks.list(stretch.blocks);
      const missing: string[] = [];
      const alone = new Set(
        reducer === undefined ? [] : places.filter((place) => isAlone(place, places, listed)),
      );
      const found = await chunks.fetch(
        places,
        stretch,
        wants,
        ({ blockStartMs }, error) =>
          missing.push(`a chunk of the block at ${blockStartMs}: ${error.message}`),
        ({ place, chunk }, index) => alone.has(place) && reducer!.isSummarized(chunk, index, stretch),
      );
      return found && { bodies, found, missing, alone };
    },
    stretch.incarnation,
  );
  const options = { wants, missing, signal, turns, reducer, alone };
  return turns.run(() => decodeStretch({ ...stretch, fragments: listed }, bodies, found, options));
}

/** Whether a chunk is all that there is of its block. */
function isAlone(
  place: ChunkPlace,
  chunks: readonly ChunkPlace[],
  fragments: readonly FragmentPlace[],
): boolean {
  const { blockStartMs } = place;
  return (
    !chunks.some((other) => other !== place && other.blockStartMs === blockStartMs) &&
    !fragments.some(({ timestampMs }) => timestampMs >= blockStartMs && timestampMs < blockStartMs + blockMs)
  );
}

interface DecodeOptions {
  readonly reducer: ColumnReducer | undefined;
  /** The chunks to be reduced. */
  readonly alone: ReadonlySet<ChunkPlace>;
  readonly wants: (series: Series) => boolean;
  readonly turns: DecodeTurns;
  /** What is missing already; what cannot be decoded is added. */
  readonly missing: string[];
  readonly signal: AbortSignal | undefined;
}

async function decodeStretch(
  stretch: Stretch,
  bodies: readonly (Uint8Array | undefined)[],
  chunks: readonly { readonly place: ChunkPlace; readonly chunk: Chunk }[],
  { wants, missing, signal, turns, reducer, alone }: DecodeOptions,
): Promise<StretchColumns> {
  const parts = new Map<string, SeriesColumn[]>();
  // Chunks with equal lists share the objects of their series.
  const keys = new Map<Series, string>();
  const add = (column: SeriesColumn, isReduced = false): void => {
    if (column.timestampsMs.length === 0) return;
    if (reducer !== undefined && !isReduced) column.flags.fill(0);
    const key = keys.get(column.series) ?? seriesKey(column.series);
    keys.set(column.series, key);
    const known = parts.get(key);
    if (known === undefined) parts.set(key, [column]);
    else known.push(column);
  };
  for (const { chunk, place } of chunks) {
    for (const [index, series] of chunk.series.entries()) {
      if (!wants(series)) continue;
      let samples = 64;
      try {
        const isReduced = alone.has(place);
        const column = isReduced
          ? reducer!.column(chunk, place, index, stretch)
          : chunk.column(index, stretch);
        samples += isReduced ? chunk.samples / chunk.series.length : column.timestampsMs.length;
        add(column, isReduced);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        missing.push(`${seriesKey(series)} in the block at ${place.blockStartMs}: ${error.message}`);
      }
      if (turns.isSpent(samples)) await turns.rest(signal);
    }
  }
  const builder = new ColumnBuilder(wants);
  for (const [i, { timestampMs }] of stretch.fragments.entries()) {
    const bytes = bodies[i];
    if (bytes === undefined) continue;
    try {
      builder.add(timestampMs, bytes);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      missing.push(`a fragment at ${timestampMs}: ${error.message}`);
    }
    if (turns.isSpent(bytes.length / bytesPerSample)) await turns.rest(signal);
  }
  for (const column of builder.take()) add(column);
  let { conflicts } = builder;
  const columns: SeriesColumn[] = [];
  for (const same of parts.values()) {
    if (same.length === 1) columns.push(same[0]!);
    else {
      const merged = mergeColumns(same);
      conflicts += merged.conflicts;
      columns.push(merged.column);
    }
  }
  return { columns, conflicts, missing };
}
