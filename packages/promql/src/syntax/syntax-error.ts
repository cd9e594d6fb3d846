import { closestNames } from "@mon/base/internal";
import { excerptOf } from "@mon/store/internal";
import { invalidAt, type PromqlError } from "../errors.ts";
import { signatures } from "./signatures.ts";

/** Maximum nesting depth. Expressions are walked recursively, and the grammar's parser fails at about 300 operators. */
export const levelsMax = 250;

export function tooManyLevels(text: string, offset: number): PromqlError {
  return invalidAt(text, offset, `the expression has more than ${levelsMax} levels: split it`);
}

/** Splits a query roughly into tokens. A string that is not closed ends with its line. */
export const tokenPattern: RegExp =
  /"[^\\"\n]*(?:\\.[^\\"\n]*)*"?|'[^\\'\n]*(?:\\.[^\\'\n]*)*'?|`[^`]*(?:`|$)|#.*|[\w:.]+|[=!<>]=|[=!]~|&&|\|\||\s+|[\s\S]/g;

const closing: Readonly<Record<string, string>> = { "(": ")", "[": "]", "{": "}" };
const bracketNames: Readonly<Record<string, string>> = {
  "(": "left parenthesis",
  "[": "left bracket",
  "{": "left brace",
};

/** Operators from other languages, each with its PromQL equivalent. */
const foreignOperators: Readonly<Record<string, string>> = {
  "&&": "and",
  "||": "or",
  "=": "==",
  "!": "unless",
  "<>": "!=",
};

/**
 * Creates a readable error for a parse failure. The parser reports only an offset, so this scans the tokens to find the
 * cause.
 */
export function syntaxError(text: string, offset: number): PromqlError {
  const open: { bracket: string; offset: number }[] = [];
  let operators = 0;
  let word: { text: string; offset: number } | undefined;
  for (const { 0: token, index } of text.matchAll(tokenPattern)) {
    const quote = /^["'`]/.exec(token)?.[0];
    if (quote !== undefined && (token.length === 1 || !token.endsWith(quote))) {
      return invalidAt(text, index, `unterminated quoted string: it needs a closing ${quote}`);
    }
    if (index >= offset) {
      if (operators + open.length > levelsMax) return tooManyLevels(text, index);
      return unexpectedToken(text, { token, offset: index, word, open: open.at(-1) });
    }
    if (/^(?:\s|#)/.test(token)) continue;
    if (token in closing) open.push({ bracket: token, offset: index });
    else if (closing[open.at(-1)?.bracket ?? ""] === token) open.pop();
    else if (/^(?:[-+*/%^<>=!]|and$|or$|unless$)/i.test(token)) operators++;
    word = /^[a-zA-Z_:]/.test(token) ? { text: token, offset: index } : undefined;
  }
  const unclosed = open.at(-1);
  return unclosed === undefined
    ? invalidAt(
        text,
        text.length,
        text.trim() === "" ? "no expression found in input" : "unexpected end of input",
      )
    : invalidAt(
        text,
        unclosed.offset,
        `unclosed ${bracketNames[unclosed.bracket]}: it needs a closing ${closing[unclosed.bracket]}`,
      );
}

interface Unexpected {
  readonly token: string;
  readonly offset: number;
  /** The identifier directly before the token, if any. */
  readonly word: { readonly text: string; readonly offset: number } | undefined;
  /** The innermost bracket that is open. */
  readonly open: { readonly bracket: string; readonly offset: number } | undefined;
}

function unexpectedToken(text: string, { token, offset, word, open }: Unexpected): PromqlError {
  if (token === "(" && word !== undefined && !signatures.has(word.text)) return unknownFunction(text, word);
  const instead = open?.bracket === "{" ? undefined : foreignOperators[token];
  const needed = open !== undefined && /^[)\]}]$/.test(token) ? closing[open.bracket] : undefined;
  const remedy =
    instead !== undefined
      ? `: PromQL writes ${instead}`
      : needed !== undefined && needed !== token
        ? `: the ${bracketNames[open!.bracket]} before it needs a closing ${needed}`
        : "";
  return invalidAt(text, offset, `unexpected ${JSON.stringify(excerptOf(token))}${remedy}`);
}

/** Functions of newer Prometheus versions that are not supported. */
const newerFunctions: ReadonlySet<string> = new Set(["info", "max_of", "min_of", "start_timestamp"]);

/** Creates the error for syntax of a newer Prometheus version that is not supported. */
export function newerSyntaxError(
  text: string,
  name: { readonly text: string; readonly offset: number },
): PromqlError {
  return invalidAt(text, name.offset, `${name.text} is not supported: it is newer than Prometheus 2.42`);
}

/** Creates the error for a call of an unknown or unsupported function. */
export function unknownFunction(
  text: string,
  name: { readonly text: string; readonly offset: number },
): PromqlError {
  if (newerFunctions.has(name.text)) return newerSyntaxError(text, { ...name, text: `${name.text}()` });
  const [similar] = closestNames(name.text, signatures.keys());
  return invalidAt(
    text,
    name.offset,
    `unknown function with name ${JSON.stringify(name.text)}${similar === undefined ? "" : `: did you mean ${similar}()?`}`,
  );
}
