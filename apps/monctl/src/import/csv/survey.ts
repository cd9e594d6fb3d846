import { MalformedInput } from "@mon/prometheus/formats";
import type { Role } from "./columns.ts";
import { DateOrderEvidence } from "./date-order.ts";
import type { CsvHeader } from "./header.ts";
import { DecimalEvidence, type DecimalMark, hasUnit, isMissing, notANumber } from "./numbers.ts";
import type { CsvRecord } from "./records.ts";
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

/** Scans all rows of a file to resolve what a single cell cannot: the column roles, the decimal mark and the date order. */
export class CsvSurvey {
  /** Whether any timestamp has no zone. */
  hasLocalTimes = false;
  /** The number of rows without a value. */
  emptyRows = 0;
  readonly #header: CsvHeader;
  readonly #roles: readonly Role[];
  readonly #columns: ReadonlyMap<number, ColumnEvidence>;
  readonly #dates: DateOrderEvidence;
  #lastTime: string | undefined;

  constructor(header: CsvHeader, roles: readonly Role[], nowMs: number) {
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
    const { titles, delimiter } = this.#header;
    const time = timeCellOf(this.#header, cells);
    if (time !== this.#lastTime) {
      const written = parseTime(time);
      if (written === undefined) throw notATime(time);
      this.#dates.add(written, time, line);
      this.hasLocalTimes ||= written.offsetMs === undefined;
      this.#lastTime = time;
    }
    if (cells.length < titles.length || cells.findLastIndex((cell) => cell !== "") >= titles.length) {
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
      const cell = cells[column]!;
      if (isMissing(cell)) continue;
      if (titles[column] === "")
        throw new MalformedInput(`column ${column + 1} has "${cell.slice(0, 100)}", but no title`);
      if (evidence.decimals.add(cell, line)) hasValue = evidence.hasNumber = true;
      else if (this.#roles[column] === "value") throw notANumber(cell, titles[column]!);
      else evidence.text ??= { line, cell };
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
      throw new MalformedInput(
        `line ${text.line}: ${notANumber(text.cell, title).message}; if the column is a label, add --label-column ${JSON.stringify(title)}`,
      );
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
