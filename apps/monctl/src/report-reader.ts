import type { JsonValue } from "@bufbuild/protobuf";
import { EncodingError, textOf } from "@mon/config-file/internal";
import { LineSplitter, MalformedInput } from "@mon/prometheus/formats";
import { MonctlError } from "./errors.ts";
import { type ReadReport, reportFromJson } from "./json-report.ts";

/** The largest JSON document, and the longest line of NDJSON. */
const documentBytesMax = 64 * 1024 * 1024;

const lineEnd = 0x0a;

/**
 * Reads reports in protobuf's JSON form. The input is either NDJSON, or one document that is a report, an array of reports or
 * `{"reports": […]}`. It is NDJSON if its first line is valid JSON. NDJSON is streamed and may have any length, while a document
 * is limited to 64 MiB.
 *
 * For an invalid line or sample it yields the position and the reason, and continues.
 *
 * @throws {MonctlError} MONCTL_FAILURE if the input is not JSON at all, does not start as UTF-8, or is too large
 */
export async function* readReports(input: AsyncIterable<Uint8Array>): AsyncGenerator<ReadReport> {
  const lines = readLines(input);
  let number = 0;
  let first = true;
  for await (const bytes of lines) {
    const place = `line ${++number}`;
    let line: string;
    try {
      line = textOf(bytes, number);
    } catch (error) {
      if (first) throw encodingFailure(error);
      yield { place, message: (error as Error).message };
      continue;
    }
    if (line.trim() === "") continue;
    const value = parseJson(line);
    if (value !== undefined) yield* reportsIn(value, place);
    else if (first) return yield* reportsInDocument(await restOf(bytes, lines));
    else yield { place, message: "this line is not a report in JSON" };
    first = false;
  }
}

function* reportsInDocument(text: string): Generator<ReadReport> {
  try {
    yield* reportsIn(JSON.parse(text) as JsonValue, "document");
  } catch (error) {
    throw new MonctlError(
      "MONCTL_FAILURE",
      `the reports are neither JSON nor NDJSON: ${(error as Error).message}`,
      {
        hint: `a line looks like {"hostId":"web-1","time":"2026-11-23T17:26:00Z","samples":[{"name":"up","value":1}]}`,
        cause: error,
      },
    );
  }
}

function* reportsIn(value: JsonValue, place: string): Generator<ReadReport> {
  const list = reportList(value);
  if (list === undefined) yield* reportFromJson(value, place);
  else for (const [index, item] of list.entries()) yield* reportFromJson(item, `${place}, reports[${index}]`);
}

function reportList(value: JsonValue): JsonValue[] | undefined {
  if (Array.isArray(value)) return value;
  const isObject = typeof value === "object" && value !== null;
  return isObject && Array.isArray(value.reports) ? value.reports : undefined;
}

function parseJson(text: string): JsonValue | undefined {
  try {
    return JSON.parse(text) as JsonValue;
  } catch {
    // The caller decides whether this is an invalid line or the start of a multi-line document.
    return undefined;
  }
}

/** Splits bytes into lines. That is safe before decoding, because no multi-byte UTF-8 character contains the byte of LF. */
async function* readLines(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const splitter = new LineSplitter(documentBytesMax);
  try {
    for await (const chunk of input) yield* splitter.push(Buffer.from(chunk));
  } catch (error) {
    throw error instanceof MalformedInput ? tooLarge() : error;
  }
  yield* splitter.end();
}

/** Joins the first line and all remaining lines into one string. */
async function restOf(first: Uint8Array, lines: AsyncGenerator<Uint8Array>): Promise<string> {
  const parts = [first];
  let size = first.length;
  for await (const line of lines) {
    size += line.length + 1;
    if (size > documentBytesMax) throw tooLarge();
    parts.push(Uint8Array.of(lineEnd), line);
  }
  try {
    return textOf(Buffer.concat(parts));
  } catch (error) {
    throw encodingFailure(error);
  }
}

function tooLarge(): MonctlError {
  return new MonctlError("MONCTL_FAILURE", `the document has more than ${documentBytesMax} bytes`, {
    hint: "write NDJSON, one report a line",
  });
}

function encodingFailure(error: unknown): unknown {
  if (!(error instanceof EncodingError)) return error;
  const { found, hint } = error;
  return new MonctlError("MONCTL_FAILURE", `expected reports in UTF-8, got ${found}`, { hint, cause: error });
}
