import { MalformedInput } from "@mon/prometheus/formats";
import { type DateOrder, dateOrders, type WrittenTime } from "./timestamps.ts";

/** A cell and its line number, for error messages. */
interface Example {
  readonly line: number;
  readonly cell: string;
}

const dayMs = 86_400_000;

/** Infers the order of day, month and year in a file. Unambiguous dates decide how one such as `03/04/2026` is read. */
export class DateOrderEvidence {
  /** For each order that is ruled out, the first date that ruled it out. */
  readonly #excluded = new Map<DateOrder, Example>();
  /** A date that is ambiguous under the remaining orders, if there is one. */
  #doubt: (Example & { readonly readings: Partial<Record<DateOrder, number>> }) | undefined;
  readonly #nowMs: number;

  constructor(nowMs: number) {
    this.#nowMs = nowMs;
  }

  add({ shownMs }: WrittenTime, cell: string, line: number): void {
    if (typeof shownMs === "number") return;
    for (const order of dateOrders) {
      const ms = shownMs[order];
      // With a two-digit year, most dates are also valid as ymd. That reading counts only if it lies within the past ten years.
      const isPossible =
        ms !== undefined &&
        (order !== "ymd" || (ms <= this.#nowMs + dayMs && ms > this.#nowMs - 3_650 * dayMs));
      if (!isPossible && !this.#excluded.has(order)) this.#excluded.set(order, { line, cell });
    }
    if (this.#doubt === undefined || this.#differing(this.#doubt.readings).length < 2)
      this.#doubt = { line, cell, readings: shownMs };
  }

  /** Returns the order. @throws {MalformedInput} if the dates contradict each other or remain ambiguous */
  decide(): DateOrder {
    const possible = dateOrders.filter((order) => !this.#excluded.has(order));
    if (possible.length === 0) {
      const [notDayFirst, notMonthFirst] = [this.#excluded.get("dmy")!, this.#excluded.get("mdy")!];
      throw new MalformedInput(
        `line ${notMonthFirst.line} has the day first in "${notMonthFirst.cell}", and line ${notDayFirst.line} the month in "${notDayFirst.cell}": use one order in the whole file`,
      );
    }
    const doubt = this.#doubt;
    const differing = doubt === undefined ? [] : this.#differing(doubt.readings);
    if (doubt === undefined || differing.length < 2) return possible[0]!;
    // Every locale that writes dates with dots and the year last puts the day first.
    if (/^\d+\.\s?\d+\./.test(doubt.cell) && possible[0] === "dmy") return "dmy";
    const readings = differing.map(
      (order) => `${new Date(doubt.readings[order]!).toISOString().slice(0, 10)} (--date-order ${order})`,
    );
    throw new MalformedInput(
      `line ${doubt.line}: "${doubt.cell}" may be ${readings.join(" or ")}, and no other date tells: add one of these options`,
    );
  }

  /** The orders that are still possible, one for each distinct reading. */
  #differing(readings: Partial<Record<DateOrder, number>>): DateOrder[] {
    const possible = dateOrders.filter((order) => !this.#excluded.has(order));
    return possible.filter(
      (order) => possible.find((other) => readings[other] === readings[order]) === order,
    );
  }
}
