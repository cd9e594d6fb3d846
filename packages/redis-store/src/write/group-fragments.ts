import type { KnownLayout } from "../series-lists/known-series-list.ts";

/** The fragments of a group, which are all in one bucket. */
export interface GroupFragments {
  readonly bucketStartMs: number;
  /** The indexes of the fragments in the array that was passed to `write`. */
  readonly places: number[];
  readonly layouts: KnownLayout[];
  /**
   * Fragments with the same series share a layout. For each distinct layout, this has the position in `places` of the fragment with
   * the latest timestamp.
   */
  readonly newest: number[];
}
