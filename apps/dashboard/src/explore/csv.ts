import { download } from "../ui/download.ts";

/** An absent value becomes an empty cell. A number that is not finite is written as in PromQL. */
export type CsvCell = string | number | null | undefined;

/** Writes rows as RFC 4180 specifies. A string that a spreadsheet would run as a formula gets a leading apostrophe. */
export function csvOf(rows: readonly (readonly CsvCell[])[]): string {
  return rows.map((row) => `${row.map(cellText).join(",")}\r\n`).join("");
}

function cellText(cell: CsvCell): string {
  if (cell === Number.POSITIVE_INFINITY) return "+Inf";
  if (typeof cell !== "string") return String(cell ?? "").replace("Infinity", "Inf");
  const text = /^(?:\s*[=+\-@]|[\t\r])/.test(cell) ? `'${cell}` : cell;
  // Spreadsheets in some locales split cells at semicolons.
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Makes the browser save a CSV file. Without the byte order mark, Excel would not read it as UTF-8. */
export function downloadCsv(name: string, text: string): void {
  download(`${name}.csv`, "text/csv", `\ufeff${text}`);
}
