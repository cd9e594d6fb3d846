/**
 * Matches the positions at which a spreadsheet would see the start of a formula. Depending on its locale, a spreadsheet also
 * splits a line at semicolons and tabs, even inside quotes.
 */
const formulaStart = /(^|[;\t\r\n])(?=[\s"]*[=+\-@＝＋－＠])/g;

/**
 * Formats one line of CSV according to RFC 4180: quoted where needed, quotes doubled, CRLF at the end. A string that a spreadsheet
 * would evaluate gets a leading apostrophe, which marks it as text. Numbers are never changed.
 */
export function csvLine(fields: readonly (string | number)[]): string {
  return `${fields.map(csvField).join(",")}\r\n`;
}

function csvField(field: string | number): string {
  const text = typeof field === "number" ? String(field) : field.replace(formulaStart, "$1'");
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
