/** Exports for mon's other packages. They are not part of the API. */

export { OverloadError, type RequestGate } from "./byte-budget.ts";
export { columnRowsMin, rowBytesMaxOf } from "./columns/row-range.ts";
export {
  areSameTimestamps,
  partsOf,
  type TablePart,
  tableSeriesBytesMax,
  timestampsKey,
} from "./columns/table-parts.ts";
export type { SlotReport } from "./slots/slot-report.ts";
export { SlotSuccessors } from "./slots/slot-successors.ts";
