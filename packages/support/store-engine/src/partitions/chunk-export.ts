import { nextBackgroundTurn } from "@mon/base/node";
import { encodeChunk, type Partition, type SampleSelector } from "@mon/store";
import { chunksOfFragments, splitForChunks } from "@mon/store/internal";
import { joinOwn } from "../chunks/stored-block.ts";
import { blockEnd } from "../host-blocks.ts";
import { readFound } from "../query/read-found.ts";
import { Search } from "../query/search.ts";
import { pinView, type View } from "../query/select.ts";
import { hasPartition } from "../segments/segment-list.ts";
import { chunksOfPartition, isInHead } from "./partition-chunks.ts";
import { type ExportDeps, exportRecords, piecesInSegments } from "./partition-export.ts";

/**
 * Yields a partition as chunks for a backup. Unlike pieces, they need not be the same on all brokers, so nothing is folded: the pages
 * of each segment are copied, and only the head is encoded.
 */
export async function* exportChunks(deps: ExportDeps, partition: Partition): AsyncGenerator<Uint8Array> {
  const { database, chunkFilter, onDamage } = deps;
  const { hostId, blockStartMs } = partition;
  const range = { startMs: blockStartMs, endMs: blockEnd(blockStartMs) };
  await nextBackgroundTurn();
  // Samples move from the head and from LevelDB to segments, so all three are pinned in the same turn.
  using view = pinView(deps, range);
  const hasHead = isInHead(deps.head, partition);
  await using snapshot = chunkFilter.mayHave(partition) ? database.snapshot() : undefined;

  for (const segment of view.segments) {
    if (!(await hasPartition(segment, partition))) continue;
    for await (const { bytes } of piecesInSegments(deps, [segment], partition, { isSorted: false }))
      yield bytes;
  }
  const stored =
    snapshot === undefined ? [] : await chunksOfPartition(database, partition, snapshot, onDamage);
  for (const { piece, entry } of stored)
    yield* piece === undefined
      ? chunksOfFragments(exportRecords(deps, partition, joinOwn([entry])))
      : [piece.bytes];
  if (hasHead) yield* chunksOfHead(view, { hostIds: [hostId], range, withFlags: true, splitsHosts: true });
}

async function* chunksOfHead({ head }: View, selector: SampleSelector): AsyncGenerator<Uint8Array> {
  const search = new Search(selector);
  await search.addHead(head);
  let noFlags = new Uint32Array(0);
  for await (const results of readFound(search, [], selector)) {
    // The selector has one host, which is never yielded together with another.
    const columns = results
      .flatMap(({ runs }) => runs)
      .map(({ series, timestampsMs, values, flags }) => {
        if (noFlags.length !== values.length) noFlags = new Uint32Array(values.length);
        return { series, timestampsMs, values, flags: flags ?? noFlags };
      });
    for (const some of splitForChunks(columns)) yield encodeChunk(some).joined;
  }
}
