import { type Deletion, Kind, type TimeRange } from "@mon/store";
import { allTime, type Expiry } from "@mon/store/internal";
import { PartFilter } from "../query/part-filter.ts";
import { type SeriesPart, type Shape, seriesOf } from "./series-parts.ts";

/** Hides deleted samples in the segments that existed when they were deleted. Later segments are not affected. */
export class Tombstone {
  readonly deletion: Deletion;
  readonly #filters: readonly PartFilter[];

  /** @throws {StoreError} STORE_MATCHER_INVALID */
  constructor({ selectors, range }: Deletion) {
    this.deletion = { selectors, range };
    this.#filters = selectors.map((matchers) => new PartFilter({ matchers }));
  }

  matches(shape: Shape, target: SeriesPart): boolean {
    return this.#filters.some(
      (filter) => filter.wantsShape(shape) && filter.wantsHost(target.name) && filter.wantsTarget(target),
    );
  }
}

/** Lists the ranges in which tombstones and an expiry hide the samples of a series. */
export function deletedRanges(
  tombstones: readonly Tombstone[],
  shape: Shape,
  target: SeriesPart,
  expiry: Expiry | undefined,
): TimeRange[] {
  const ranges = tombstones.filter((one) => one.matches(shape, target)).map(({ deletion }) => deletion.range);
  const { startMs } = allTime;
  const cutoffMs = expiry?.cutoffOf(target.name, seriesOf(shape, target, Kind.unspecified)) ?? startMs;
  if (cutoffMs > startMs) ranges.push({ startMs, endMs: cutoffMs - 1 });
  return ranges;
}
