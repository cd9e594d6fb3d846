import { floatText } from "./float-text.ts";
import { fail } from "./template-error.ts";
import { isStruct, NamedValue, sortedEntries, typeName, type Value } from "./value.ts";

/** Formats the result of an action. */
export function textOfValue(value: Value): string {
  return value === undefined ? "<no value>" : textOfArgument(value);
}

/** Formats a value as Go's `%v` does. */
export function textOfArgument(value: Value): string {
  return typeof value === "string" ? value : formatted(value, plain);
}

/** Go's `fmt.Sprint`, which puts a space between two operands when neither is a string. */
export function sprint(values: readonly Value[]): string {
  return values
    .map((value, i) => {
      const isApart = i > 0 && typeof value !== "string" && typeof values[i - 1] !== "string";
      return (isApart ? " " : "") + textOfArgument(value);
    })
    .join("");
}

/** One `%…` of a format. */
interface Directive {
  readonly verb: string;
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
}

const plain: Directive = { verb: "v", flags: "", width: 0, precision: undefined };

/** The largest width or precision. */
const lengthMax = 1_000;

const directivePattern = /%([-+# 0]*)(\d+|\*)?(?:\.(\*|\d*))?(?:\[(\d+)\])?([\s\S]|$)/gu;

/** Go's `fmt.Sprintf`, for the types that templates have. @throws {TemplateError} for a width beyond 1,000 */
export function sprintf(format: string, values: readonly Value[]): string {
  let next = 0;
  let hasIndex = false;
  const lengthOf = (text: string): number => {
    const length = Number(text === "*" ? values[next++] : text);
    return Math.abs(length) <= lengthMax
      ? length
      : fail(`expected a width and a precision of at most ${lengthMax}`);
  };
  const replace = (_: string, flags: string, ...groups: (string | undefined)[]): string => {
    const [widthText = "", precisionText, index, verb = ""] = groups;
    const width = lengthOf(widthText);
    const precision = precisionText === undefined ? undefined : Math.max(lengthOf(precisionText), 0);
    if (verb === "%") return "%";
    if (verb === "") return "%!(NOVERB)";
    if (index !== undefined) {
      hasIndex = true;
      if (Number(index) < 1 || Number(index) > values.length) return `%!${verb}(BADINDEX)`;
      next = Number(index) - 1;
    }
    if (next >= values.length) return `%!${verb}(MISSING)`;
    const directive = { verb, flags: width < 0 ? `${flags}-` : flags, width: Math.abs(width), precision };
    return formatted(values[next++], directive);
  };
  const text = format.replaceAll(directivePattern, replace);
  if (hasIndex || next >= values.length) return text;
  const extra = values.slice(next).map((value) => `${typeName(value)}=${textOfArgument(value)}`);
  return `${text}%!(EXTRA ${extra.join(", ")})`;
}

function formatted(value: Value, directive: Directive): string {
  const { verb } = directive;
  if (verb === "T") return pad(typeName(value), directive, false);
  if (value === undefined) return verb === "v" ? pad("<nil>", directive, false) : `%!${verb}(<nil>)`;
  if (value instanceof NamedValue) {
    const text = "vsqxX".includes(verb) ? value.method("String")?.() : undefined;
    return formatted(text ?? value.underlying, directive);
  }
  if (typeof value === "object") {
    // The verb applies to each element.
    const each = (member: Value): string => formatted(member, directive);
    if (value instanceof Map)
      return `map[${Array.from(sortedEntries<Value>(value), (entry) => entry.map(each).join(":")).join(" ")}]`;
    if (isStruct(value)) return `{${Object.values(value).map(each).join(" ")}}`;
    return `[${(value as readonly Value[]).map(each).join(" ")}]`;
  }
  const text = scalarText(value, directive);
  if (text === undefined)
    return `%!${verb}(${typeName(value)}=${formatted(value, { ...directive, verb: "v" })})`;
  if (typeof value === "number" && !Number.isFinite(value))
    return pad(text, { ...directive, flags: directive.flags.replaceAll("0", "") }, false);
  return pad(text, directive, typeof value !== "string");
}

/** Returns undefined if the verb does not apply to the type of the value. */
function scalarText(value: string | number | bigint | boolean, directive: Directive): string | undefined {
  const { verb, flags, precision } = directive;
  switch (typeof value) {
    case "boolean":
      return "tv".includes(verb) ? String(value) : undefined;
    case "string": {
      const text = precision === undefined ? value : [...value].slice(0, precision).join("");
      if (verb === "q" || (verb === "v" && flags.includes("#"))) return quote(text);
      if ("xX".includes(verb)) return cased(Buffer.from(text).toString("hex"), verb);
      return "sv".includes(verb) ? text : undefined;
    }
    case "number": {
      if (!"veEfFgG".includes(verb)) return undefined;
      const style = verb === "v" ? "g" : (verb.toLowerCase() as "e" | "f" | "g");
      const text = floatText(value, style, precision ?? (style === "g" ? undefined : 6));
      return signed(Number.isFinite(value) ? cased(text, verb) : text, directive);
    }
    default:
      return integerText(value, directive);
  }
}

const radixes: Readonly<Record<string, readonly [radix: number, prefix: string]>> = {
  b: [2, "0b"],
  d: [10, ""],
  o: [8, "0"],
  v: [10, ""],
  x: [16, "0x"],
  X: [16, "0x"],
};

function integerText(value: bigint, directive: Directive): string | undefined {
  const { verb, flags, precision = 0 } = directive;
  if (verb === "c") return value >= 0n && value <= 0x10ffffn ? String.fromCodePoint(Number(value)) : "\ufffd";
  if (verb === "U") return `U+${value.toString(16).toUpperCase().padStart(4, "0")}`;
  const [radix, prefix] = radixes[verb] ?? [];
  if (radix === undefined) return undefined;
  const digits = (value < 0n ? -value : value).toString(radix).padStart(precision, "0");
  return signed(
    cased(`${value < 0n ? "-" : ""}${flags.includes("#") ? prefix : ""}${digits}`, verb),
    directive,
  );
}

function signed(text: string, { verb, flags }: Directive): string {
  if (/^[+-]/.test(text)) return text;
  // With %v, the plus flag asks for field names instead.
  if (flags.includes("+") && verb !== "v") return `+${text}`;
  return flags.includes(" ") ? ` ${text}` : text;
}

function cased(text: string, verb: string): string {
  return "EGX".includes(verb) ? text.toUpperCase() : text;
}

function pad(text: string, { flags, width }: Directive, isNumber: boolean): string {
  const missing = width === 0 ? 0 : width - [...text].length;
  if (missing <= 0) return text;
  if (flags.includes("-")) return text + " ".repeat(missing);
  if (!flags.includes("0")) return " ".repeat(missing) + text;
  const sign = isNumber && /^[-+ ]/.test(text) ? text[0]! : "";
  return sign + "0".repeat(missing) + text.slice(sign.length);
}

/** Go's `unicode.IsPrint`. */
export function isPrintable(character: string): boolean {
  return /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u.test(character);
}

/** Go's `strconv.Quote`. */
function quote(text: string): string {
  const escaped = Array.from(text, (character) => {
    if (character === '"' || character === "\\") return `\\${character}`;
    if (isPrintable(character)) return character;
    const code = character.codePointAt(0)!;
    if (code >= 7 && code <= 13) return `\\${"abtnvfr"[code - 7]}`;
    const [letter, length] = code < 0x80 ? ["x", 2] : code < 0x10000 ? ["u", 4] : ["U", 8];
    return `\\${letter}${code.toString(16).padStart(length, "0")}`;
  });
  return `"${escaped.join("")}"`;
}
