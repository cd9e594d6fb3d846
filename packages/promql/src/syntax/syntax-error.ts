import { closestNames } from "@mon/base";
import { invalidAt, type PromqlError } from "../errors.ts";
import { nativeHistogramFunctions, signatures } from "./signatures.ts";

/** Levels that an expression may have: it is walked recursively, and the grammar's parser gives up at some 300 operators. */
export const levelsMax = 250;

export function tooManyLevels(text: string, offset: number): PromqlError {
  return invalidAt(text, offset, `the expression has more than ${levelsMax} levels: split it`);
}

const tokenPattern =
  /"(?:[^\\"\n]|\\.)*(?:"|$)|'(?:[^\\'\n]|\\.)*(?:'|$)|`[^`]*(?:`|$)|#.*|[\w:.]+|[=!<>]=|[=!]~|&&|\|\||\s+|[\s\S]/g;

const closing: Readonly<Record<string, string>> = { "(": ")", "[": "]", "{": "}" };
const bracketNames: Readonly<Record<string, string>> = {
  "(": "left parenthesis",
  "[": "left bracket",
  "{": "left brace",
};

/** What to write instead of an operator of another language. */
const foreignOperators: Readonly<Record<string, string>> = {
  "&&": "and",
  "||": "or",
  "=": "==",
  "!": "unless",
  "<>": "!=",
};

/** Says in words why a query has no parse at an offset. */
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
  /** The word right before it. */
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
  return invalidAt(text, offset, `unexpected ${JSON.stringify(token)}${remedy}`);
}

/** Functions that the grammar's parser does not take for functions, or that have no signature here, though Prometheus has them. */
const youngerFunctions: ReadonlySet<string> = new Set([
  "histogram_quantiles",
  "info",
  "max_of",
  "min_of",
  "start_timestamp",
]);

/** The error for what later versions of Prometheus have. */
export function youngerError(
  text: string,
  name: { readonly text: string; readonly offset: number },
): PromqlError {
  return invalidAt(
    text,
    name.offset,
    `${name.text} is not supported: it is younger than the PromQL of Prometheus 2.42`,
  );
}

/** The error for a call of a function that there is not. */
export function unknownFunction(
  text: string,
  name: { readonly text: string; readonly offset: number },
): PromqlError {
  const instead = nativeHistogramFunctions.get(name.text);
  if (instead !== undefined) {
    return invalidAt(
      text,
      name.offset,
      `${name.text}() reads native histograms, which are not supported: ${instead}`,
    );
  }
  if (youngerFunctions.has(name.text)) return youngerError(text, { ...name, text: `${name.text}()` });
  const [similar] = closestNames(name.text, signatures.keys());
  return invalidAt(
    text,
    name.offset,
    `unknown function with name ${JSON.stringify(name.text)}${similar === undefined ? "" : `: did you mean ${similar}()?`}`,
  );
}
