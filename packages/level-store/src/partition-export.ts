import { setImmediate as nextTurn } from "node:timers/promises";
import type { Fragment, Partition } from "@mon/store";
import { fragmentsOfColumns, murmur3, type Piece } from "@mon/store/driver";
import type { BlockDecoder } from "./block-decoder.ts";
import type { Database, Snapshot } from "./database.ts";
import { FragmentList, nowhere } from "./fragment-list.ts";
import type { Head } from "./head.ts";
import { blockEnd } from "./host-blocks.ts";
import type { JoinedRecords } from "./joined-records.ts";
import { chunksOfPartition } from "./partition-chunks.ts";
import { BlockReads, joinOwn, recordsOfPartition } from "./stored-block.ts";

/** What an export needs. */
export interface ExportDeps {
  readonly database: Database;
  readonly head: Head;
  readonly decoder: BlockDecoder;
  readonly maxSliceSamples: number;
  /** Called with a message about data that cannot be read. */
  readonly onDamage: (reason: string) => void;
}

/**
 * Fragments that hold all of a partition, by instant: those in memory as they were written, each once; and for what is in
 * chunks, a new one for each instant.
 */
export async function* exportPartition(deps: ExportDeps, partition: Partition): AsyncGenerator<Fragment> {
  const view = viewOf(deps, partition);
  try {
    const records = await recordsOfPartition(deps.database, partition, deps.onDamage, view.snapshot);
    yield* inOrder(
      writtenFragments(partition.hostId, view.fragments),
      exportRecords(deps, partition, records),
    );
  } finally {
    await view.release();
  }
}

/** Pieces that hold all of a partition: its chunks as they are, and what is in memory as it was written. */
export async function* exportPieces(deps: ExportDeps, partition: Partition): AsyncGenerator<Piece> {
  const view = viewOf(deps, partition);
  try {
    const chunks = await chunksOfPartition(deps.database, partition, view.snapshot, deps.onDamage);
    for (const { piece } of chunks) if (piece !== undefined) yield piece;
    const large = joinOwn(chunks.flatMap(({ entry, piece }) => (piece === undefined ? [entry] : [])));
    const made = exportRecords(deps, partition, large);
    for await (const { hostId: _, ...named } of inOrder(
      writtenFragments(partition.hostId, view.fragments),
      made,
    ))
      yield { kind: "fragment", ...named };
  } finally {
    await view.release();
  }
}

/** For what is in chunks, one new fragment for each instant, by instant. */
export async function* exportRecords(
  { decoder, maxSliceSamples, onDamage }: Omit<ExportDeps, "head" | "database">,
  { hostId, blockStartMs }: Partition,
  records: JoinedRecords,
): AsyncGenerator<Fragment> {
  const range = { startMs: blockStartMs, endMs: blockEnd(blockStartMs) };
  const reads = new BlockReads({ decoder, wants: () => true, maxSliceSamples });
  try {
    for await (const { columns, damage } of reads.read({ records, head: noFragments }, range)) {
      for (const reason of damage) onDamage(reason);
      yield* fragmentsOfColumns(hostId, columns);
    }
  } finally {
    reads.close();
  }
}

/** All of a partition at one moment. */
interface PartitionView {
  readonly snapshot: Snapshot;
  readonly fragments: FragmentList;
  release(): Promise<void>;
}

function viewOf({ database, head }: ExportDeps, { hostId, blockStartMs }: Partition): PartitionView {
  const snapshot = database.snapshot();
  const { list, release } = head.fragmentsOf(hostId, blockStartMs, blockEnd(blockStartMs));
  return {
    snapshot,
    fragments: list,
    release: async () => {
      release();
      await snapshot.close();
    },
  };
}

const noFragments = new FragmentList(nowhere);

/** Bytes of fragments after which others run: making them takes milliseconds. */
const turnBytes = 128 * 1024;

/** Both in order of time, those written after those made at the same instant. */
async function* inOrder(
  written: Iterator<Fragment>,
  made: AsyncIterable<Fragment>,
): AsyncGenerator<Fragment> {
  let bytes = 0;
  for await (const fragment of merged(written, made)) {
    bytes += fragment.bytes.length;
    yield fragment;
    if (bytes < turnBytes) continue;
    bytes = 0;
    await nextTurn();
  }
}

async function* merged(written: Iterator<Fragment>, made: AsyncIterable<Fragment>): AsyncGenerator<Fragment> {
  let next = written.next();
  for await (const fragment of made) {
    for (; next.done !== true && next.value.timestampMs < fragment.timestampMs; next = written.next())
      yield next.value;
    yield fragment;
  }
  for (; next.done !== true; next = written.next()) yield next.value;
}

/** Fragments in memory, each once, with bytes that are the caller's. */
function* writtenFragments(hostId: string, fragments: FragmentList): Generator<Fragment> {
  const seen = new Set<string>();
  let instantMs = Number.NaN;
  for (const [index, timestampMs] of fragments.timestampsMs.entries()) {
    if (timestampMs !== instantMs) seen.clear();
    instantMs = timestampMs;
    const bytes = fragments.bytesAt(index).slice();
    const { high, low } = murmur3(bytes);
    const id = `${high}/${low}`;
    if (seen.has(id)) continue;
    seen.add(id);
    yield { hostId, timestampMs, idHigh: high, idLow: low, bytes };
  }
}
