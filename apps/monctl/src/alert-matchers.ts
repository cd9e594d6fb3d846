import { MonctlError } from "./errors.ts";
import type { MatchOperator } from "./selector.ts";
import { quote } from "./text.ts";

/** A condition on a label of an alert. */
export interface AlertMatcher {
  label: string;
  type: MatchOperator;
  value: string;
}

const quoted = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|${"`[^`]*`"}`;
const name = String.raw`${quoted}|[\p{L}_][\p{L}\p{N}_.:/-]*`;
/** amtool accepts any name without white space and its reserved characters. Only a usual name ends an unquoted value. */
const anyName = String.raw`${quoted}|[^\s{}!=~,\\"'${"`"}]+`;
const operator = "=~|!~|!=|=";
/** An unquoted value ends only at a comma that another matcher follows, so `a=~x{1,3}` is one matcher. */
const unquoted = String.raw`(?!["'${"`"}]).*?(?=\s*(?:,\s*)?$|\s*,\s*(?:${name})\s*(?:${operator}))`;
const matcherPattern = new RegExp(
  String.raw`^\s*(${anyName})\s*(${operator})\s*(?:(${quoted})|(?!\s)(${unquoted}))\s*(?:,\s*|$)`,
  "su",
);
/** Signs of a typing mistake in an unquoted value: a stray quote, `==`, or another matcher without a comma before it. */
const mistakePattern = new RegExp(String.raw`"|^[=“‘]|[\s;](?:${name})\s*(?:${operator})`, "su");

/**
 * Parses one argument that selects alerts, as amtool or PromQL writes it: `a=x`, `a="x",b=~"y.*"`, `{a="x", b="y"}` or
 * `AlertName{a="x"}`.
 *
 * @throws {MonctlError} MONCTL_USAGE for text that would otherwise become a value that matches nothing
 */
export function parseAlertMatchers(text: string): AlertMatcher[] {
  const [, alertName, inBraces] = /^\s*([a-zA-Z_:][\w:]*)?\s*\{(.*)\}\s*$/s.exec(text) ?? [];
  const matchers: AlertMatcher[] =
    alertName === undefined ? [] : [{ label: "alertname", type: "=", value: alertName }];
  let rest = inBraces ?? text;
  while (rest.trim() !== "" || matchers.length === 0) {
    const [whole, label, type, quotedValue, plainValue = ""] = matcherPattern.exec(rest) ?? [];
    if (whole === undefined || mistakePattern.test(plainValue)) {
      throw new MonctlError(
        "MONCTL_USAGE",
        `expected a condition such as instance=db-7, got ${quote(text)}`,
        {
          hint: `separate conditions with commas, and quote values with special characters: 'alertname="DiskFull",path="/a b"'`,
        },
      );
    }
    matchers.push({
      label: /^["'`]/.test(label!) ? unquote(label!) : label!,
      // The pattern matches nothing but the four operators.
      type: type as MatchOperator,
      value: quotedValue === undefined ? plainValue : unquote(quotedValue),
    });
    rest = rest.slice(whole.length);
  }
  return matchers;
}

const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t" };

/** As in Alertmanager, a backslash that starts no known escape is literal, so `"db\.example"` stays a regular expression. */
function unquote(literal: string): string {
  const text = literal.slice(1, -1);
  if (literal.startsWith("`")) return text;
  return text.replaceAll(
    /\\(?:u([\da-fA-F]{4})|([nrt\\"']))/g,
    (_, code: string | undefined, character: string) =>
      code === undefined ? (escapes[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16)),
  );
}

/** Parses arguments as {@link parseAlertMatchers} does. As in amtool, the first one may be just the name of an alert. */
export function parseAlertSelector(args: readonly string[]): AlertMatcher[] {
  return args.flatMap((text, i): AlertMatcher[] =>
    i === 0 && /^[^=]+$/.test(text) && !/!~|^\s*[\w:]*\s*\{.*\}\s*$/s.test(text)
      ? [{ label: "alertname", type: "=", value: text }]
      : parseAlertMatchers(text),
  );
}
