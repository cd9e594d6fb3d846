import { InvalidInputError } from "@mon/base/internal";
import type { ConfigSection } from "@mon/config-file/internal";
import type { Labels } from "@mon/promql";
import type { Matcher } from "@mon/store";
import { RE2JS } from "re2js";

/** A condition on one label of an alert. A missing label has the empty value. */
export interface LabelMatcher extends Matcher {
  matches(labels: Labels): boolean;
}

/** The operators, in the order in which Alertmanager sorts them. */
const operators = ["=", "!=", "=~", "!~"] as const;
const plainName = /[^\s{}!=~,\\"'`]+/u.source;
const plainNamePattern = new RegExp(`^${plainName}$`, "u");
const matcherPattern = new RegExp(String.raw`^(${plainName}|"(?:[^"\\]|\\.)+")\s*(=~|=|!=|!~)\s*(.*)$`, "su");

/** Reads the fields `match`, `match_re` and `matchers` that have a prefix, and sorts their conditions as Alertmanager does. */
export function readMatchers(section: ConfigSection, prefix: "" | "source_" | "target_"): LabelMatcher[] {
  const compiled = (field: string, parse: () => readonly Matcher[]): LabelMatcher[] => {
    try {
      return parse().map(compile);
    } catch (error) {
      throw section.error(field, (error as Error).message);
    }
  };
  const ofMapping = (field: string, type: "=" | "=~"): LabelMatcher[] =>
    [...section.stringMap(field)].flatMap(([label, text]) => {
      if (!/^[a-zA-Z_]\w*$/.test(label)) throw section.error(field, `invalid label name "${label}"`);
      if (type === "=~" && !section.section(field).has(label))
        throw section.error(`${field}.${label}`, "the regular expression is missing");
      // Alertmanager keeps the anchors of `match_re`, so they are part of its group keys.
      return compiled(`${field}.${label}`, () => [
        { label, type, value: type === "=" ? text : `^(?:${text})$` },
      ]);
    });
  const listed = section
    .strings(`${prefix}matchers`)
    .flatMap((line, i) => compiled(`${prefix}matchers[${i}]`, () => splitMatchers(line).map(parseMatcher)));
  return [...ofMapping(`${prefix}match`, "="), ...ofMapping(`${prefix}match_re`, "=~"), ...listed].sort(
    compareMatchers,
  );
}

/** Returns whether the labels satisfy all matchers. */
export function matchesAll(matchers: readonly LabelMatcher[], labels: Labels): boolean {
  return matchers.every((matcher) => matcher.matches(labels));
}

/** Formats a matcher as Alertmanager does: `severity="critical"`. */
export function matcherText({ label, type, value }: Matcher): string {
  const name = plainNamePattern.test(label) ? label : JSON.stringify(label);
  return `${name}${type}"${value.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}

/** Splits a line at the commas outside quotes. Braces around it and a final comma are optional. */
function splitMatchers(line: string): string[] {
  const parts = [""];
  let isQuoted = false;
  for (const [token] of line
    .trim()
    .replace(/^\{/, "")
    .replace(/\}$/, "")
    .matchAll(/\\["\\]|./gs)) {
    if (token === '"') isQuoted = !isQuoted;
    if (token === "," && !isQuoted) parts.push("");
    else parts[parts.length - 1] += token;
  }
  return parts.map((part) => part.trim()).filter((part, i) => part !== "" || i < parts.length - 1);
}

/** Accepts the values of Alertmanager's classic parser, which take precedence there, and the names of its UTF-8 parser. */
export function parseMatcher(text: string): Matcher {
  const [, name = "", operator, value = ""] = matcherPattern.exec(text) ?? [];
  const type = operators.find((each) => each === operator);
  if (type === undefined)
    throw new InvalidInputError(`expected a matcher such as severity="critical", got ${text || "nothing"}`);
  return { label: unquote(name), type, value: unquote(value) };
}

/** A backslash that starts no known escape is literal. So are single quotes. */
function unquote(text: string): string {
  const [, quoted, plain] = /^(?:"((?:[^"\\]|\\.)*)"|((?:[^"\\]|\\.)*\\?))$/s.exec(text) ?? [];
  const content = quoted ?? plain;
  if (content === undefined) throw new InvalidInputError(`${text} has an unescaped double quote`);
  return content.replaceAll(/\\([n"\\])/g, (_, character: string) => (character === "n" ? "\n" : character));
}

function compile(matcher: Matcher): LabelMatcher {
  const { label, type, value } = matcher;
  // Unlike in PromQL, a dot does not match a line break here.
  const expression = type.endsWith("~") ? RE2JS.compile(`^(?:${value})$`) : undefined;
  const accepts = (text: string): boolean => expression?.matcher(text).find() ?? text === value;
  return { ...matcher, matches: (labels) => accepts(labels.get(label)) === type.startsWith("=") };
}

function compareMatchers(a: Matcher, b: Matcher): number {
  if (a.label !== b.label) return a.label < b.label ? -1 : 1;
  if (a.value !== b.value) return a.value < b.value ? -1 : 1;
  return operators.indexOf(a.type) - operators.indexOf(b.type);
}
