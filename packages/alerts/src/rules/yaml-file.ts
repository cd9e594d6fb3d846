import { oddityOf, parseYaml } from "@mon/config-file/internal";
import { parseNumber } from "@mon/promql/internal";
import { type Document, isAlias, isMap, isScalar, isSeq, LineCounter, type ParsedNode, Scalar } from "yaml";
import { parseStrictDuration } from "./duration.ts";

/** A validation error and its position in the file. */
export interface Problem {
  /** One-based line number. */
  readonly line: number;
  /** One-based column number. */
  readonly column: number;
  readonly message: string;
}

/** A YAML node, or undefined if the field is absent. */
export type Field = ParsedNode | null | undefined;

export type Fields<Name extends string> = { readonly [name in Name]?: Field };

/** An entry of a mapping with arbitrary keys. */
export interface Member {
  readonly name: string;
  readonly key: Field;
  readonly value: Field;
}

const charactersMax = 16 * 2 ** 20;
const problemsMax = 100;

/**
 * Reads a YAML file with the semantics of Go's strict decoder, and collects problems with their positions. A number is
 * accepted where a string is expected, `null` counts as absent, and unknown keys are problems.
 */
export class YamlFile {
  readonly root: Field;
  readonly #found = new Map<string, Problem>();
  readonly #members = new Map<ParsedNode, readonly Member[]>();
  readonly #text: string;
  readonly #lines: LineCounter = new LineCounter();
  readonly #document: Document.Parsed | undefined;

  constructor(text: string) {
    this.#text = text;
    if (text.length > charactersMax) {
      this.#add(0, `expected at most ${charactersMax} characters, got ${text.length}`);
      return;
    }
    ({ document: this.#document, lines: this.#lines } = parseYaml(text, { merge: true }));
    const { errors, contents } = this.#document;
    // A repeated key does not keep the rest of the file from being checked.
    const isReadable = errors.every(({ code }) => code === "DUPLICATE_KEY");
    const oddity = isReadable ? undefined : oddityOf(text);
    // A syntax error causes further ones, which would only mislead.
    for (const { pos, message, code } of errors) {
      const { line } = this.#lines.linePos(pos[0]);
      this.#add(pos[0], oddity?.line === line ? `the line has ${oddity.value}` : message);
      if (code !== "DUPLICATE_KEY") break;
    }
    if (isReadable) this.root = contents;
  }

  /** The problems found so far, in file order. */
  get problems(): readonly Problem[] {
    return [...this.#found.values()].sort((a, b) => a.line - b.line || a.column - b.column);
  }

  /** Records a problem at a field. `inText` is an optional position within the field's string value. */
  report(field: Field, message: string, inText?: { readonly line: number; readonly column: number }): void {
    this.#add(this.#offsetIn(field, inText), message);
  }

  isNull(field: Field): boolean {
    const value = this.#resolved(field);
    return value === null || value === undefined || (isScalar(value) && value.value === null);
  }

  /** Returns the field as a string, or an empty string if it is absent or null. */
  text(field: Field): string {
    return this.isNull(field) ? "" : this.#rawText(field);
  }

  /** Like {@link text}, but returns the source text of a `null` too. */
  #rawText(field: Field): string {
    const value = this.#resolved(field);
    if (value === null || value === undefined) return "";
    if (isScalar(value)) return value.source;
    this.report(field, "expected a string");
    return "";
  }

  integer(field: Field): number {
    const value = this.#numberOf(field);
    if (Number.isSafeInteger(value)) return value!;
    this.report(field, `expected a whole number, got "${this.text(field)}"`);
    return 0;
  }

  number(field: Field): number {
    const value = this.#numberOf(field);
    if (value === undefined) this.report(field, `expected a number, got "${this.text(field)}"`);
    return value ?? 0;
  }

  /** Go reads numbers as YAML 1.1 does: `1_000` is a thousand, and `010` is eight. */
  #numberOf(field: Field): number | undefined {
    if (this.isNull(field)) return 0;
    const value = this.#resolved(field);
    if (!isScalar(value) || value.type !== Scalar.PLAIN) return undefined;
    const digits = value.source.replaceAll("_", "");
    if (/^[+-]?(?:0[0-7]+|0b[01]+|0x[\da-f]+)$/i.test(digits)) return parseNumber(digits);
    if (typeof value.value === "number") return value.value;
    return /^[+-]?\d/.test(value.source) && Number.isFinite(Number(digits)) ? Number(digits) : undefined;
  }

  /** Accepts the words of YAML 1.1, such as `yes` and `off`, as Go does. */
  boolean(field: Field): boolean {
    const text = this.text(field);
    if (/^(?:true|yes|y|on)$/i.test(text)) return true;
    if (!/^(?:false|no|n|off|)$/i.test(text)) this.report(field, `expected true or false, got "${text}"`);
    return false;
  }

  /** Returns the one-based line of a field. */
  lineOf(field: Field): number {
    return this.#lines.linePos(field?.range?.[0] ?? 0).line;
  }

  /** Parses a duration such as `1h30m` into milliseconds. Returns undefined if the field is absent or invalid. */
  durationMs(field: Field): number | undefined {
    if (this.isNull(field)) return undefined;
    const text = this.text(field);
    const durationMs = parseStrictDuration(text);
    if (durationMs === undefined) {
      this.report(field, text === "" ? "empty duration string" : `not a valid duration string: "${text}"`);
    }
    return durationMs;
  }

  /** The items of a list, without empty ones such as a lone `-`. */
  list(field: Field): readonly Field[] {
    if (this.isNull(field)) return [];
    const value = this.#resolved(field);
    if (isSeq(value)) return (value.items as ParsedNode[]).filter((item) => !this.isNull(item));
    this.report(field, "expected a list");
    return [];
  }

  /** Reads a mapping, and reports any key that is not in `names`. */
  fields<Name extends string>(field: Field, names: readonly Name[], what: string): Fields<Name> {
    const found: { [name in Name]?: Field } = {};
    for (const { name, key, value } of this.members(field)) {
      if (names.includes(name as Name)) found[name as Name] = value;
      else this.report(key, `field ${name} not found in ${what}: expected ${names.join(", ")}`);
    }
    return found;
  }

  members(field: Field): readonly Member[] {
    if (this.isNull(field)) return [];
    const value = this.#resolved(field);
    if (!isMap(value)) {
      this.report(field, "expected a mapping");
      return [];
    }
    const known = this.#members.get(value);
    if (known !== undefined) return known;
    // This placeholder stops the recursion if a mapping merges itself through an alias.
    this.#members.set(value, []);
    const members = new Map<string, Member>();
    for (const pair of value.items) {
      const [key, member] = [pair.key as ParsedNode, pair.value as ParsedNode | null];
      const name = this.#rawText(key);
      if (name !== "<<") {
        members.set(name, { name, key, value: member });
        continue;
      }
      const sources = isSeq(this.#resolved(member)) ? this.list(member) : [member];
      for (const merged of sources.flatMap((source) => this.members(source)))
        if (!members.has(merged.name)) members.set(merged.name, merged);
    }
    this.#members.set(value, [...members.values()]);
    return [...members.values()];
  }

  #resolved(field: Field): ParsedNode | null | undefined {
    if (!isAlias(field)) return field;
    const value = field.resolve(this.#document!) as ParsedNode | undefined;
    if (value === undefined) this.report(field, `unknown anchor "${field.source}"`);
    return value;
  }

  #offsetIn(field: Field, inText: { readonly line: number; readonly column: number } | undefined): number {
    const start = field?.range?.[0] ?? 0;
    if (inText === undefined || !isScalar(field)) return start;
    const isBlock = field.type === Scalar.BLOCK_LITERAL;
    if (!isBlock && (inText.line > 1 || field.type === Scalar.BLOCK_FOLDED)) return start;
    if (!isBlock) return start + (field.type === Scalar.PLAIN ? 0 : 1) + inText.column - 1;
    // A literal block starts on the line after `|`, and all its lines have the same indentation.
    let line = this.#text.indexOf("\n", start) + 1;
    const indentation = /^\s*/.exec(this.#text.slice(line))![0].split("\n").at(-1)!.length;
    for (let i = 1; i < inText.line; i++) line = this.#text.indexOf("\n", line) + 1;
    return line + indentation + inText.column - 1;
  }

  #add(offset: number, message: string): void {
    if (this.#found.size >= problemsMax) return;
    const { line, col } = this.#lines.linePos(offset);
    this.#found.set(`${offset} ${message}`, { line: Math.max(line, 1), column: Math.max(col, 1), message });
  }
}
