import { atLine, SampleGatherer, type TextLine, textLines } from "@mon/prometheus";
import { MalformedInput, type SeriesSamples } from "@mon/prometheus/formats";
import { printable } from "../../text.ts";
import type { CountFiltered } from "../series-filters.ts";
import { assertColumnsExist, type ColumnOptions, describeColumns, rolesOf } from "./columns.ts";
import { type CsvHeader, findHeader } from "./header.ts";
import type { DecimalMark } from "./numbers.ts";
import { RepeatedHour } from "./repeated-hour.ts";
import { CsvSurvey } from "./survey.ts";
import { TableReader } from "./table-reader.ts";
import { type CsvRow, CsvTables } from "./tables.ts";
import { TimeZone } from "./time-zone.ts";
import type { DateOrder } from "./timestamps.ts";

/** The command-line options for CSV files. */
export interface CsvOptions extends ColumnOptions {
  timeColumn?: string;
  decimal?: DecimalMark;
  dateOrder?: DateOrder;
  timezone?: string;
}

/** A CSV file and the context for reading it. */
export interface CsvInput {
  /** Reads the file as UTF-8 from its beginning. */
  readonly content: () => AsyncIterable<Buffer>;
  readonly nowMs: number;
  /** Receives notes on interpretations that the user may not expect. */
  readonly note: (message: string) => void;
}

/** The header must be within this many lines from the start. */
const headLinesMax = 100;
const describedTablesMax = 10;

/**
 * Scans a whole CSV file to detect its dialect: the delimiter, the header, the column roles, the decimal mark, and the order of day
 * and month. If neither the file nor an option settles one of them, the error names the option to add.
 *
 * @returns a function that reads the file's samples
 * @throws {MalformedInput} with the line number; the returned function does the same
 */
export async function openCsv(
  { content, nowMs, note }: CsvInput,
  options: CsvOptions,
): Promise<(filtered?: CountFiltered) => AsyncIterable<SeriesSamples>> {
  const zone = new TimeZone(options.timezone);
  const first = findHeader(await headOf(content()), options.timeColumn);
  const tables = new CsvTables(first);
  const surveys = new Map<CsvHeader, CsvSurvey>();
  const beginSurvey = (header: CsvHeader): CsvSurvey => {
    const roles = atLine(header.line, () => rolesOf(header, options));
    const survey = new CsvSurvey(header, roles, zone, nowMs);
    surveys.set(header, survey);
    return survey;
  };
  for await (const rows of tables.rows(content()))
    for (const row of rows) {
      const survey = surveys.get(row.header) ?? beginSurvey(row.header);
      atLine(row.line, () => survey.add(row));
    }
  if (surveys.size === 0) beginSurvey(first);
  atLine(first.line, () => assertColumnsExist([...surveys.keys()], options));
  const all = [...surveys.values()];
  if (!all.some((survey) => survey.roles().includes("value")))
    throw new MalformedInput(`line ${first.line}: no column of this header has numbers below it`);

  const repeatedHour = new RepeatedHour();
  const readers = new Map<CsvHeader, TableReader>();
  for (const [header, survey] of surveys) {
    const roles = survey.roles();
    const { metric, decimal = survey.decimalMark(), dateOrder = survey.dateOrder() } = options;
    readers.set(header, new TableReader({ header, roles, metric, decimal, dateOrder, zone }, repeatedHour));
    const origin = header.knownExport === undefined ? "" : `an export of ${header.knownExport.program}; `;
    if (readers.size <= describedTablesMax) note(origin + describeColumns(header.titles, roles));
  }
  for (const message of skipNotes(first, all)) note(message);
  if (all.some(({ hasLocalTimes }) => hasLocalTimes) && options.timezone === undefined)
    note(`times without a zone are read as local time (${zone.name}); --timezone names another zone`);

  if (all.some(({ hasRepeatedTimes }) => hasRepeatedTimes)) {
    for await (const rows of tables.rows(content()))
      for (const row of rows) atLine(row.line, () => readers.get(row.header)!.surveyTime(row));
    const [line] = repeatedHour.resolve();
    if (line !== undefined)
      note(
        `clocks in ${zone.name} show some times twice, as in line ${line}; they are read so that the rows are spaced most evenly`,
      );
  }
  return (filtered) => readSamples(tables.rows(content()), readers, filtered);
}

/** Describes the rows and cells that yield no samples. */
function* skipNotes({ line, lastLine }: CsvHeader, surveys: readonly CsvSurvey[]): Generator<string> {
  if (lastLine > line) yield `line ${lastLine} is skipped as a row of units`;
  const emptyRows = surveys.reduce((sum, survey) => sum + survey.emptyRows, 0);
  if (emptyRows > 0) yield `rows without a value are skipped: ${emptyRows}`;
  const [text] = surveys.flatMap(({ filteredText }) => filteredText ?? []);
  if (text !== undefined)
    yield `values that are text are filtered, such as "${printable(text.cell.slice(0, 100))}" in line ${text.line}`;
}

async function headOf(content: AsyncIterable<Buffer>): Promise<TextLine[]> {
  const head: TextLine[] = [];
  for await (const lines of textLines(content)) {
    head.push(...lines.slice(0, headLinesMax - head.length));
    if (head.length === headLinesMax) break;
  }
  return head;
}

async function* readSamples(
  chunks: AsyncIterable<readonly CsvRow[]>,
  readers: ReadonlyMap<CsvHeader, TableReader>,
  filtered: CountFiltered | undefined,
): AsyncGenerator<SeriesSamples, void, void> {
  const samples = new SampleGatherer();
  for await (const rows of chunks) {
    for (const row of rows) atLine(row.line, () => readers.get(row.header)!.read(row, samples, filtered));
    if (samples.isFull) yield* samples.drain();
  }
  yield* samples.drain();
}
