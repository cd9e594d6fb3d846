/**
 * YAML as Go programs such as Prometheus read it.
 *
 * @packageDocumentation
 */
import { InvalidInputError } from "@mon/base/internal";
import {
  Composer,
  type Document,
  isScalar,
  Lexer,
  LineCounter,
  type ParseOptions,
  Parser,
  parse,
  type SchemaOptions,
  type ToJSOptions,
  visit,
  type YAMLError,
  YAMLParseError,
} from "yaml";
import { shownName } from "./shown-value.ts";

/** The options of the package `yaml`. */
export type YamlOptions = Pick<ParseOptions, "uniqueKeys"> & SchemaOptions;

/** The result of {@link parseYaml}. */
export interface ParsedYaml {
  readonly document: Document.Parsed;
  /** Converts the offsets in the document to lines. */
  readonly lines: LineCounter;
}

/** The options that read every scalar as a string or null, so that `1.10` keeps its spelling. */
export const stringScalars: YamlOptions = { schema: "failsafe", customTags: ["null"], merge: true };

/** Limits how far aliases can expand a file. Each entry may refer to the same few anchors. */
const aliasCountMax = 100_000;

/** Hard-to-see mistakes that often make YAML invalid. */
const oddities: readonly (readonly [pattern: RegExp, name: string])[] = [
  [/^[ -]*\t/m, "a tab before the text: indent it with spaces"],
  [/^[^#"'\n]*\u00a0/m, "a no-break space, U+00A0: type a usual one"],
  [/^```/m, "``` of Markdown: leave that line out"],
];

/**
 * Parses one YAML document. In addition to YAML 1.2, it accepts what libyaml and Go's YAML packages accept:
 *
 * - continuation lines of a quoted string, `[…]` or `{…}` at any indentation
 * - `\'` in a double-quoted string
 * - a comment directly after a closing quote or bracket
 * - empty documents before or after the one that has content
 *
 * A second document with content is an error. Never throws: problems are in the document's `errors`.
 */
export function parseYaml(text: string, options: YamlOptions = {}): ParsedYaml {
  const lines = new LineCounter();
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  function* tokens(): ReturnType<Parser["end"]> {
    for (const lexeme of createLexer().lex(text)) yield* parser.next(lexeme);
    yield* parser.end();
  }
  const documents = [...new Composer(options).compose(tokens(), true, text.length)];
  const [document = documents[0]!, second] = documents.filter((one) => !isEmpty(one));
  if (document.errors.length > 0) {
    document.errors = document.errors.filter((error) => !isTolerated(error, text));
    unescapeApostrophes(document, text);
  }
  if (second !== undefined) {
    const [start, end] = second.range;
    const message = "the file has a second document: remove the line --- or split the file";
    document.errors.push(new YAMLParseError([start, end], "MULTIPLE_DOCS", message));
  }
  return { document, lines };
}

/** Explains a syntax error. It prefers a hard-to-see mistake such as a tab, and never quotes the text, which may have a password. */
export function explainYamlError(
  text: string,
  lines: LineCounter,
  { pos, code, message }: YAMLError,
): { readonly line: number; readonly value: string } {
  const value =
    code === "RESOURCE_EXHAUSTION" ? "too deep a nesting" : `"${shownName(message.split(": ")[0]!)}"`;
  return oddityOf(text) ?? { line: lines.linePos(pos[0]).line, value };
}

/** Looks for a hard-to-see mistake in invalid YAML, such as a tab. Returns undefined if it finds none. */
export function oddityOf(text: string): { readonly line: number; readonly value: string } | undefined {
  for (const [pattern, value] of oddities) {
    const found = pattern.exec(text);
    if (found !== null) return { line: text.slice(0, found.index).split("\n").length, value };
  }
  return undefined;
}

/** Parses YAML into plain values, with {@link stringScalars}. @throws {InvalidInputError} */
export function yamlValueOf(text: string, options: Pick<ToJSOptions, "mapAsMap"> = {}): unknown {
  const { document, lines } = parseYaml(text, stringScalars);
  const [error] = document.errors;
  if (error !== undefined) {
    const { line, value } = explainYamlError(text, lines, error);
    throw new InvalidInputError(`invalid YAML on line ${line}: ${value}`);
  }
  try {
    return document.toJS({ ...options, maxAliasCount: aliasCountMax });
  } catch (cause) {
    throw new InvalidInputError(`invalid YAML: ${(cause as Error).message}`, { cause });
  }
}

/** The private members of `Lexer` that decide where a multi-line token ends. The version of `yaml` is pinned, and tests cover them. */
interface LexerInternals {
  /** The least indentation of a continuation line. */
  indentNext: number;
  parseQuotedScalar(): Generator<string, string | null>;
  parseFlowCollection(): Generator<string, string | null>;
}

/** Creates a lexer that ignores indentation inside quotes and brackets. `yaml` has no option for that. */
function createLexer(): Lexer {
  const lexer = new Lexer();
  const internals = lexer as unknown as LexerInternals;
  for (const step of ["parseQuotedScalar", "parseFlowCollection"] as const) {
    const original = internals[step].bind(internals);
    internals[step] = function* () {
      const { indentNext } = internals;
      internals.indentNext = 0;
      const next = yield* original();
      internals.indentNext = indentNext;
      return next;
    };
  }
  return lexer;
}

function isEmpty({ contents, errors }: Document.Parsed): boolean {
  return errors.length === 0 && (contents === null || contents.range[0] === contents.range[1]);
}

function isTolerated({ code, pos: [offset] }: YAMLError, text: string): boolean {
  if (code === "BAD_DQ_ESCAPE") return text.startsWith("\\'", offset);
  return code === "MISSING_CHAR" && offset > 0 && /^["'\]}]#/.test(text.slice(offset - 1, offset + 1));
}

function unescapeApostrophes(document: Document.Parsed, text: string): void {
  if (document.errors.length > 0) return;
  visit(document, (_, node) => {
    if (!isScalar(node) || node.type !== "QUOTE_DOUBLE") return;
    const written = text.slice(node.range![0], node.range![1]);
    if (!written.includes("\\'")) return;
    node.source = parse(written.replaceAll(/\\./gs, (pair) => (pair === "\\'" ? "'" : pair))) as string;
    node.value = node.source;
  });
}
