import { InvalidInputError } from "@mon/base/internal";
import { RE2JS } from "re2js";
import { Automaton } from "./automaton.ts";
import { expressionSize } from "./expression-size.ts";
import { type ExtractedLists, extractLists } from "./extract-lists.ts";

/**
 * An RE2 expression that must match a whole string. Most expressions on labels list names or give a prefix, and these are
 * evaluated by string comparison, without an automaton.
 */
export interface Expression {
  /** All strings that match, when they can be listed. */
  readonly literals: ReadonlySet<string> | undefined;
  /** Instructions that {@link Expression.matches} runs; 0 when it compares strings. */
  readonly size: number;
  /** What the last string took, in steps of an automaton; 0 when the expression was not run. */
  readonly lastSteps: number;
  /** @throws {RangeError} if the match would take more than {@link expressionLimits.steps} */
  matches(text: string): boolean;
}

/**
 * Limits that keep an expression from blocking the event loop. At the limits, compiling takes about 20 ms and one match 10 ms.
 * Typical expressions have tens of instructions and take a few steps per character.
 */
export const expressionLimits = { instructions: 10_000, steps: 1_000_000 } as const;

/**
 * @param instructionsMax - the maximum size of the compiled expression
 * @throws {RangeError} if the expression is larger
 * @throws the error of `re2js` for invalid syntax
 */
export function compileExpression(
  expression: string,
  instructionsMax: number = expressionLimits.instructions,
): Expression {
  const branches = branchesOf(expression);
  return branches === undefined ? compiled(expression, instructionsMax) : compared(branches);
}

/** Up to this many prefixes are compared one by one. */
const prefixesMax = 64;
/** Bounds the time of parsing, since a long class or name is only one instruction. */
const restLengthMax = 16_384;

/**
 * As {@link compileExpression}, for an expression that may list thousands of names, such as `(a|b|c):9100`. Each list counts as a few
 * instructions. Compiling takes time in proportion to the length, which the caller must limit.
 */
export function compileListExpression(
  expression: string,
  instructionsMax: number = expressionLimits.instructions,
): Expression {
  const branches = branchesOf(expression);
  if (branches !== undefined && branches.filter(({ rest }) => rest !== "").length <= prefixesMax)
    return compared(branches);
  const { rest, lists } = extractLists(expression);
  if (rest.length > restLengthMax) {
    throw new InvalidInputError(
      `it has ${rest.length} characters outside of well-formed lists such as (a|b|c), more than ${restLengthMax}: check its brackets, or shorten it`,
    );
  }
  return compiled(rest, instructionsMax, lists);
}

function compared(branches: readonly Branch[]): Expression {
  const literals = new Set(branches.filter(({ rest }) => rest === "").map(({ start }) => start));
  const beginnings = branches.filter(({ rest }) => rest !== "");
  if (beginnings.length === 0) {
    return { literals, size: 0, lastSteps: 0, matches: (text) => literals.has(text) };
  }
  return {
    literals: undefined,
    size: 0,
    lastSteps: 0,
    matches: (text) => literals.has(text) || beginnings.some((branch) => beginsWith(text, branch)),
  };
}

function compiled(expression: string, instructionsMax: number, lists?: ExtractedLists["lists"]): Expression {
  assertSize(expression, instructionsMax);
  return new RunExpression(expression, lists);
}

/** @throws {RangeError} for an expression that is too large: compiling it to find out would take seconds */
function assertSize(expression: string, instructionsMax: number): void {
  const size = expressionSize(expression);
  if (size > instructionsMax) {
    throw new InvalidInputError(
      `it compiles to about ${size} instructions, more than the ${instructionsMax} left of ${expressionLimits.instructions} ` +
        "for all expressions: lower the counts in braces",
    );
  }
}

/** The size of the cache of match results. The same label values recur in every report and in many series. */
const verdictsMax = 1_024;

/** An expression that needs the automaton. */
class RunExpression implements Expression {
  readonly literals: undefined;
  lastSteps = 0;
  readonly #automaton: Automaton;
  readonly #beginning: string;
  readonly #verdicts = new Map<string, boolean>();

  constructor(expression: string, lists: ExtractedLists["lists"] | undefined) {
    this.#automaton = new Automaton(RE2JS.compile(expression, RE2JS.DOTALL), lists);
    this.#beginning = beginningOf(expression);
  }

  get size(): number {
    return this.#automaton.size;
  }

  matches(text: string): boolean {
    this.lastSteps = 0;
    if (!text.startsWith(this.#beginning)) return false;
    const known = this.#verdicts.get(text);
    if (known !== undefined) return known;
    const verdict = this.#automaton.matches(text, expressionLimits.steps);
    this.lastSteps = this.#automaton.steps;
    if (verdict === undefined) throw tooSlow(this.#automaton, text);
    if (this.#verdicts.size === verdictsMax) this.#verdicts.clear();
    this.#verdicts.set(text, verdict);
    return verdict;
  }
}

function tooSlow({ size }: Automaton, { length }: string): RangeError {
  return new InvalidInputError(
    `with ${size} instructions after compilation it takes more than ${expressionLimits.steps} steps for a ` +
      `value of ${length} characters: make it simpler, or lower the counts in braces`,
  );
}

/**
 * Whether an expression of RE2 matches any part of a string; a dot stands for any character but a line break.
 *
 * @throws {RangeError} for an expression that costs more than `expressionLimits`
 * @throws the error of `re2js` for invalid syntax
 */
export function findsExpression(expression: string, text: string): boolean {
  assertSize(expression, expressionLimits.instructions);
  const automaton = new Automaton(RE2JS.compile(expression));
  const isFound = automaton.finds(text, expressionLimits.steps);
  if (isFound === undefined) throw tooSlow(automaton, text);
  return isFound;
}

/** One alternative of a simple expression: a literal, optionally followed by `.*` or `.+`. */
interface Branch {
  readonly start: string;
  readonly rest: "" | ".*" | ".+";
}

function beginsWith(text: string, { start, rest }: Branch): boolean {
  return text.startsWith(start) && (rest === ".*" || text.length > start.length);
}

const metacharacters = new Set("\\.+*?()|[]{}^$");

/** A run of literal characters, an escaped literal, `.*` or `.+`, or any other character. */
const branchToken = /([^\\.+*?()|[\]{}^$]+)|\\([!-/:-@[-^`{-~])|\.[*+]|./gs;

/** The alternatives of an expression such as `a|b.*`, `(a|b)` or `^a.+$`; undefined for any other. */
function branchesOf(expression: string): Branch[] | undefined {
  const text = withoutGroup(withoutAnchors(expression));
  const branches: Branch[] = [];
  let start = "";
  let rest: Branch["rest"] = "";
  for (const { 0: token, 1: plain, 2: escaped } of text.matchAll(branchToken)) {
    const literal = plain ?? escaped;
    if (token === "|") {
      branches.push({ start, rest });
      start = "";
      rest = "";
    } else if (rest !== "") return undefined;
    else if (token === ".*" || token === ".+") rest = token;
    else if (literal === undefined) return undefined;
    else start += literal;
  }
  return [...branches, { start, rest }];
}

/** Removes the anchors at both ends, which are redundant because the whole string must match. */
function withoutAnchors(expression: string): string {
  const end = /(?<!\\)\$$/.test(expression) ? expression.length - 1 : expression.length;
  return expression.slice(expression.startsWith("^") ? 1 : 0, end);
}

function withoutGroup(expression: string): string {
  if (!expression.startsWith("(") || !expression.endsWith(")")) return expression;
  return expression.slice(expression.startsWith("(?:") ? 3 : 1, -1);
}

/** Returns a literal prefix that every match starts with. It may be shorter than the longest such prefix. */
function beginningOf(expression: string): string {
  // A top-level pipe may separate alternatives with different prefixes. With brackets or escapes, the simple scan for groups
  // cannot tell whether a pipe is at the top level.
  if (expression.includes("|") && (/[[\\]/.test(expression) || hasBarOutside(expression))) return "";
  const characters = [...expression.replace(/^\^/, "")];
  const end = characters.findIndex((character) => metacharacters.has(character));
  if (end < 0) return characters.join("");
  // A quantifier can make the preceding character optional, even with flags such as (?i) between them.
  const mayBeRepeated =
    "*?{+".includes(characters[end]!) || (characters[end] === "(" && characters[end + 1] === "?");
  return characters.slice(0, mayBeRepeated ? Math.max(0, end - 1) : end).join("");
}

function hasBarOutside(expression: string): boolean {
  let depth = 0;
  for (const character of expression) {
    if (character === "(") depth++;
    else if (character === ")") depth--;
    else if (character === "|" && depth === 0) return true;
  }
  return false;
}
