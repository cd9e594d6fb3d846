import type { TextLine } from "@mon/prometheus";
import { MalformedInput } from "@mon/prometheus/formats";
import { isAnnotation, type KnownExport, knownExportOf } from "./known-exports.ts";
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
  readonly knownExport: KnownExport | undefined;
  /** The cells of InfluxDB's annotation `#group`, which are `true` for the columns that identify a series. */
  readonly groupKey?: readonly string[] | undefined;
}

const delimiters = [",", ";", "\t", "|"];
/** Common titles of a timestamp column, the most specific first. */
const timeTitles = [
  "time(stamp)?_?ms",
  "[_@]*(timestamp_*|ts|date[ _/]?time|zeitstempel|horodatage)",
  "_?time|zeit|时间",
  "date|day|datum|fecha|日期",
].map((titles) => new RegExp(`^(${titles})( utc| ?[([].*)?$`));
/** The rank that a header gets for having a timestamp below it. It outweighs all other evidence. */
const timeBelowRank = 8;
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
    const records = lines
      .flatMap((line) => parser.read(line) ?? [])
      .filter(({ cells }) => !isAnnotation(cells));
    return records.flatMap(
      (record, index) => candidateOf(delimiter, record, records.slice(index + 1, index + 4), timeTitle) ?? [],
    );
  });
  const [best] = candidates.toSorted(
    (a, b) => b.rank - a.rank || b.titles.length - a.titles.length || a.line - b.line,
  );
  // If the file has several tables, the best header may not be the first.
  if (best !== undefined)
    return (
      candidates.find(
        ({ delimiter, line, titles, rank }) =>
          delimiter === best.delimiter &&
          rank >= timeBelowRank &&
          line < best.line &&
          nextHeader(best, { line, cells: titles }) !== undefined,
      ) ?? best
    );
  throw new MalformedInput(
    timeTitle === undefined
      ? `found no header with a column of timestamps: CSV needs a row of titles such as "time,metric,value" above the samples`
      : `found no header with the column "${timeTitle}" of --time-column`,
  );
}

/** Returns the header of a further table, if a row is one. It must repeat the header, or have the same titles for the time. */
export function nextHeader(previous: CsvHeader, { line, cells }: CsvRecord): CsvHeader | undefined {
  if (!cells.includes(previous.titles[previous.timeColumns[0]!]!)) return undefined;
  const titles = titlesOf(cells);
  const header = { ...previous, line, lastLine: line, titles };
  if (previous.titles.every((title, column) => title === titles[column])) return header;
  const timeColumns = previous.timeColumns.map((column) => titles.indexOf(previous.titles[column]!));
  if (
    timeColumns.some((column) => !titles[column]) ||
    titles.some((title) => isNumber(title) || isTime(title))
  )
    return undefined;
  return { ...header, timeColumns, knownExport: knownExportOf(titles.map(normalTitle)) };
}

function titlesOf(cells: readonly string[]): string[] {
  return cells.slice(0, cells.findLastIndex((cell) => cell !== "") + 1);
}

/** Ranks a row by how much it looks like the header. @returns undefined if it cannot be the header */
function candidateOf(
  delimiter: string,
  { line, cells }: CsvRecord,
  below: readonly CsvRecord[],
  timeTitle: string | undefined,
): (CsvHeader & { readonly rank: number }) | undefined {
  const titles = titlesOf(cells);
  // A row that contains a timestamp is not the header: it holds samples, or the file's creation time.
  if (titles.length < 2 || titles.some((title) => !isNumber(title) && isTime(title))) return undefined;
  const columns = [...titles.keys()];
  const knownExport = knownExportOf(titles.map(normalTitle));
  const wanted = timeTitle ?? knownExport?.timeTitle;
  const named =
    wanted === undefined
      ? timeTitles.flatMap((pattern) =>
          columns.filter((column) => pattern.test(normalTitle(titles[column]!))),
        )
      : columns.filter((column) => normalTitle(titles[column]!) === normalTitle(wanted));
  const hasUnits =
    named.length > 0 &&
    below.length > 1 &&
    below[0]!.cells.every((cell) => !/^\W*\d\d/.test(cell) && !isNumber(cell) && !isTime(cell));
  const first = below[hasUnits ? 1 : 0]?.cells ?? [];
  const hasTime = (column: number): boolean => isTime(first[column] ?? "");
  // If no title is recognised, use the first column with a date, which cannot be a value, or else a numeric first column.
  const unnamed =
    columns.find((column) => hasTime(column) && !isNumber(first[column]!)) ?? (hasTime(0) ? 0 : undefined);
  const isOnlyText = wanted === undefined && !titles.some(isNumber);
  const time = named.find(hasTime) ?? (isOnlyText ? unnamed : undefined) ?? named[0];
  if (time === undefined) return undefined;
  const clock =
    knownExport !== undefined || (first[time] ?? "").includes(":")
      ? -1
      : first.findIndex((cell) => timeOfDay.test(cell));
  const fits = below.every((record) => record.cells.findLastIndex((cell) => cell !== "") < titles.length);
  const rank =
    (hasTime(time) ? timeBelowRank : 0) +
    (named.includes(time) ? 4 : 0) +
    (fits ? 2 : 0) +
    (hasUnits ? 0 : 1);
  return {
    delimiter,
    line,
    lastLine: hasUnits ? below[0]!.line : line,
    titles,
    timeColumns: clock < 0 ? [time] : [time, clock],
    knownExport,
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
