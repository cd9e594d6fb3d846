import { invalidAt } from "../errors.ts";
import { tokenPattern } from "./syntax-error.ts";

/** Maximum length of a query. A dashboard may insert a list of 10,000 names several times. */
const lengthMax = 4_194_304;
/** Maximum length without the regular expressions of matchers. Each of those is one token, and so is cheap to parse. */
const syntaxLengthMax = 65_536;

/** @throws {PromqlError} PROMQL_INVALID for a query that is too long */
export function assertLength(text: string): void {
  if (text.length <= syntaxLengthMax) return;
  if (text.length > lengthMax)
    throw invalidAt(text, 0, `the query has ${text.length} characters, more than ${lengthMax}: shorten it`);
  let length = 0;
  let previous = "";
  for (const { 0: token } of text.matchAll(tokenPattern)) {
    const isExpression = (previous === "=~" || previous === "!~") && /^["'`]/.test(token);
    if (!isExpression) length += token.length;
    if (!/^\s/.test(token)) previous = token;
    if (length <= syntaxLengthMax) continue;
    throw invalidAt(
      text,
      0,
      `the query has more than ${syntaxLengthMax} characters outside of the regular expressions of its matchers: shorten it`,
    );
  }
}
