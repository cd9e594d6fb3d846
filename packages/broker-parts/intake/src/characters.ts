/** Character classes, one bit each: whether a byte may be the first or a later character of each kind of name. */
const hostFirst = 1;
const hostRest = 2;
const nameFirst = 4;
const nameRest = 8;
const labelFirst = 16;
const labelRest = 32;
const otelFirst = 64;
const otelRest = 128;

const classes = new Uint8Array(256);
const anywhere = hostRest | nameRest | labelRest | otelRest;
mark("AZ", anywhere | hostFirst | nameFirst | labelFirst | otelFirst);
mark("az", anywhere | hostFirst | nameFirst | labelFirst | otelFirst);
mark("09", anywhere | hostFirst);
mark("__", anywhere | nameFirst | labelFirst);
mark("::", nameFirst | nameRest);
mark("..", hostRest | otelRest);
mark("--", hostRest | otelRest);
mark("//", otelRest);

function mark(range: string, bits: number): void {
  for (let code = range.charCodeAt(0); code <= range.charCodeAt(1); code++) classes[code]! |= bits;
}

const underscore = 0x5f;

/** Maximum length of a host id. */
export const hostIdBytesMax = 128;

/** Whether bytes are a host id: `[A-Za-z0-9][A-Za-z0-9._-]{0,127}`. */
export function isHostId(bytes: Uint8Array, start: number, end: number): boolean {
  return end - start <= hostIdBytesMax && isWord(bytes, start, end, hostFirst, hostRest);
}

/**
 * Whether the bytes are a valid metric name: `[a-zA-Z_:][a-zA-Z0-9_:]*`. The length is not checked.
 *
 * @param checked - the length of a prefix that is already known to be valid
 */
export function isMetricName(bytes: Uint8Array, start: number, end: number, checked = 0): boolean {
  if (checked === 0) return isWord(bytes, start, end, nameFirst, nameRest);
  return start + checked === end || isWord(bytes, start + checked, end, nameRest, nameRest);
}

/** Whether the bytes are a valid label name: `[a-zA-Z_][a-zA-Z0-9_]*`, not beginning with `__`. The length is not checked. */
export function isLabelName(bytes: Uint8Array, start: number, end: number): boolean {
  if (bytes[start] === underscore && bytes[start + 1] === underscore && end - start > 1) return false;
  return isWord(bytes, start, end, labelFirst, labelRest);
}

/** Whether the bytes are a valid OpenTelemetry metric or attribute name: `[a-zA-Z][a-zA-Z0-9_./-]*`. */
export function isOpenTelemetryName(bytes: Uint8Array, start: number, end: number): boolean {
  return isWord(bytes, start, end, otelFirst, otelRest);
}

function isWord(bytes: Uint8Array, start: number, end: number, first: number, rest: number): boolean {
  if (start >= end || (classes[bytes[start]!]! & first) === 0) return false;
  for (let i = start + 1; i < end; i++) if ((classes[bytes[i]!]! & rest) === 0) return false;
  return true;
}

/** Whether two ranges of `bytes` are equal. Compares from the end, because names in one report often share a prefix. */
export function isSameText(
  bytes: Uint8Array,
  startA: number,
  endA: number,
  startB: number,
  endB: number,
): boolean {
  if (endA - startA !== endB - startB) return false;
  let a = endA;
  let b = endB;
  while (a > startA) if (bytes[--a] !== bytes[--b]) return false;
  return true;
}

/** Decodes bytes that are known to be ASCII. */
export function asciiText(bytes: Uint8Array, start: number, end: number): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString("latin1");
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Decodes UTF-8. Invalid sequences become U+FFFD. */
export function utf8Text(bytes: Uint8Array, start: number, end: number): string {
  for (let i = start; i < end; i++) if (bytes[i]! >= 0x80) return decoder.decode(bytes.subarray(start, end));
  return asciiText(bytes, start, end);
}

const strictDecoder = new TextDecoder("utf-8", { fatal: true });

/** Whether bytes are UTF-8. O(bytes); no allocation for ASCII. */
export function isUtf8(bytes: Uint8Array, start: number, end: number): boolean {
  let i = start;
  while (i < end && bytes[i]! < 0x80) i++;
  if (i === end) return true;
  try {
    strictDecoder.decode(bytes.subarray(i, end));
    return true;
  } catch {
    // The decoder throws only for invalid UTF-8.
    return false;
  }
}
