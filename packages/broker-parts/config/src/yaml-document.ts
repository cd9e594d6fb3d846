import { explainYamlError, parseYaml, shownName } from "@mon/config-file/internal";
import { isAlias, isMap, isScalar, isSeq, type LineCounter, type Pair, type ParsedNode } from "yaml";
import { reservedNames } from "./reserved-names.ts";

/** A value in a YAML text and the line it stands on. */
export interface YamlNode {
  readonly line: number;
  readonly content: string | number | boolean | null | readonly YamlNode[] | ReadonlyMap<string, YamlNode>;
  /** The source text of a value that YAML reads as a number or a boolean, such as `0123` or `7e4`. */
  readonly written?: string;
}

/** Something in a YAML text that no configuration may have. */
export interface YamlFault {
  /** Where, from the root of the text; empty for the text as a whole. */
  readonly path: string;
  readonly line: number;
  readonly expected: string;
  readonly value: string;
}

/** What {@link readYaml} found. */
export interface YamlReading {
  /** Undefined when the text is empty, is only comments or cannot be read. */
  readonly root: YamlNode | undefined;
  readonly faults: readonly YamlFault[];
}

/** Longer documents are refused without parsing. A hand-written configuration is a thousandth of this size. */
const charactersMax = 4 * 2 ** 20;

/**
 * Parses one YAML 1.2 document, and records the line of each value. Duplicate keys, reserved names such as `__proto__`, aliases
 * and tags are faults: they surprise operators, and aliases let a small document expand to a huge one. Never throws.
 */
export function readYaml(text: string): YamlReading {
  if (text.length > charactersMax) {
    const expected = `at most ${charactersMax} characters of YAML`;
    return { root: undefined, faults: [{ path: "", line: 1, expected, value: `${text.length}` }] };
  }
  const { document, lines } = parseYaml(text, { uniqueKeys: false });
  const broken = document.errors[0] ?? document.warnings[0];
  if (broken !== undefined) {
    const { line, value } = explainYamlError(text, lines, broken);
    return { root: undefined, faults: [{ path: "", line, expected: "one document of YAML", value }] };
  }
  const { contents } = document;
  // Nothing, or nothing but comments, parses as an empty scalar. A `null` that is written has a source.
  const isEmpty = contents === null || (isScalar(contents) && contents.source === "");
  if (isEmpty) return { root: undefined, faults: [] };
  const walk = new Walk(lines);
  return { root: walk.node(contents, ""), faults: walk.faults };
}

/** The plain value of a node. Names are safe: {@link readYaml} has refused the reserved ones. */
export function plainValue(node: YamlNode): unknown {
  if (isList(node.content)) return node.content.map(plainValue);
  if (node.content instanceof Map) {
    return Object.fromEntries([...node.content].map(([name, member]) => [name, plainValue(member)]));
  }
  return node.content;
}

/** The node at `path` below `node`, or the nearest one above it. */
export function nearestNode(node: YamlNode, path: readonly PropertyKey[]): YamlNode {
  let nearest = node;
  for (const step of path) {
    const next = memberAt(nearest, step);
    if (next === undefined) return nearest;
    nearest = next;
  }
  return nearest;
}

/** Returns the source text at `path` below `node`, if YAML reads it as a number or a boolean. */
export function writtenAt(node: YamlNode, path: readonly PropertyKey[]): string | undefined {
  return path.reduce<YamlNode | undefined>((at, step) => at && memberAt(at, step), node)?.written;
}

function memberAt({ content }: YamlNode, step: PropertyKey): YamlNode | undefined {
  if (content instanceof Map) return content.get(String(step));
  return isList(content) ? content[Number(step)] : undefined;
}

function isList(content: YamlNode["content"]): content is readonly YamlNode[] {
  return Array.isArray(content);
}

/** Converts parsed YAML to {@link YamlNode}s. A faulty node is left out, and so is any list that contains it. */
class Walk {
  readonly faults: YamlFault[] = [];
  readonly #lines: LineCounter;

  constructor(lines: LineCounter) {
    this.#lines = lines;
  }

  node(node: ParsedNode, path: string, line: number = this.#line(node)): YamlNode | undefined {
    if (isAlias(node)) return this.#fault(path, line, "a value", "an alias");
    if (isMap(node)) return { line, content: this.#members(node.items as ParsedPair[], path) };
    if (isSeq(node)) {
      const faultsBefore = this.faults.length;
      const items = node.items.map((item, index) => this.node(item as ParsedNode, `${path}[${index}]`));
      const sound = items.filter((item) => item !== undefined);
      return this.faults.length === faultsBefore ? { line, content: sound } : undefined;
    }
    const { value, source } = node;
    if (typeof value === "string" || value === null) return { line, content: value };
    if (typeof value === "number" || typeof value === "boolean")
      return { line, content: value, written: source };
    return this.#fault(path, line, "a value without a tag", "a tag");
  }

  #members(pairs: readonly ParsedPair[], path: string): Map<string, YamlNode> {
    const members = new Map<string, YamlNode>();
    for (const pair of pairs) {
      const line = this.#line(pair.key);
      if (!isScalar(pair.key)) {
        this.#fault(path, line, "plain names as keys", "a list or mapping as one");
        continue;
      }
      const name = pair.key.source ?? "";
      const memberPath = joined(path, shownName(name));
      const first = members.get(name);
      if (reservedNames.has(name)) {
        this.#fault(memberPath, line, "a known key", "a reserved name");
      } else if (first !== undefined) {
        this.#fault(memberPath, line, `the key once, and it is on line ${first.line}`, "it again");
      } else {
        // A block below a name begins on a later line; the name's line is where a reader looks.
        const member =
          pair.value === null ? { line, content: null } : this.node(pair.value, memberPath, line);
        if (member !== undefined) members.set(name, member);
      }
    }
    return members;
  }

  #line(node: ParsedNode): number {
    return this.#lines.linePos(node.range[0]).line;
  }

  #fault(path: string, line: number, expected: string, value: string): undefined {
    this.faults.push({ path, line, expected, value });
  }
}

type ParsedPair = Pair<ParsedNode, ParsedNode | null>;

/** Appends a name to a dotted path. */
export function joined(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}
