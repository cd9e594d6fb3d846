/**
 * Lets a store keep its samples in chunks, as a directory of format 2 does until it is converted. Each flush then writes
 * chunks, and only a delete converts them.
 */

import { setImmediate as nextTurn } from "node:timers/promises";
import type { Partition, SeriesColumn } from "@mon/store";
import { allTime } from "@mon/store/internal";
import {
  type ClosedGeneration,
  Contents,
  chunkRecords,
  closedOf,
  hostsOfGeneration,
  ShapeNumbers,
  seriesOf,
  TargetTable,
} from "@mon/store-engine/internal";

/** For a directory, whether its store keeps chunks now. It is looked up when the directory is opened. */
export const keepsChunks: Map<string, () => boolean> = new Map();

const unbuilt = [] as const;

const load = Contents.load;
Contents.load = async (deps) => {
  const contents = await load(deps);
  const isKeeping = keepsChunks.get(deps.location);
  if (isKeeping === undefined) return contents;
  const { merger } = contents;
  const [build, addFlushed] = [merger.build.bind(merger), merger.addFlushed.bind(merger)];
  const [wake, pack] = [merger.wake.bind(merger), merger.pack.bind(merger)];
  merger.wake = () => void (isKeeping() || wake());
  merger.pack = async (beforeMs) =>
    isKeeping() ? nextTurn({ blocks: 0, bytesBefore: 0, bytesAfter: 0 }) : pack(beforeMs);
  merger.build = async (generation) => (isKeeping() ? unbuilt : build(generation));
  merger.addFlushed = async (generation, infos) => {
    if (infos !== unbuilt) return addFlushed(generation, infos);
    const all = [...columnsOf((await closedOf(generation)).closed)];
    for (const [partition] of all) merger.chunkFilter.add(partition);
    await merger.import(() =>
      contents.batches.append((batch) => {
        for (const [partition, columns] of all) {
          for (const [key, value] of chunkRecords(partition, columns, deps.now()))
            batch.putSealed(key, value);
          for (const { timestampsMs } of columns)
            batch.touch({ minMs: timestampsMs[0]!, maxMs: timestampsMs.at(-1)! });
        }
      }),
    );
  };
  return contents;
};

function* columnsOf(generation: ClosedGeneration): Generator<[Partition, SeriesColumn[]]> {
  const numbers = { shapes: new ShapeNumbers(), targets: new TargetTable() };
  for (const host of hostsOfGeneration(generation, numbers)) {
    for (const block of host.blocks(allTime)) {
      const kinds = host.hasMixedKinds ? host.kinds(block) : [];
      const columns = host.samples(block).flatMap(({ timestampsMs, values, flags }, i) => {
        if (values.length === 0) return [];
        const { shape, target, kind } = host.series[i]!;
        const series = seriesOf(numbers.shapes.at(shape), numbers.targets.at(target), kinds[i] ?? kind);
        return { series, timestampsMs, values, flags: flags ?? new Uint32Array(values.length) };
      });
      if (columns.length > 0) yield [{ hostId: host.hostId, blockStartMs: block.startMs }, columns];
    }
  }
}
