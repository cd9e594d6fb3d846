/**
 * YAML as Go programs such as Prometheus read it.
 *
 * @packageDocumentation
 */
import {
  Composer,
  type Document,
  type DocumentOptions,
  isScalar,
  Lexer,
  type LineCounter,
  type ParseOptions,
  Parser,
  parse,
  type SchemaOptions,
  visit,
  type YAMLError,
  YAMLParseError,
} from "yaml";

/** The options of the package `yaml`. Errors are never prettified: `lineCounter` converts their offsets to lines. */
export type YamlOptions = Pick<ParseOptions, "uniqueKeys"> &
  Pick<DocumentOptions, "version"> &
  SchemaOptions & { readonly lineCounter: LineCounter };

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
export function parseYaml(text: string, options: YamlOptions): Document.Parsed {
  const parser = new Parser(options.lineCounter.addNewLine);
  options.lineCounter.addNewLine(0);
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
  return document;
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
