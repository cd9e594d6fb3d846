import { MalformedInput } from "@mon/prometheus/formats";

export type DecimalMark = "point" | "comma";

/** The integer part may have separators: the other mark, spaces or apostrophes. Groups have three digits, or are Indian-style. */
const patterns: Readonly<Record<DecimalMark, RegExp>> = {
  point:
    /^[+-]?(?:(?:\d+|[1-9]\d{0,2}(?:[,\s'’]\d{3})+|[1-9]\d?(?:,\d\d)+,\d{3})(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i,
  comma: /^[+-]?(?:(?:\d+|[1-9]\d{0,2}(?:[.\s'’]\d{3})+)(?:,\d+)?|,\d+)(?:e[+-]?\d+)?$/i,
};
const separators: Readonly<Record<DecimalMark, RegExp>> = { point: /[,\s'’]/g, comma: /[.\s'’]/g };

/** Whether a cell marks a missing value, as spreadsheets, Grafana, Home Assistant, R and databases write it. */
export function isMissing(cell: string): boolean {
  return /^(?:|[-–—]|#?n\/?a|null|none|undefined|unavailable|unknown|\\N)$/i.test(cell.trim());
}

/** Parses a number. @returns undefined if the cell is not a number with this decimal mark */
export function parseNumber(cell: string, mark: DecimalMark): number | undefined {
  if (/^-?\d+$/.test(cell)) return Number(cell);
  const text = cell
    .trim()
    .replace("−", "-")
    .replace(/^\((\d.*)\)$/, "-$1");
  if (patterns[mark].test(text)) {
    const number = Number(text.replace(separators[mark], "").replace(",", "."));
    return Number.isFinite(number) ? number : undefined;
  }
  if (/^[+-]?(inf|infinity|∞)$/i.test(text))
    return text[0] === "-" ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  return /^nan$/i.test(text) ? Number.NaN : undefined;
}

/** Whether a cell is a number with either mark. */
export function isNumber(cell: string): boolean {
  return (parseNumber(cell, "point") ?? parseNumber(cell, "comma")) !== undefined;
}

/** Whether a cell is a number with a unit or a currency, such as `12.5%`, `3 GiB` or `$4`. */
export function hasUnit(cell: string): boolean {
  const [, before, number = "", after] =
    /^(-?\p{Sc}\s?)?([-+−]?\d[\d.,\s]*?)\s?([%‰°\p{Sc}][CF]?|\p{L}{1,5}(?:\/\p{L}+)?)?$/u.exec(cell) ?? [];
  return (before ?? after) !== undefined && isNumber(number);
}

/** The error for a cell that should be a number. */
export function notANumber(cell: string, title: string): MalformedInput {
  const remedy = hasUnit(cell) ? ": save the values without formatting, so that they have no units" : "";
  return new MalformedInput(
    `expected a number in the column ${JSON.stringify(title)}, got ${JSON.stringify(cell.slice(0, 100))}${remedy}`,
  );
}

/** A cell and its line number, for error messages. */
interface Example {
  readonly line: number;
  readonly cell: string;
}

/** Infers the decimal mark of a column. Unambiguous numbers decide how one such as `1,234` is read. */
export class DecimalEvidence {
  /** For each mark, the first number that is valid only with that decimal mark. */
  readonly #proofs: Partial<Record<DecimalMark, Example>> = {};
  /** For each mark, the first ambiguous number, in which it may be either the decimal mark or a thousands separator. */
  readonly #doubts: Partial<Record<DecimalMark, Example>> = {};

  /** @returns whether the cell is a number */
  add(cell: string, line: number): boolean {
    const [point, comma] = [parseNumber(cell, "point"), parseNumber(cell, "comma")];
    if (point === undefined && comma === undefined) return false;
    if (point === undefined || comma === undefined)
      this.#proofs[point === undefined ? "comma" : "point"] ??= { line, cell };
    else if (!Object.is(point, comma))
      this.#doubts[cell.includes(",") ? "comma" : "point"] ??= { line, cell };
    return true;
  }

  /**
   * Returns the decimal mark that the columns share.
   *
   * @param delimiter - in a comma-separated file, a point is the decimal mark unless a number proves otherwise
   * @throws {MalformedInput} if the numbers contradict each other or remain ambiguous
   */
  static decide(columns: readonly DecimalEvidence[], delimiter: string): DecimalMark {
    const first = (pick: (column: DecimalEvidence) => Example | undefined): Example | undefined =>
      columns.map(pick).find((example) => example !== undefined);
    const [point, comma] = [first((column) => column.#proofs.point), first((column) => column.#proofs.comma)];
    if (point !== undefined && comma !== undefined)
      throw new MalformedInput(
        `line ${point.line} has a decimal point in "${point.cell}", and line ${comma.line} a decimal comma in "${comma.cell}": use one of them in the whole file`,
      );
    if (comma !== undefined) return "comma";
    const withPoint = first((column) => column.#doubts.point);
    const doubt = withPoint ?? first((column) => column.#doubts.comma);
    if (point !== undefined || doubt === undefined || (delimiter === "," && withPoint !== undefined))
      return "point";
    const readings = (["point", "comma"] as const).map(
      (mark) => `${parseNumber(doubt.cell, mark)} (--decimal ${mark})`,
    );
    throw new MalformedInput(
      `line ${doubt.line}: "${doubt.cell}" may be ${readings.join(" or ")}, and no other number tells: add one of these options`,
    );
  }
}
