import type { KnownLayout } from "../series-lists/known-series-list.ts";

/** The fragments of a group, which are all in one bucket. */
export interface GroupFragments {
  readonly bucketStartMs: number;
  /** The indexes of the fragments in the array that was passed to `write`. */
  readonly places: number[];
  readonly layouts: KnownLayout[];
  /** The newest fragment of each series list, as positions in `places`. */
  readonly newest: number[];
}
