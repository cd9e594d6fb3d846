/**
 * Where a spreadsheet would start a cell with a formula. Depending on its locale it also splits a line at semicolons and tabs, even
 * between quotes.
 */
const formulaStart = /(^|[;\t\r\n])(?=[\s"]*[=+\-@＝＋－＠])/g;

/**
 * Writes one line of CSV as RFC 4180 has it: quoted where needed, quotes doubled, CRLF at the end. A string that a spreadsheet would
 * evaluate gets a leading apostrophe, which marks it as text. Numbers are never changed.
 */
export function csvLine(fields: readonly (string | number)[]): string {
  return `${fields.map(csvField).join(",")}\r\n`;
}

function csvField(field: string | number): string {
  const text = typeof field === "number" ? String(field) : field.replace(formulaStart, "$1'");
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
