import { isPrintable, sprint, sprintf, textOfArgument } from "./format-value.ts";
import { asAny, asInteger, asList, asString, typed } from "./signature.ts";
import { fail } from "./template-error.ts";
import { Time } from "./time.ts";
import {
  type Functions,
  isTrue,
  NamedList,
  type TemplateFunction,
  typeName,
  underlyingOf,
  type Value,
} from "./value.ts";

/** The built-in functions of Go's `text/template`. */
export const builtinFunctions: Functions = {
  // The executor short-circuits these two itself. They are listed so that the parser knows their names.
  and: (...values) => values.find((value) => !isTrue(value)) ?? values.at(-1),
  or: (...values) => values.find(isTrue) ?? values.at(-1),
  not: typed([asAny], (value) => !isTrue(value)),
  eq: (first, ...others) =>
    others.length === 0
      ? fail("missing argument for comparison")
      : others.some((other) => isEqual(first, other)),
  ne: typed([asAny, asAny], (a, b) => !isEqual(a, b)),
  lt: comparison((a, b) => a < b),
  le: comparison((a, b) => a <= b),
  // Go defines these two as negations, so they are true for NaN.
  gt: comparison((a, b) => !(a <= b)),
  ge: comparison((a, b) => !(a < b)),
  len: typed([asAny], (value) => BigInt(lengthOf(value))),
  index: (value, ...keys) => keys.reduce(at, value),
  slice,
  call: () => fail("non-function value"),
  print: (...values) => sprint(values),
  println: (...values) => `${values.map(textOfArgument).join(" ")}\n`,
  printf: (format, ...values) => sprintf(asString(format), values),
  html: (...values) => sprint(values).replaceAll(/[<>&"'\0]/g, (character) => htmlEscapes[character]!),
  js: (...values) => Array.from(sprint(values), escapeJs).join(""),
  urlquery: (...values) => queryEscape(sprint(values)),
};

type Ordered = string | number | bigint;

function asOrdered(named: Value): Ordered {
  const value = underlyingOf(named);
  const isOrdered = typeof value === "string" || typeof value === "number" || typeof value === "bigint";
  return isOrdered ? value : fail("invalid type for comparison");
}

function comparison(compare: (a: Ordered, b: Ordered) => boolean): TemplateFunction {
  return typed([asOrdered, asOrdered], (a, b) =>
    typeof a === typeof b ? compare(a, b) : fail("incompatible types for comparison"),
  );
}

function isEqual(left: Value, right: Value): boolean {
  if (left instanceof Time && right instanceof Time) return left.unixNs === right.unixNs;
  const [a, b] = [underlyingOf(left), underlyingOf(right)];
  if (a === undefined || b === undefined) return a === b;
  if (typeof a === "object" || typeof b === "object") fail("non-comparable type");
  return typeof a === typeof b ? a === b : fail("incompatible types for comparison");
}

function lengthOf(named: Value): number {
  const value = underlyingOf(named);
  if (typeof value === "string") return Buffer.byteLength(value);
  if (Array.isArray(value)) return value.length;
  return value instanceof Map ? value.size : fail(`len of type ${typeName(named)}`);
}

function at(named: Value, key: Value): Value {
  const value = underlyingOf(named);
  if (value instanceof Map) return value.get(asString(key)) ?? "";
  if (typeof value !== "string" && !Array.isArray(value)) fail(`can't index item of type ${typeName(named)}`);
  const index = Number(asInteger(key));
  if (index < 0 || index >= lengthOf(value)) fail(`index out of range: ${index}`);
  return typeof value === "string" ? BigInt(Buffer.from(value)[index]!) : (value[index] as Value);
}

function slice(named: Value, from: Value = 0n, to?: Value): Value {
  const value = named instanceof Time ? asString(named) : named;
  const length = lengthOf(value);
  const [start, end] = [Number(asInteger(from)), to === undefined ? length : Number(asInteger(to))];
  for (const index of [start, end]) if (index < 0 || index > length) fail(`index out of range: ${index}`);
  if (start > end) fail(`invalid slice index: ${start} > ${end}`);
  if (typeof value === "string") return Buffer.from(value).subarray(start, end).toString();
  const items = asList(value).slice(start, end);
  return value instanceof NamedList ? value.with(items) : items;
}

const htmlEscapes: Readonly<Record<string, string>> = {
  "<": "&lt;",
  ">": "&gt;",
  "&": "&amp;",
  '"': "&#34;",
  "'": "&#39;",
  "\0": "\ufffd",
};

function escapeJs(character: string): string {
  if (`\\'"`.includes(character)) return `\\${character}`;
  if (isPrintable(character) && !"<>&=".includes(character)) return character;
  return `\\u${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")}`;
}

/** Go's `url.QueryEscape`. */
export function queryEscape(text: string): string {
  return encodeURIComponent(text.toWellFormed())
    .replaceAll("%20", "+")
    .replaceAll(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}
