import { Kind, type Label } from "@mon/proto";
import { csvLine } from "./csv.ts";
import { enumWord, jsonNumber } from "./json.ts";
import { formatSeries } from "./selector.ts";
import { formatInstant } from "./time.ts";

/** One sample of a query result or a live tail, with its series. */
export interface SampleRow {
  host: string;
  name: string;
  labels: readonly Label[];
  kind: Kind;
  timeMs: number;
  value: number;
  /** Whether the value is a count, so that the unit in the metric's name does not apply. */
  isCount?: boolean;
}

/** Converts a sample for JSON output, without rounding. */
export function sampleDocument(row: SampleRow): Record<string, unknown> {
  return {
    host: row.host,
    name: row.name,
    labels: labelsDocument(row.labels),
    kind: enumWord(Kind, row.kind),
    timeMs: row.timeMs,
    time: formatInstant(row.timeMs),
    value: jsonNumber(row.value),
  };
}

/** The header line for {@link sampleCsv}. */
export const sampleCsvHeader: string = csvLine(["host", "series", "time", "time_ms", "value"]);

/** Formats a sample as a line of CSV, without rounding. */
export function sampleCsv(row: SampleRow): string {
  const series = formatSeries(row.name, row.labels);
  return csvLine([row.host, series, formatInstant(row.timeMs), row.timeMs, row.value]);
}

/** Converts labels to an object for JSON output. */
export function labelsDocument(labels: readonly Label[]): Record<string, string> {
  return Object.fromEntries(labels.map(({ name, value }) => [name, value]));
}
