import { explainYamlError, parseYaml, stringScalars, textOf } from "@mon/config-file/internal";
import { type ListedHost, readHostList } from "@mon/hostmgr/hosts";
import type { AddressRefusal, HostListProblem } from "@mon/hostmgr/internal";
import { type Document, isNode, isSeq } from "yaml";

/** An invalid part of a file of hosts. */
export interface HostFileProblem extends HostListProblem {
  /** The line of the problem; undefined for JSON files larger than 1 MiB. */
  readonly line: number | undefined;
}

/** The content of a file of hosts. */
export interface HostFileReading {
  readonly hosts: readonly ListedHost[];
  /** The first hundred problems. */
  readonly problems: readonly HostFileProblem[];
  /** How many problems there are. */
  readonly problemCount: number;
}

/** The size limit for YAML, whose parsing blocks the event loop for several hundred milliseconds per megabyte. */
const yamlBytesMax = 1_048_576;

/**
 * Reads a file of hosts in JSON or YAML. Numbers and booleans are read as strings. Invalid labels, targets and entries are
 * skipped. If the file is not a list, the result has no hosts.
 *
 * @param refusalOf - as in {@link readHostList}
 * @throws {EncodingError} for an encoding other than UTF-8
 */
export function readHostFile(bytes: Uint8Array, refusalOf?: AddressRefusal): HostFileReading {
  const text = textOf(bytes);
  const isJson = /^\s*\[/.test(text);
  const json = isJson ? readJson(text, refusalOf) : undefined;
  if (json?.problemCount === 0) return json;
  // JSON is also YAML, and the YAML parser knows the lines of the problems.
  if (bytes.length <= yamlBytesMax) return readYaml(text, refusalOf);
  if (isJson) return readJson(withTexts(text), refusalOf);
  return invalid(`at most ${yamlBytesMax} bytes of YAML`, String(bytes.length));
}

function invalid(expected: string, value: string, line?: number): HostFileReading {
  return { hosts: [], problems: [{ path: [], expected, value, line }], problemCount: 1 };
}

function readJson(text: string, refusalOf: AddressRefusal | undefined): HostFileReading {
  try {
    const reading = readHostList(JSON.parse(text), refusalOf);
    return { ...reading, problems: reading.problems.map((problem) => ({ ...problem, line: undefined })) };
  } catch (error) {
    return invalid("JSON", reasonOf(error));
  }
}

/** Puts quotes around the numbers and booleans in JSON. */
function withTexts(json: string): string {
  const parts: string[] = [];
  let end = 0;
  for (const { 0: scalar, index } of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*|true|false/g)) {
    if (scalar.startsWith('"')) continue;
    parts.push(json.slice(end, index), `"${scalar}"`);
    end = index + scalar.length;
  }
  return parts.join("") + json.slice(end);
}

function readYaml(text: string, refusalOf: AddressRefusal | undefined): HostFileReading {
  const { document, lines } = parseYaml(text, stringScalars);
  const lineOf = (offset: number): number => lines.linePos(offset).line;
  const broken = document.errors.find(({ code }) => code !== "DUPLICATE_KEY");
  if (broken !== undefined) {
    const reason = explainYamlError(text, lines, broken);
    return invalid("YAML", reason.value, reason.line);
  }
  let value: unknown;
  try {
    value = document.toJS();
  } catch (error) {
    // The aliases expand to too many values.
    return invalid("YAML", reasonOf(error));
  }
  const ambiguous = ambiguousEntries(document);
  if (Array.isArray(value)) for (const index of ambiguous) value[index] = { targets: [] };
  const { hosts, problems, problemCount } = readHostList(value, refusalOf);
  const all = [
    ...ambiguous.map((index) => ({
      path: [index],
      expected: "each name once",
      value: "the same name twice",
    })),
    ...problems,
  ].map((problem) => ({ ...problem, line: lineOf(offsetOf(document, problem.path)) }));
  return {
    hosts,
    problems: all.sort((a, b) => a.line - b.line),
    problemCount: problemCount + ambiguous.length,
  };
}

/** Returns the indexes of the entries with a duplicate key, whose meaning is ambiguous. O(entries + errors). */
function ambiguousEntries({ contents, errors }: Document.Parsed): number[] {
  if (!isSeq(contents)) return [];
  const ends = contents.items.map((entry) => (isNode(entry) ? (entry.range?.[2] ?? 0) : 0));
  const indexes = new Set<number>();
  let index = 0;
  // Entries and errors are both in the order of the text.
  for (const { pos } of errors) {
    while (index < ends.length && pos[0] >= ends[index]!) index++;
    indexes.add(index);
  }
  return [...indexes];
}

/** Returns the offset in the text of the deepest node along a path that exists. */
function offsetOf(document: Document, path: HostListProblem["path"]): number {
  for (let length = path.length; length > 0; length--) {
    const node = document.getIn(path.slice(0, length), true);
    if (isNode(node) && node.range) return node.range[0];
  }
  return 0;
}

/** A problem as one line of text, with its place in the file. */
export function hostFileProblemText({ line, path: [entry], expected, value }: HostFileProblem): string {
  const place =
    line !== undefined ? `line ${line}: ` : entry !== undefined ? `entry ${Number(entry) + 1}: ` : "";
  return `${place}expected ${expected}, got ${value}`;
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
