import {
  isExportedHistogram,
  parseExportedHistogram,
  type SampleGatherer,
  type SampleValue,
} from "@mon/prometheus";
import { MalformedInput, parseNanBits } from "@mon/prometheus/formats";
import type { CountFiltered } from "../series-filters.ts";
import { SeriesNamer } from "./columns.ts";
import type { CsvHeader } from "./header.ts";
import { type DecimalMark, isMissing, isNumber, notANumber, parseNumber } from "./numbers.ts";
import type { CsvRecord } from "./records.ts";
import type { RepeatedHour } from "./repeated-hour.ts";
import type { Role } from "./role.ts";
import { timeCellOf } from "./survey.ts";
import type { TimeZone } from "./time-zone.ts";
import { type DateOrder, instantsOf } from "./timestamps.ts";

/** How the cells of a table are read. */
interface CsvDialect {
  readonly header: CsvHeader;
  readonly roles: readonly Role[];
  readonly metric: string | undefined;
  readonly decimal: DecimalMark;
  readonly dateOrder: DateOrder;
  readonly zone: TimeZone;
}

const fineTimesMax = 100_000;

/** Converts the rows below one header to samples. */
export class TableReader {
  readonly #dialect: CsvDialect;
  readonly #repeatedHour: RepeatedHour;
  readonly #namer: SeriesNamer;
  readonly #columns: {
    readonly values: readonly number[];
    readonly nan: number;
    readonly nanoseconds: number;
  };
  readonly #fineTimes = new Map<string, string>();
  #lastTime: { readonly cell: string; readonly instants: readonly number[] } | undefined;

  constructor(dialect: CsvDialect, repeatedHour: RepeatedHour) {
    const { header, roles, metric } = dialect;
    this.#dialect = dialect;
    this.#repeatedHour = repeatedHour;
    this.#namer = new SeriesNamer(header.titles, roles, metric);
    this.#columns = {
      values: [...roles.keys()].filter((column) => roles[column] === "value"),
      nan: roles.indexOf("nan"),
      nanoseconds: roles.indexOf("nanoseconds"),
    };
  }

  /** Passes the time of a row to the {@link RepeatedHour}. @throws {MalformedInput} */
  surveyTime({ line, cells }: CsvRecord): void {
    this.#repeatedHour.add(this.#keyOf(cells), line, this.#timeOf(cells).instants);
  }

  /** Adds the samples of a row. An empty cell is not a sample. @throws {MalformedInput} */
  read({ line, cells }: CsvRecord, samples: SampleGatherer, filtered?: CountFiltered): void {
    const { zone } = this.#dialect;
    const key = this.#keyOf(cells);
    const { cell, instants } = this.#timeOf(cells);
    const instantMs = this.#repeatedHour.pick(key, line, instants);
    if (instantMs === undefined) throw notOneInstant(cell, zone, instants.length);
    const timestampMs = instantMs + this.#fractionMsOf(cells);
    const isFinerTime = this.#noteFineTime(key, cell, cells[this.#columns.nanoseconds]);
    for (const column of this.#columns.values) {
      if (!cells[column]) continue;
      const value = this.#valueOf(cells, column);
      if (value === undefined) {
        filtered?.(1);
        continue;
      }
      const isConsistent = samples.add(
        column + key,
        () => this.#namer.identify(cells, column),
        timestampMs,
        value,
      );
      if (!isConsistent && !isFinerTime) throw conflict(cell);
    }
  }

  /**
   * Records a time that is finer than a millisecond, and returns whether it differs from the previous one of its series. Two such
   * rows within a millisecond are no error in the file. The broker keeps one, and rejects the other if it differs.
   */
  #noteFineTime(key: string, cell: string, nanoseconds: string | undefined): boolean {
    if (nanoseconds === undefined && !/(:\d\d|^\d{10})[.,]\d{4}|^\d{16}/.test(cell)) return false;
    const time = `${cell} ${nanoseconds ?? ""}`;
    if (this.#fineTimes.get(key) === time) return false;
    if (this.#fineTimes.size === fineTimesMax) this.#fineTimes.clear();
    this.#fineTimes.set(key, time);
    return true;
  }

  /** Returns a key for the series of a row that is unique in the file. */
  #keyOf(cells: readonly string[]): string {
    return this.#namer.keyOf(cells) + this.#dialect.header.line;
  }

  #timeOf(cells: readonly string[]): { readonly cell: string; readonly instants: readonly number[] } {
    const { header, dateOrder, zone } = this.#dialect;
    const cell = timeCellOf(header, cells);
    if (cell !== this.#lastTime?.cell) this.#lastTime = { cell, instants: instantsOf(cell, dateOrder, zone) };
    return this.#lastTime;
  }

  #fractionMsOf(cells: readonly string[]): number {
    const column = this.#columns.nanoseconds;
    if (column < 0 || isMissing(cells[column]!)) return 0;
    const { header, decimal } = this.#dialect;
    const nanoseconds = parseNumber(cells[column]!, decimal) ?? -1;
    if (nanoseconds >= 0 && nanoseconds < 1e9) return Math.floor(nanoseconds / 1e6);
    const title = JSON.stringify(header.titles[column]);
    throw new MalformedInput(
      `expected nanoseconds in the column ${title}, got ${JSON.stringify(cells[column]!.slice(0, 100))}: add --ignore-column ${title} or --label-column ${title}`,
    );
  }

  /** Returns the value of a cell, or undefined if it is filtered. */
  #valueOf(cells: readonly string[], column: number): SampleValue | undefined {
    const { header, decimal } = this.#dialect;
    const text = cells[column]!;
    const number = parseNumber(text, decimal);
    if (Number.isNaN(number) && cells[this.#columns.nan]) return parseNanBits(cells[this.#columns.nan]!);
    if (number !== undefined || isMissing(text)) return number;
    if (isExportedHistogram(text)) return parseExportedHistogram(text);
    const words = header.knownExport?.words;
    if (words === undefined || isNumber(text)) throw notANumber(text, header.titles[column]!);
    return words.get(text.toLowerCase());
  }
}

function notOneInstant(time: string, zone: TimeZone, instants: number): MalformedInput {
  return new MalformedInput(
    `clocks in ${zone.name} show "${time}" ${instants === 0 ? "never" : "twice"}, because daylight saving time changes: save the times in UTC or with their offsets, or, if all have the same offset, give it with --timezone`,
  );
}

function conflict(time: string): MalformedInput {
  return new MalformedInput(
    `an earlier row has another value for the same series at "${time}": if the times have lost their seconds, save them in full; if a column that is numeric or ignored tells the series apart, name it with --label-column`,
  );
}
