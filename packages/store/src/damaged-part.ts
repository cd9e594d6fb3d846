import type { TimeRange } from "./sample/time-range.ts";

/** A damaged part of a store, such as a file, that other copies can replace. The steps are: salvage, copy what is missing, discard. */
export interface DamagedPart {
  /** Names it in logs. */
  readonly name: string;
  /** Its partitions start in this range. */
  readonly range: TimeRange;
  /** Stores what can still be read of it again. Checksums and pieces leave the part out from then on, and reads still name the loss. */
  salvage(): Promise<void>;
  /** Deletes it, so that reads no longer name the loss. */
  discard(): Promise<void>;
}
