import { isExportedHistogram } from "@mon/prometheus";
import { MalformedInput } from "@mon/prometheus/formats";
import { DateOrderEvidence } from "./date-order.ts";
import type { CsvHeader } from "./header.ts";
import { DecimalEvidence, type DecimalMark, hasUnit, isMissing, notANumber } from "./numbers.ts";
import type { CsvRecord } from "./records.ts";
import type { Role } from "./role.ts";
import type { TimeZone } from "./time-zone.ts";
import { type DateOrder, notATime, parseTime } from "./timestamps.ts";

/** What has been learned about a column from its cells so far. */
interface ColumnEvidence {
  readonly decimals: DecimalEvidence;
  hasNumber: boolean;
  /** The first cell that is neither a number nor missing. */
  text?: { readonly line: number; readonly cell: string };
}

/** The text of a row's timestamp. */
export function timeCellOf({ timeColumns: [date, clock] }: CsvHeader, cells: readonly string[]): string {
  const text = cells[date!] ?? "";
  return clock === undefined ? text : `${text} ${cells[clock] ?? ""}`;
}

/** Scans all rows of a table to resolve what a single cell cannot: the column roles, the decimal mark and the date order. */
export class CsvSurvey {
  /** Whether any timestamp has no zone. */
  hasLocalTimes = false;
  /** Whether any timestamp may be in the hour that is repeated when daylight saving time ends. */
  hasRepeatedTimes = false;
  /** The first value that is filtered for being text. */
  filteredText: ColumnEvidence["text"];
  /** The number of rows without a value. */
  emptyRows = 0;
  readonly #header: CsvHeader;
  readonly #roles: readonly Role[];
  readonly #columns: ReadonlyMap<number, ColumnEvidence>;
  readonly #dates: DateOrderEvidence;
  readonly #zone: TimeZone;
  #lastTime: string | undefined;

  constructor(header: CsvHeader, roles: readonly Role[], zone: TimeZone, nowMs: number) {
    this.#zone = zone;
    this.#header = header;
    this.#roles = roles;
    const columns = [...roles.keys()].filter(
      (column) => roles[column] === "value" || roles[column] === "undecided",
    );
    this.#columns = new Map(
      columns.map((column) => [column, { decimals: new DecimalEvidence(), hasNumber: false }]),
    );
    this.#dates = new DateOrderEvidence(nowMs);
  }

  /** @throws {MalformedInput} */
  add({ line, cells }: CsvRecord): void {
    const { titles, delimiter, knownExport } = this.#header;
    const time = timeCellOf(this.#header, cells);
    if (time !== this.#lastTime) {
      const written = parseTime(time);
      if (written === undefined) throw notATime(time);
      this.#dates.add(written, time, line);
      const { shownMs, offsetMs } = written;
      if (offsetMs === undefined) {
        const readings = typeof shownMs === "number" ? [shownMs] : Object.values(shownMs);
        this.hasLocalTimes = true;
        this.hasRepeatedTimes ||= readings.some((ms) => this.#zone.instantsOf(ms).length > 1);
      }
      this.#lastTime = time;
    }
    if (
      cells.length < (knownExport?.cellsMin ?? titles.length) ||
      cells.findLastIndex((cell) => cell !== "") >= titles.length
    ) {
      const remedy =
        delimiter === "," && cells.length > titles.length
          ? ": a cell with a comma, also a decimal one, needs quotes"
          : "";
      throw new MalformedInput(
        `expected ${titles.length} cells as in the header, got ${cells.length}${remedy}`,
      );
    }
    let hasValue = false;
    for (const [column, evidence] of this.#columns) {
      const cell = cells[column] ?? "";
      if (isMissing(cell)) continue;
      if (titles[column] === "")
        throw new MalformedInput(`column ${column + 1} has "${cell.slice(0, 100)}", but no title`);
      if (evidence.decimals.add(cell, line)) hasValue = evidence.hasNumber = true;
      else if (this.#roles[column] !== "value") evidence.text ??= { line, cell };
      else if (isExportedHistogram(cell)) hasValue = true;
      else if (knownExport?.words === undefined) throw notANumber(cell, titles[column]!);
      else if (knownExport.words.has(cell.toLowerCase())) hasValue = true;
      else this.filteredText ??= { line, cell };
    }
    if (!hasValue) this.emptyRows++;
  }

  /** Returns the roles with `undecided` resolved. @throws {MalformedInput} for a column that has both numbers and other text */
  roles(): Role[] {
    return this.#roles.map((role, column) => {
      if (role !== "undecided") return role;
      const { hasNumber, text } = this.#columns.get(column)!;
      if (text === undefined) return hasNumber ? "value" : "ignored";
      if (!hasNumber && !hasUnit(text.cell)) return "label";
      const title = this.#header.titles[column]!;
      const problem = `line ${text.line}: ${notANumber(text.cell, title).message}`;
      // Without its only column of numbers, the file would have no samples.
      const hasOther = [...this.#columns].some(([other, evidence]) => other !== column && evidence.hasNumber);
      const quoted = JSON.stringify(title);
      const remedy = hasOther
        ? `to leave the column out, add --ignore-column ${quoted}; if it is a label, add --label-column ${quoted}`
        : "correct or empty such cells";
      throw new MalformedInput(`${problem}; ${remedy}`);
    });
  }

  /** @throws {MalformedInput} */
  decimalMark(): DecimalMark {
    return DecimalEvidence.decide(
      Array.from(this.#columns.values(), ({ decimals }) => decimals),
      this.#header.delimiter,
    );
  }

  /** @throws {MalformedInput} */
  dateOrder(): DateOrder {
    return this.#dates.decide();
  }
}
