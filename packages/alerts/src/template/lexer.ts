import { TemplateError } from "./template-error.ts";

/** A token inside an action of Go's `text/template`. */
export interface Token {
  readonly type:
    | "assign"
    | "character"
    | "close"
    | "comma"
    | "declare"
    | "dot"
    | "end"
    | "field"
    | "identifier"
    | "number"
    | "open"
    | "pipe"
    | "space"
    | "string"
    | "variable";
  readonly text: string;
}

/** Literal text between actions, or the tokens of one action. */
export type Part = { readonly text: string } | { readonly tokens: readonly Token[] };

const patterns: readonly (readonly [Token["type"], RegExp])[] = [
  ["space", /\s+/y],
  ["string", /"(?:[^"\\\n]|\\[^\n])*"|`[^`]*`/y],
  ["character", /'(?:[^'\\\n]|\\[^\n])+'/y],
  [
    "number",
    /[+-]?(?:0[xX][\da-fA-F_]+|0[bB][01_]+|0[oO][0-7_]+|(?:\d[\d_]*(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)/y,
  ],
  ["field", /\.[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ["dot", /\./y],
  ["variable", /\$[\p{L}\p{Nd}_]*/uy],
  ["identifier", /[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ["declare", /:=/y],
  ["assign", /=/y],
  ["pipe", /\|/y],
  ["open", /\(/y],
  ["close", /\)/y],
  ["comma", /,/y],
];

/** What may follow a name or a number without a space. */
const terminator = /^(?:$|[\s.,|:)(=]|-?\}\})/;
const named: ReadonlySet<Token["type"]> = new Set(["field", "identifier", "variable"]);

/** Splits a template into literal text and actions. `{{-` and `-}}` trim the adjacent whitespace. @throws {TemplateError} */
export function* lex(template: string): Generator<Part, void, void> {
  let position = 0;
  let isTrimmed = false;
  while (position < template.length) {
    const open = template.indexOf("{{", position);
    let text = template.slice(position, open < 0 ? undefined : open);
    if (isTrimmed) text = text.trimStart();
    if (open < 0) {
      if (text !== "") yield { text };
      return;
    }
    const trimsBefore = /^\{\{-\s/.test(template.slice(open, open + 4));
    if (trimsBefore) text = text.trimEnd();
    if (text !== "") yield { text };
    const start = open + (trimsBefore ? 3 : 2);
    const comment = /^\s*\/\*/.exec(template.slice(start));
    if (comment !== null) {
      const end = template.indexOf("*/", start + comment[0].length);
      if (end < 0) throw new TemplateError("unclosed comment");
      const close = /^(?:\s+-)?\}\}/.exec(template.slice(end + 2));
      if (close === null) throw new TemplateError("comment ends before closing delimiter");
      position = end + 2 + close[0].length;
      isTrimmed = close[0].length > 2;
      continue;
    }
    const action = lexAction(template, start);
    ({ end: position, isTrimmed } = action);
    yield { tokens: action.tokens };
  }
}

function lexAction(template: string, start: number): { tokens: Token[]; end: number; isTrimmed: boolean } {
  const tokens: Token[] = [];
  let position = start;
  while (position < template.length) {
    const close = /^(?:\s+-)?\}\}/.exec(template.slice(position, position + 64));
    if (close !== null) {
      tokens.push({ type: "end", text: "}}" });
      return { tokens, end: position + close[0].length, isTrimmed: close[0].length > 2 };
    }
    const token = tokenAt(template, position);
    position += token.text.length;
    if (named.has(token.type) && !terminator.test(template.slice(position, position + 3))) {
      throw badCharacter(template, position);
    }
    tokens.push(token);
  }
  throw new TemplateError("unclosed action");
}

function tokenAt(template: string, position: number): Token {
  for (const [type, pattern] of patterns) {
    pattern.lastIndex = position;
    const text = pattern.exec(template)?.[0];
    if (text !== undefined) return { type, text };
  }
  const character = template[position]!;
  if (`"'\``.includes(character)) {
    throw new TemplateError(`unterminated ${character === "'" ? "character constant" : "quoted string"}`);
  }
  throw badCharacter(template, position);
}

function badCharacter(template: string, position: number): TemplateError {
  const codePoint = template.codePointAt(position)!;
  const code = codePoint.toString(16).toUpperCase().padStart(4, "0");
  return new TemplateError(`bad character U+${code} '${String.fromCodePoint(codePoint)}'`);
}
