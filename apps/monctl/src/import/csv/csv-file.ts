import { MalformedInput, parseNanBits, type SeriesSamples } from "@mon/prometheus/formats";
import { SampleGatherer } from "@mon/prometheus/internal";
import { atLine, type TextLine, textLines } from "@mon/prometheus/internal";
import { describeColumns, type Role, rolesOf, SeriesNamer } from "./columns.ts";
import { type CsvHeader, findHeader } from "./header.ts";
import { type DecimalMark, isMissing, notANumber, parseNumber } from "./numbers.ts";
import { type CsvRecord, RecordParser } from "./records.ts";
import { RepeatedHour } from "./repeated-hour.ts";
import { CsvSurvey, timeCellOf } from "./survey.ts";
import { TimeZone } from "./time-zone.ts";
import { type DateOrder, instantsOf } from "./timestamps.ts";

/** The command-line options for CSV files. */
export interface CsvOptions {
  metric?: string;
  timeColumn?: string;
  labelColumn?: string[];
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

/** How the cells of a file are read. */
interface CsvDialect {
  readonly header: CsvHeader;
  readonly roles: readonly Role[];
  readonly metric: string | undefined;
  readonly decimal: DecimalMark;
  readonly dateOrder: DateOrder;
  readonly zone: TimeZone;
}

/** The header must be within this many lines from the start. */
const headLinesMax = 100;

/**
 * Scans a whole CSV file to detect its dialect: the delimiter, the header, the column roles, the decimal mark, and the order of day
 * and month. It never guesses: if neither the file nor an option settles a question, the error names the option to add.
 *
 * @returns a function that reads the file's samples
 * @throws {MalformedInput} with the line number; the returned function does the same
 */
export async function openCsv(
  { content, nowMs, note }: CsvInput,
  options: CsvOptions,
): Promise<() => AsyncIterable<SeriesSamples>> {
  const zone = new TimeZone(options.timezone);
  const header = findHeader(await headOf(content()), options.timeColumn);
  const byTitle = atLine(header.line, () =>
    rolesOf(header, options.labelColumn ?? [], options.metric !== undefined),
  );
  const survey = new CsvSurvey(header, byTitle, nowMs);
  for await (const rows of rowsOf(content(), header))
    for (const row of rows) atLine(row.line, () => survey.add(row));
  const roles = survey.roles();
  if (!roles.includes("value"))
    throw new MalformedInput(`line ${header.line}: no column of this header has numbers below it`);
  const { metric, decimal = survey.decimalMark(), dateOrder = survey.dateOrder() } = options;
  note(describeColumns(header.titles, roles));
  if (header.lastLine > header.line) note(`line ${header.lastLine} is skipped as a row of units`);
  if (survey.hasLocalTimes && options.timezone === undefined)
    note(`times without a zone are read as local time (${zone.name}); --timezone names another zone`);
  if (survey.emptyRows > 0) note(`rows without a value are skipped: ${survey.emptyRows}`);
  return () => readSamples(content(), { header, roles, metric, decimal, dateOrder, zone });
}

async function headOf(content: AsyncIterable<Buffer>): Promise<TextLine[]> {
  const head: TextLine[] = [];
  for await (const lines of textLines(content)) {
    head.push(...lines.slice(0, headLinesMax - head.length));
    if (head.length === headLinesMax) break;
  }
  return head;
}

/** Yields the data rows. It skips repeated headers, which concatenated files have. */
async function* rowsOf(
  content: AsyncIterable<Buffer>,
  { delimiter, lastLine, titles }: CsvHeader,
): AsyncGenerator<CsvRecord[], void, void> {
  const parser = new RecordParser(delimiter);
  const isRow = (record: CsvRecord): boolean =>
    record.line > lastLine && titles.some((title, column) => title !== record.cells[column]);
  for await (const lines of textLines(content))
    yield lines.flatMap((one) => parser.read(one) ?? []).filter(isRow);
  parser.end();
}

async function* readSamples(
  content: AsyncIterable<Buffer>,
  dialect: CsvDialect,
): AsyncGenerator<SeriesSamples, void, void> {
  const { header, roles, metric, decimal, dateOrder, zone } = dialect;
  const samples = new SampleGatherer();
  const namer = new SeriesNamer(header.titles, roles, metric);
  const valueColumns = [...roles.keys()].filter((column) => roles[column] === "value");
  const nanColumn = roles.indexOf("nan");
  const repeatedHour = new RepeatedHour();
  let last: { readonly cell: string; readonly instants: readonly number[] } | undefined;
  const add = ({ cells }: CsvRecord): void => {
    const cell = timeCellOf(header, cells);
    if (cell !== last?.cell) last = { cell, instants: instantsOf(cell, dateOrder, zone) };
    const key = namer.keyOf(cells);
    const timestampMs = repeatedHour.pick(key, last.instants);
    if (timestampMs === undefined) throw notOneInstant(cell, zone, last.instants.length);
    for (const column of valueColumns) {
      const text = cells[column] ?? "";
      const number = parseNumber(text, decimal);
      if (number === undefined && isMissing(text)) continue;
      if (number === undefined) throw notANumber(text, header.titles[column]!);
      const value = Number.isNaN(number) && cells[nanColumn] ? parseNanBits(cells[nanColumn]) : number;
      if (!samples.add(column + key, () => namer.identify(cells, column), timestampMs, value))
        throw conflict(cell);
    }
  };
  for await (const rows of rowsOf(content, header)) {
    for (const row of rows) atLine(row.line, () => add(row));
    if (samples.isFull) yield* samples.drain();
  }
  yield* samples.drain();
}

function notOneInstant(time: string, zone: TimeZone, instants: number): MalformedInput {
  return new MalformedInput(
    `clocks in ${zone.name} show "${time}" ${instants === 0 ? "never" : "twice"}, because daylight saving time changes: name the right zone or offset with --timezone, or save the times in UTC`,
  );
}

function conflict(time: string): MalformedInput {
  return new MalformedInput(
    `an earlier row has another value for the same series at "${time}": if the times have lost their seconds, save them in full; if a column of numbers tells the series apart, name it with --label-column`,
  );
}
