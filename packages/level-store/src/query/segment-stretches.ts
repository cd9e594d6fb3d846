import { mergeColumns, type SeriesColumn, seriesKey, type TimeRange } from "@mon/store";
import type { ReadStretch } from "../chunks/block-decoder.ts";
import { cut, equalParts, partOf, slicesPerPart } from "../chunks/block-reader.ts";
import { firstFrom } from "../chunks/block-walk.ts";
import type { HostSegments } from "./host-segments.ts";

/** Folds the samples that segments have of a block into the stretches that its chunks and the head give (R4). */
export async function* withSegmentSamples(
  stored: HostSegments,
  stretches: Iterable<ReadStretch> | AsyncIterable<ReadStretch>,
  range: TimeRange,
  maxSliceSamples: number,
): AsyncGenerator<ReadStretch> {
  const samplesPerMs = (await stored.estimate(range)) / (range.endMs - range.startMs + 1);
  let { startMs } = range;
  for await (const stretch of stretches) {
    const whole = { startMs, endMs: stretch.endMs };
    const count = (samplesPerMs * (whole.endMs - startMs + 1)) / (slicesPerPart * maxSliceSamples);
    let { damage, conflicts } = stretch;
    for (const part of equalParts(whole, Math.max(1, Math.ceil(count)))) {
      const columns = new Map<string, SeriesColumn>();
      for (const column of stretch.columns) {
        const from = firstFrom(column.timestampsMs, part.startMs);
        for (const own of partOf(column, from, firstFrom(column.timestampsMs, part.endMs + 1)))
          columns.set(seriesKey(own.series), own);
      }
      const known = stored.missing.size;
      for await (const { conflicts: own, ...column } of stored.columns(part)) {
        const key = seriesKey(column.series);
        const other = columns.get(key);
        const merged = other === undefined ? { column, conflicts: 0 } : mergeColumns([column, other]);
        columns.set(key, merged.column);
        conflicts += own + merged.conflicts;
      }
      damage = [...damage, ...[...stored.missing].slice(known)];
      for (const slice of cut([...columns.values()], conflicts, part, maxSliceSamples)) {
        yield { ...slice, damage };
        damage = [];
      }
      conflicts = 0;
    }
    startMs = stretch.endMs + 1;
  }
}
