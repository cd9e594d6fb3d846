import { MalformedInput } from "@mon/prometheus/formats";
import type { TextLine } from "@mon/prometheus/internal";
import { isNumber } from "./numbers.ts";
import { type CsvRecord, RecordParser } from "./records.ts";
import { parseTime } from "./timestamps.ts";

/** The header row, and what was inferred from it. */
export interface CsvHeader {
  readonly delimiter: string;
  readonly line: number;
  /** The last line of the header: that of the row of units if there is one, and otherwise `line`. */
  readonly lastLine: number;
  readonly titles: readonly string[];
  /** The timestamp column, or the date column and the time-of-day column. */
  readonly timeColumns: readonly number[];
}

const delimiters = [",", ";", "\t", "|"];
/** Common titles of a timestamp column, the most specific first. */
const timeTitles = [
  "time(stamp)?_?ms",
  "[_@]*(timestamp_*|ts|date[ _/]?time|zeitstempel|horodatage)",
  "_?time|zeit|时间",
  "date|day|datum|fecha|日期",
].map((titles) => new RegExp(`^(${titles})( utc| ?[([].*)?$`));
const timeOfDay = /^\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?\s*(?:[ap]m)?$/i;

/** Normalises a title for comparison: trims it and converts it to lower case. */
export function normalTitle(title: string): string {
  return title.trim().toLowerCase();
}

/**
 * Finds the delimiter and the header in the first lines of a file. The header is a row of titles above a row with a timestamp. Any
 * lines before it are treated as a preamble.
 *
 * @param timeTitle - the title of the column of timestamps, if the user has named it
 * @throws {MalformedInput}
 */
export function findHeader(lines: readonly TextLine[], timeTitle: string | undefined): CsvHeader {
  // A first line `sep=;` declares the delimiter. Grafana writes it for Excel.
  const declared = /^"?sep=(.)"?/i.exec(lines[0]?.text ?? "")?.[1];
  const candidates = (declared === undefined ? delimiters : [declared]).flatMap((delimiter) => {
    const parser = new RecordParser(delimiter);
    const records = lines.flatMap((line) => parser.read(line) ?? []);
    return records.flatMap(
      (record, index) => candidateOf(delimiter, record, records.slice(index + 1, index + 4), timeTitle) ?? [],
    );
  });
  const [best] = candidates.sort(
    (a, b) => b.rank - a.rank || b.titles.length - a.titles.length || a.line - b.line,
  );
  if (best !== undefined) return best;
  throw new MalformedInput(
    timeTitle === undefined
      ? `found no header with a column of timestamps: CSV needs a row of titles such as "time,metric,value" above the samples`
      : `found no header with the column "${timeTitle}" of --time-column`,
  );
}

/** Ranks a row by how much it looks like the header. @returns undefined if it cannot be the header */
function candidateOf(
  delimiter: string,
  { line, cells }: CsvRecord,
  below: readonly CsvRecord[],
  timeTitle: string | undefined,
): (CsvHeader & { readonly rank: number }) | undefined {
  const titles = cells.slice(0, cells.findLastIndex((cell) => cell !== "") + 1);
  // A row that contains a timestamp is not the header: it holds samples, or the file's creation time.
  if (titles.length < 2 || titles.some((title) => !isNumber(title) && isTime(title))) return undefined;
  const columns = [...titles.keys()];
  const named =
    timeTitle === undefined
      ? timeTitles.flatMap((pattern) =>
          columns.filter((column) => pattern.test(normalTitle(titles[column]!))),
        )
      : columns.filter((column) => normalTitle(titles[column]!) === normalTitle(timeTitle));
  const hasUnits =
    named.length > 0 &&
    below.length > 1 &&
    below[0]!.cells.every((cell) => !/^\W*\d\d/.test(cell) && !isNumber(cell) && !isTime(cell));
  const first = below[hasUnits ? 1 : 0]?.cells ?? [];
  const hasTime = (column: number): boolean => isTime(first[column] ?? "");
  // If no title is recognised, use the first column with a date, which cannot be a value, or else a numeric first column.
  const unnamed =
    columns.find((column) => hasTime(column) && !isNumber(first[column]!)) ?? (hasTime(0) ? 0 : undefined);
  const isOnlyText = timeTitle === undefined && !titles.some(isNumber);
  const time = named.find(hasTime) ?? (isOnlyText ? unnamed : undefined) ?? named[0];
  if (time === undefined) return undefined;
  const clock = (first[time] ?? "").includes(":") ? -1 : first.findIndex((cell) => timeOfDay.test(cell));
  const fits = below.every((record) => record.cells.findLastIndex((cell) => cell !== "") < titles.length);
  const rank = (hasTime(time) ? 8 : 0) + (named.includes(time) ? 4 : 0) + (fits ? 2 : 0) + (hasUnits ? 0 : 1);
  return {
    delimiter,
    line,
    lastLine: hasUnits ? below[0]!.line : line,
    titles,
    timeColumns: clock < 0 ? [time] : [time, clock],
    rank,
  };
}

function isTime(cell: string): boolean {
  try {
    return parseTime(cell) !== undefined;
  } catch {
    // The cell is a malformed timestamp. The error is reported with its line number when the rows are read.
    return true;
  }
}
