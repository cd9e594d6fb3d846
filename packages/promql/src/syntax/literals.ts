const unitsMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
  y: 31_536_000_000,
};

const durationPattern = /^(?:\d+(?:ms|[smhdwy]))+$/;

/** Parses a duration such as `1h30m` into milliseconds. Returns undefined if it is invalid. */
export function parseDuration(text: string): number | undefined {
  if (!durationPattern.test(text)) return undefined;
  let durationMs = 0;
  for (const [, count, unit] of text.matchAll(/(\d+)(ms|[smhdwy])/g)) {
    durationMs += Number(count) * unitsMs[unit!]!;
  }
  return durationMs;
}

/** Parses a number literal: decimal, octal, hexadecimal, `Inf`, `NaN`, or a duration, which is converted to seconds. */
export function parseNumber(text: string): number {
  const unsigned = text
    .replace(/^[+-]\s*/, "")
    .replaceAll("_", "")
    .toLowerCase();
  const sign = text.startsWith("-") ? -1 : 1;
  if (unsigned === "inf") return sign * Number.POSITIVE_INFINITY;
  if (unsigned === "nan") return Number.NaN;
  if (/^0[0-7]+$/.test(unsigned)) return sign * Number.parseInt(unsigned, 8);
  const durationMs = parseDuration(unsigned);
  return sign * (durationMs === undefined ? Number(unsigned) : durationMs / 1_000);
}

/**
 * Formats a number as Prometheus's API does: the shortest string that round-trips, with an exponent only for extreme
 * values.
 */
export function formatNumber(value: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (!Number.isFinite(value)) return value > 0 ? "+Inf" : "-Inf";
  if (Object.is(value, -0)) return "-0";
  const magnitude = Math.abs(value);
  const text = String(value);
  // JavaScript switches to an exponent at the same magnitudes as Prometheus, but does not pad it to two digits.
  return magnitude >= 1e-6 && magnitude < 1e21 ? text : text.replace(/e([+-])(\d)$/, "e$10$2");
}

/** Formats a number without an exponent, however long the result. `count_values` uses this for label values. */
export function formatDecimal(value: number): string {
  const text = formatNumber(value);
  const parts = /^(-?)(\d+)(?:\.(\d+))?e([+-]\d+)$/.exec(text);
  if (parts === null) return text;
  const [, sign, whole = "", fraction = "", exponent] = parts;
  const digits = whole + fraction;
  const point = whole.length + Number(exponent);
  return point <= 0 ? `${sign}0.${"0".repeat(-point)}${digits}` : `${sign}${digits.padEnd(point, "0")}`;
}

const escapes: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
  '"': '"',
  "'": "'",
};

const escapePattern =
  /\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-3][0-7]{2})|([\s\S])|$)/g;

/**
 * Unquotes a string literal, with Go's escape sequences. Backtick strings have no escapes.
 *
 * @throws {SyntaxError} for an unknown escape sequence, which the message names
 */
export function parseString(literal: string): string {
  const text = literal.slice(1, -1);
  if (literal.startsWith("`")) return text;
  if (!text.includes("\\")) return text;
  // \xNN and \NNN are UTF-8 bytes, so several of them may form one character.
  let bytes: number[] = [];
  let result = "";
  let end = 0;
  const flush = (): void => {
    if (bytes.length > 0) result += new TextDecoder().decode(Uint8Array.from(bytes));
    bytes = [];
  };
  for (const match of text.matchAll(escapePattern)) {
    const [whole, hex, short, long, octal, character] = match;
    if (match.index > end) {
      flush();
      result += text.slice(end, match.index);
    }
    end = match.index + whole.length;
    if (hex !== undefined || octal !== undefined) {
      bytes.push(hex === undefined ? Number.parseInt(octal!, 8) : Number.parseInt(hex, 16));
      continue;
    }
    flush();
    const codePoint = Number.parseInt(short ?? long ?? "", 16);
    const unescaped = Number.isNaN(codePoint) ? escapes[character ?? ""] : codePointText(codePoint);
    if (unescaped === undefined) throw new SyntaxError(`unknown escape sequence ${whole}`);
    result += unescaped;
  }
  flush();
  return result + text.slice(end);
}

function codePointText(codePoint: number): string | undefined {
  return codePoint > 0x10ffff || (codePoint >= 0xd800 && codePoint < 0xe000)
    ? undefined
    : String.fromCodePoint(codePoint);
}

/** Whether a label name can be written without quotes. */
export function isLabelName(text: string): boolean {
  return /^[a-zA-Z_][a-zA-Z0-9_]*$/.test(text);
}

/** Whether Prometheus 3 accepts a name for a metric or a label: any UTF-8 that is not empty. Invalid bytes decode to U+FFFD. */
export function isUtf8Name(text: string): boolean {
  return text !== "" && !text.includes("\ufffd");
}

/** Writes a label name as PromQL does, in quotes if it needs them. */
export function formatLabelName(name: string): string {
  return isLabelName(name) ? name : JSON.stringify(name);
}
