import type { KnownLayout } from "../series-lists/known-series-list.ts";

/** The fragments of a group, which are all in one bucket. */
export interface GroupFragments {
  readonly bucketStartMs: number;
  /** Places of the fragments in the write. */
  readonly places: number[];
  readonly layouts: KnownLayout[];
  /** The newest fragment of each series list, as positions in `places`. */
  readonly newest: number[];
}
