import type { RangeFlags } from "./range.ts";

/** The options of `query`, as they were typed. */
export interface QueryOptions extends RangeFlags {
  host?: string[];
  points?: boolean;
  latest?: boolean;
}
