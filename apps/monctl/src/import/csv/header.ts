import { MalformedInput } from "@mon/prometheus/formats";
import type { TextLine } from "../text-lines.ts";
import { isNumber } from "./numbers.ts";
import { type CsvRecord, RecordParser } from "./records.ts";
import { parseTime } from "./timestamps.ts";

/** The row of titles, and what it shows about the file. */
export interface CsvHeader {
  readonly delimiter: string;
  readonly line: number;
  /** The line of the row of units, if one follows the titles; else the same. */
  readonly lastLine: number;
  readonly titles: readonly string[];
  /** The column of the timestamp, or those of its date and its time of day. */
  readonly timeColumns: readonly number[];
}

const delimiters = [",", ";", "\t", "|"];
/** The usual titles of a column of timestamps, the most exact first. */
const timeTitles = [
  "time(stamp)?_?ms",
  "[_@]*(timestamp_*|ts|date[ _/]?time|zeitstempel|horodatage)",
  "_?time|zeit|时间",
  "date|day|datum|fecha|日期",
].map((titles) => new RegExp(`^(${titles})( utc| ?[([].*)?$`));
const timeOfDay = /^\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?\s*(?:[ap]m)?$/i;

/** A title without the differences that mean nothing: case and outer white space. */
export function normalTitle(title: string): string {
  return title.trim().toLowerCase();
}

/**
 * Finds the delimiter and the header in the first lines of a file. The header is a row of titles above a row with a timestamp; whatever
 * comes before it is a title or a comment.
 *
 * @param timeTitle - the title of the column of timestamps, if the user has named it
 * @throws {MalformedInput}
 */
export function findHeader(lines: readonly TextLine[], timeTitle: string | undefined): CsvHeader {
  // Excel reads and Grafana writes this line.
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

/** @returns a higher rank the more a row looks like the header; undefined if it cannot be one */
function candidateOf(
  delimiter: string,
  { line, cells }: CsvRecord,
  below: readonly CsvRecord[],
  timeTitle: string | undefined,
): (CsvHeader & { readonly rank: number }) | undefined {
  const titles = cells.slice(0, cells.findLastIndex((cell) => cell !== "") + 1);
  // A row with a timestamp holds samples, or says when the file was made.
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
  // Without a known title, only a date is sure to be no value, or else a number in the first column.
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
    // It is a timestamp with a problem, which is reported with its line when the rows are read.
    return true;
  }
}
