import { blockMs, type TimeRange } from "@mon/store";
import type { DamagedPart } from "@mon/store/driver";
import type { Contents } from "../contents.ts";
import type { Window } from "../segments/format.ts";

/** Returns the time ranges of the block starts of partitions that may lack samples. */
export function lostRanges({ segments, losses }: Contents): TimeRange[] {
  return [
    ...segments.all.filter(({ isDamaged }) => isDamaged).map(({ info }) => startsIn(info)),
    ...losses.map(({ startMs, endMs }) => ({ startMs: startMs - blockMs + 1, endMs })),
  ];
}

/** Returns the segments in which damage has been found. */
export function damagedSegments({ segments, merger }: Contents): DamagedPart[] {
  return segments.all
    .filter(({ isDamaged, hasDamagedTrailer }) => isDamaged || hasDamagedTrailer)
    .map((segment) => ({
      name: `segments/${segment.info.name}`,
      range: startsIn(segment.info),
      salvage: () => merger.salvage(segment),
      discard: () => merger.discard(segment),
    }));
}

function startsIn({ startHour, hours }: Window): TimeRange {
  return { startMs: startHour * blockMs, endMs: (startHour + hours) * blockMs - 1 };
}
