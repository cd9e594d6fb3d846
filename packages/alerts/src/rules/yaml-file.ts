import { oddityOf } from "@mon/config-file/text";
import { parseYaml } from "@mon/config-file/yaml";
import { parseNumber } from "@mon/promql";
import { type Document, isAlias, isMap, isScalar, isSeq, LineCounter, type ParsedNode, Scalar } from "yaml";
import { parseStrictDuration } from "./duration.ts";

/** Something that a file may not have, and where. */
export interface Problem {
  /** From 1. */
  readonly line: number;
  /** From 1. */
  readonly column: number;
  readonly message: string;
}

/** A value in a file; undefined where there is none. */
export type Field = ParsedNode | null | undefined;

export type Fields<Name extends string> = { readonly [name in Name]?: Field };

/** A member of a mapping whose names are free. */
export interface Member {
  readonly name: string;
  readonly key: Field;
  readonly value: Field;
}

const charactersMax = 16 * 2 ** 20;
const problemsMax = 100;

/**
 * A YAML file that is read as Go programs read theirs, with a place for each problem: a text may be written as a number, what is
 * `null` is as if it were not there, and unknown names are problems.
 */
export class YamlFile {
  readonly root: Field;
  readonly #found = new Map<string, Problem>();
  readonly #members = new Map<ParsedNode, readonly Member[]>();
  readonly #text: string;
  readonly #lines = new LineCounter();
  readonly #document: Document.Parsed | undefined;

  constructor(text: string) {
    this.#text = text;
    if (text.length > charactersMax) {
      this.#add(0, `expected at most ${charactersMax} characters, got ${text.length}`);
      return;
    }
    this.#document = parseYaml(text, { lineCounter: this.#lines, merge: true });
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

  /** In the order of the file. */
  get problems(): readonly Problem[] {
    return [...this.#found.values()].sort((a, b) => a.line - b.line || a.column - b.column);
  }

  /** @param inText - a place in the text that the field has, from which the problem's own is counted */
  report(field: Field, message: string, inText?: { readonly line: number; readonly column: number }): void {
    this.#add(this.#offsetIn(field, inText), message);
  }

  isNull(field: Field): boolean {
    const value = this.#resolved(field);
    return value === null || value === undefined || (isScalar(value) && value.value === null);
  }

  /** What stands there as a text; empty for what is not there. */
  text(field: Field): string {
    return this.isNull(field) ? "" : this.#rawText(field);
  }

  /** As {@link text}, but `null` is a text like others. */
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

  /** From 1. */
  lineOf(field: Field): number {
    return this.#lines.linePos(field?.range?.[0] ?? 0).line;
  }

  /** Milliseconds of a duration such as `1h30m`; undefined for what is not there. */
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

  /** A mapping with these names and no others. */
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
    // A mapping that merges itself gets nothing from that merge.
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
    // The text begins on the line after `|`, each line of it behind the same indentation.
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
