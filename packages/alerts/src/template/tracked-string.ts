/**
 * Escaping must tell a template's own markup from an alert's text, also where a function mixes them, as in
 * `printf "<%s|runbook>" .Annotations.url`. So a string literal has a shadow: a copy in which each ASCII punctuation character is replaced
 * by a Unicode noncharacter. A function that builds a string runs a second time on the shadows, and the noncharacters in that result show
 * which punctuation came from the template. If the two results differ in any other way, the whole result counts as data.
 */
import { type Functions, NamedValue, type TemplateFunction, type Value } from "./value.ts";

const punctuation = "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~";
/** The first of 32 consecutive noncharacters. */
const firstMarker = 0xfdd0;

function marked(text: string): string {
  return text.replaceAll(/[!-/:-@[-`{-~]/g, (one) =>
    String.fromCharCode(firstMarker + punctuation.indexOf(one)),
  );
}

function unmarked(shadow: string): string {
  return shadow.replaceAll(/[\ufdd0-\ufdef]/g, (one) => punctuation[one.charCodeAt(0) - firstMarker]!);
}

/** A string that knows which of its punctuation the template wrote. */
export class TrackedString extends NamedValue {
  readonly typeName = "string";
  readonly underlying: string;
  readonly shadow: string;
  /** `html` for the result of `safeHtml` or `html`, and `url` for that of `urlquery`. */
  readonly encoding: "html" | "url" | undefined;

  constructor(text: string, shadow: string, encoding?: "html" | "url") {
    super();
    this.underlying = text;
    this.shadow = shadow;
    this.encoding = encoding;
  }

  static literal(text: string): TrackedString {
    return new TrackedString(text, marked(text));
  }

  /** Converts the template's punctuation with one function and the rest with another, from left to right. */
  convert(own: (text: string) => string, other: (text: string) => string): string {
    return this.shadow
      .split(/([\ufdd0-\ufdef]+)/)
      .map((part, i) => (i % 2 === 1 ? own(unmarked(part)) : part && other(part)))
      .join("");
  }

  protected methods(): Functions {
    return {};
  }
}

/** These functions store their arguments unchanged. */
const containers: ReadonlySet<string> = new Set(["append", "args", "dict", "list"]);
/** These functions copy the punctuation of their arguments into their result. */
const builders: ReadonlySet<string> = new Set([
  "join",
  "print",
  "printf",
  "println",
  "reReplaceAll",
  "safeHtml",
  "safeUrl",
  "title",
  "toLower",
  "toUpper",
  "trimSpace",
]);

/** Adapts a template function to arguments that may be {@link TrackedString}s. */
export function tracking(name: string, callee: TemplateFunction): TemplateFunction {
  if (containers.has(name)) return callee;
  return (...values) => {
    const result = callee(
      ...values.map((value) => (value instanceof TrackedString ? value.underlying : value)),
    );
    if (name === "stringSlice") return values;
    if (name === "urlquery") return new TrackedString(String(result), String(result), "url");
    if (typeof result !== "string" || (name !== "html" && !builders.has(name))) return result;
    const shadow =
      name === "html"
        ? result.replaceAll(/&#?\w+;|\+/g, marked)
        : String(callee(...values.map((value, i) => shadowOf(value, name, i))));
    // Data that contains a noncharacter fails this comparison, so it cannot pose as the template's punctuation.
    if (unmarked(shadow) !== result) return result;
    return new TrackedString(result, shadow, name === "html" || name === "safeHtml" ? "html" : undefined);
  };
}

/** Returns the argument for a function's second run. Syntax that the function interprets stays unmarked. */
function shadowOf(value: Value, name: string, index: number): Value {
  if (Array.isArray(value))
    return value.map((item: Value) => (item instanceof TrackedString ? item.shadow : item));
  if (!(value instanceof TrackedString)) return value;
  const { underlying, shadow } = value;
  const keeping = (syntax: RegExp): string => {
    let end = 0;
    const parts = underlying.split(syntax).map((part, i) => {
      end += part.length;
      return i % 2 === 1 ? part : shadow.slice(end - part.length, end);
    });
    return parts.join("");
  };
  if (name === "printf" && index === 0) return keeping(/(%[-+# \d.*[\]]*.)/s);
  if (name === "reReplaceAll" && index === 0) return underlying;
  if (name === "reReplaceAll" && index === 1) return keeping(/(\$(?:\$|\{\w+\}|\w+))/);
  return shadow;
}
