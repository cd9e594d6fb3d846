import type { TimeRange } from "./sample/time-range.ts";

/** A damaged part of a store, such as a file, that other copies can replace. The steps are: salvage, copy what is missing, discard. */
export interface DamagedPart {
  /** Names it in logs. */
  readonly name: string;
  /** Its id in `LossReporter.lossRecords`. */
  readonly lossId?: string;
  /** Its partitions start in this range. */
  readonly range: TimeRange;
  /** Stores its readable data again. Afterwards checksums and pieces exclude the part, but reads still report the loss. */
  salvage(): Promise<void>;
  /** Deletes the part, so that reads no longer report the loss. */
  discard(): Promise<void>;
}
