import { decodeSamples } from "@mon/store";
import type { FragmentColumns } from "@mon/store/internal";
import { withColumns } from "@mon/store/internal";
import type { ReadBatch } from "../batch.ts";
import { type IntakeRules, isInRange, RangeRules } from "../rules.ts";
import type { RowRange } from "./row-range.ts";

/**
 * Adds the other rows of each range to the fragment of its first row. They have the same host and series, and their timestamps lie
 * between the first one and the present, so only their values remain to be checked.
 *
 * @param batch - the result of validating the first row of each range
 * @returns the ranges in which a sample would be rejected, marked or changed; they get no columns
 */
export function attachColumns(
  batch: ReadBatch,
  ranges: readonly RowRange[],
  rules: IntakeRules,
): Set<RowRange> {
  const left = new Set(ranges.filter(({ from, to }) => to - from > 1));
  const rangeRules = new RangeRules(rules.ranges);
  for (const [index, fragment] of batch.fragments.entries()) {
    const range = ranges[batch.reportIndexes[index]!]!;
    const { table, from } = range;
    const isAccepted =
      batch.sampleCounts[index] === table.columns.length && fragment.timestampMs === table.timestampsMs[from];
    if (!isAccepted || !left.has(range)) continue;
    const columns = columnsOf(range, batch.places[index]);
    const keepsNonFinite = rules.nan === "keep" && rules.infinite === "keep";
    if (!keepsNonFinite && !columns.values.every(Number.isFinite)) continue;
    if (!rangeRules.isEmpty && !areInRange(fragment.bytes, columns, rangeRules)) continue;
    batch.fragments[index] = withColumns(fragment, columns);
    left.delete(range);
  }
  return left;
}

/** Copies a range. @param places - for each sample of the fragment, its column in the table */
function columnsOf({ table, from, to }: RowRange, places: readonly number[] | undefined): FragmentColumns {
  const rows = to - from;
  const values = new Float64Array(rows * table.columns.length);
  // A constant is repeated as an integer, because a NaN may otherwise lose its payload.
  const bits = new BigInt64Array(values.buffer);
  for (let place = 0, at = 0; at < values.length; place++, at += rows) {
    const column = table.columns[places?.[place] ?? place]!;
    values.set(column.length === 1 ? column : column.subarray(from, to), at);
    if (column.length === 1) bits.fill(bits[at]!, at, at + rows);
  }
  return { timestampsMs: table.timestampsMs.slice(from, to), values };
}

function areInRange(
  samples: Uint8Array,
  { timestampsMs, values }: FragmentColumns,
  rules: RangeRules,
): boolean {
  const rows = timestampsMs.length;
  return decodeSamples(samples).every(({ name }, place) => {
    const rule = rules.find(name);
    if (rule === undefined) return true;
    const column = values.subarray(rows * place, rows * (place + 1));
    return column.every((value) => Number.isNaN(value) || isInRange(rule, value));
  });
}
