/**
 * Lets a store keep its samples in chunks, as a directory of format 2 does until it is converted. Each flush then stages its samples
 * as a hand-over does, and only a delete converts them.
 */
import { encodeChunk, type Partition, type SeriesColumn } from "@mon/store";
import { Contents } from "../src/contents.ts";
import { type ClosedGeneration, closedOf, hostsOfGeneration } from "../src/head/closed-generation.ts";
import { PartNumbers, seriesOf } from "../src/segments/series-parts.ts";
import { ShapeNumbers } from "../src/segments/shape-numbers.ts";

/** For a directory, whether its store keeps chunks now. It is looked up when the directory is opened. */
export const keepsChunks: Map<string, () => boolean> = new Map();

const load = Contents.load;
Contents.load = async (deps) => {
  const contents = await load(deps);
  const isKeeping = keepsChunks.get(deps.database.directory);
  if (isKeeping === undefined) return contents;
  const { merger } = contents;
  const [flush, wake, pack] = [merger.flush.bind(merger), merger.wake.bind(merger), merger.pack.bind(merger)];
  merger.wake = () => void (isKeeping() || wake());
  merger.pack = async (beforeMs) =>
    isKeeping() ? { blocks: 0, bytesBefore: 0, bytesAfter: 0 } : pack(beforeMs);
  merger.flush = async (generation) => {
    if (!isKeeping()) return flush(generation);
    for (const [partition, columns] of columnsOf((await closedOf(generation)).closed)) {
      const { idHigh, idLow, joined: bytes } = encodeChunk(columns, { effort: "fast" });
      const timestampMs = partition.blockStartMs;
      await contents.importChunks(partition, [{ kind: "chunk", timestampMs, idHigh, idLow, bytes }]);
    }
  };
  return contents;
};

function* columnsOf(generation: ClosedGeneration): Generator<[Partition, SeriesColumn[]]> {
  const numbers = { shapes: new ShapeNumbers(), targets: new PartNumbers() };
  const count = generation.timestampsMs.length;
  for (const [host, selection] of hostsOfGeneration(generation, numbers)) {
    for (const block of host.blocks()) {
      const kinds = selection.hasMixedKinds ? host.kinds(selection, block, count) : [];
      const columns = host.samples(selection, block, count).flatMap(({ timestampsMs, values, flags }, i) => {
        if (values.length === 0) return [];
        const { shape, target, kind } = selection.series[i]!;
        const series = seriesOf(numbers.shapes.at(shape), numbers.targets.parts[target]!, kinds[i] ?? kind);
        return { series, timestampsMs, values, flags: flags ?? new Uint32Array(values.length) };
      });
      if (columns.length > 0) yield [{ hostId: host.hostId, blockStartMs: block.startMs }, columns];
    }
  }
}
