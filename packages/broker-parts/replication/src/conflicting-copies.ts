import type { WriteFate } from "@mon/store";
import type { ValueConflict } from "@mon/store/internal";

/** What the copies of a fragment have said about its values. */
export interface JudgedConflicts {
  /** The values that no query will return. */
  readonly conflicts: readonly ValueConflict[];
  /** Whether a value that some copies have refused will be returned, and must therefore be written to those too. */
  readonly isOverruled: boolean;
}

/**
 * Combines the conflicts that each copy has reported. A copy that lacked the earlier value, such as a substitute, has stored the new one,
 * and readers then get the greater of the two (R4). The sender is told the truth about that result.
 */
export function judgeConflicts(ofCopies: readonly (readonly ValueConflict[])[]): JudgedConflicts {
  const bySample = Map.groupBy(ofCopies.flat(), placeOf);
  const conflicts = [...bySample.values()].flatMap((reported) =>
    reported.length === ofCopies.length ? reported[0]! : (reported.find(isLost) ?? []),
  );
  return { conflicts, isOverruled: conflicts.length < bySample.size };
}

/** Adds conflicts that were found earlier to the result of writing the fragment with the stored values instead. */
export function withConflicts(fate: WriteFate, earlier: readonly ValueConflict[] | undefined): WriteFate {
  if (fate.status !== "stored" || !earlier?.length) return fate;
  const byPlace = new Map([...(fate.conflicts ?? []), ...earlier].map((each) => [placeOf(each), each]));
  return { ...fate, conflicts: [...byPlace.values()] };
}

function placeOf({ index, row }: ValueConflict): string {
  return `${index} ${row}`;
}

/** A mixture of two histograms is omitted (P13), so the new one never counts as stored. */
function isLost({ value, storedValue, isHistogramPart }: ValueConflict): boolean {
  return isHistogramPart === true || Number.isNaN(value) || storedValue > value;
}
