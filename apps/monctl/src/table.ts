import { displayWidth } from "./text.ts";

/** A column of a table. */
export interface Column {
  title: string;
  /** The default is left. Numeric columns use right. */
  align?: "left" | "right";
}

/**
 * Formats rows as a table, with two spaces between columns and no trailing spaces. Returns "" if there are no rows. Cells are not
 * escaped, so pass untrusted strings through {@link printable} first. O(cells).
 *
 * @param rows - each row has one cell for each column
 * @param options - `headers: false` leaves the titles out; `styleHeader` changes the title line after it is laid out
 */
export function formatTable(
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
  options: { headers?: boolean; styleHeader?: (line: string) => string } = {},
): string {
  if (rows.length === 0) return "";
  const headers = options.headers ?? true;
  const titles = columns.map((column) => column.title);
  const widths = columns.map((column, index) =>
    rows.reduce(
      (widest, row) => Math.max(widest, displayWidth(row[index]!)),
      headers ? displayWidth(column.title) : 0,
    ),
  );
  const line = (cells: readonly string[]): string =>
    cells
      .map((cell, index) => pad(cell, widths[index]!, columns[index]!.align ?? "left"))
      .join("  ")
      .trimEnd();
  const styleHeader = options.styleHeader ?? ((text) => text);
  const lines = rows.map(line);
  if (headers) lines.unshift(styleHeader(line(titles)));
  return lines.map((text) => `${text}\n`).join("");
}

function pad(cell: string, width: number, align: "left" | "right"): string {
  const space = " ".repeat(Math.max(0, width - displayWidth(cell)));
  return align === "left" ? cell + space : space + cell;
}
