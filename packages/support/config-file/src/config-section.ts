import { InvalidInputError, parseDuration } from "@mon/base/internal";
import type { FileReference, Finding, FindingKind } from "./findings.ts";
import { kubernetesObjectProblem } from "./kubernetes-object.ts";
import { yamlValueOf } from "./yaml.ts";

/** The state that all sections of one file share. */
interface FileContext {
  readonly directory: string;
  readonly findings: Finding[];
  readonly references: FileReference[];
}

/**
 * A mapping in a Prometheus or Alertmanager file. Values are read as Go's YAML package reads them: the field decides the type, so a string
 * keeps its spelling (`1.10`, `007`), and a field without a value has the zero value of its type.
 *
 * All methods throw a RangeError that names the field. The section remembers which fields were read; see {@link refuseUnread}.
 */
export class ConfigSection {
  readonly path: string;
  readonly #fields: ReadonlyMap<string, unknown>;
  readonly #read = new Set<string>();
  readonly #context: FileContext;

  private constructor(value: unknown, path: string, context: FileContext) {
    if (value !== null && !(value instanceof Map)) throw mismatch(path || "the file", "a mapping", value);
    this.path = path;
    this.#context = context;
    this.#fields = new Map([...(value ?? [])].map(([name, field]) => [String(name), field]));
  }

  /** Parses a file and returns its top level. Relative file names in it start at `directory`. */
  static parse(
    text: string,
    { directory = "." }: { readonly directory?: string | undefined } = {},
  ): ConfigSection {
    const problem = kubernetesObjectProblem(text);
    if (problem !== undefined) throw new InvalidInputError(problem);
    const content = yamlValueOf(text, { mapAsMap: true });
    return new ConfigSection(content, "", { directory, findings: [], references: [] });
  }

  /** The findings of all sections of the file, in the order in which they were recorded. */
  get findings(): readonly Finding[] {
    return this.#context.findings;
  }

  /** The names that {@link file} and {@link files} have returned in all sections of the file. */
  get references(): readonly FileReference[] {
    return this.#context.references;
  }

  /** The names of the fields that are present. */
  get names(): string[] {
    return [...this.#fields.keys()];
  }

  /** Returns whether a field is present and has a value. */
  has(name: string): boolean {
    return (this.#fields.get(name) ?? null) !== null;
  }

  string(name: string, fallback = ""): string {
    return this.#fields.has(name) ? stringOf(this.#take(name), this.#pathOf(name)) : fallback;
  }

  strings(name: string): string[] {
    return this.#list(name).map((item, i) => stringOf(item, `${this.#pathOf(name)}[${i}]`));
  }

  /** Reads a mapping of strings, such as labels or headers. */
  stringMap(name: string): Map<string, string> {
    const section = this.section(name);
    return new Map(section.names.map((key) => [key, section.string(key)]));
  }

  /** Reads and resolves a file name; undefined if the field is missing or empty. */
  file(name: string): string | undefined {
    const written = this.string(name);
    return written === "" ? undefined : this.#refer(name, written);
  }

  /** Reads and resolves a list of file names or glob patterns. */
  files(name: string): string[] {
    return this.strings(name).map((written, i) => this.#refer(`${name}[${i}]`, written));
  }

  /** Reads a field of any type. Mappings are `Map`s, and single values are strings or null. */
  raw(name: string): unknown {
    return this.#take(name);
  }

  /** Reads one of a list of strings; undefined if the field is missing or empty. */
  choice<Choice extends string>(name: string, choices: readonly Choice[]): Choice | undefined {
    const text = this.string(name);
    const choice = choices.find((each) => each === text);
    if (choice !== undefined || text === "") return choice;
    throw this.error(name, `expected one of ${choices.join(", ")}, got ${text}`);
  }

  /** Reads a boolean of YAML 1.1, which includes `yes` and `off`. */
  boolean(name: string, fallback: boolean): boolean {
    const text = this.string(name, String(fallback));
    if (/^(true|yes|y|on)$/i.test(text)) return true;
    if (/^(false|no|n|off|)$/i.test(text)) return false;
    throw this.error(name, `expected true or false, got ${text}`);
  }

  /** Reads a non-negative integer; 0 if the field is missing. */
  count(name: string): number {
    const text = this.string(name);
    // In YAML 1.1, a leading zero means octal.
    const count = Number(text.replaceAll("_", "").replace(/^0(?=[0-7]+$)/, "0o"));
    if (Number.isSafeInteger(count) && count >= 0) return count;
    throw this.error(name, `expected a non-negative integer, got ${text}`);
  }

  /** Reads a duration; undefined if the field is missing or 0, which Prometheus treats alike. */
  durationMs(name: string): number | undefined {
    const text = this.string(name);
    const ms = text === "" || text === "0" ? 0 : parseDuration(text);
    if (ms === undefined) throw this.error(name, `expected a duration such as 15s or 1m30s, got ${text}`);
    return ms || undefined;
  }

  /** Reads a size; 0 if the field is missing. As in Prometheus, `KB` and `KiB` are both 1,024 bytes. */
  bytes(name: string): number {
    const text = this.string(name);
    if (text === "" || text === "0") return 0;
    const [, number, prefix = ""] = /^(\d+(?:\.\d+)?)(?:([KMGT])i?)?B$/.exec(text) ?? [];
    if (number === undefined) throw this.error(name, `expected a size such as 10MB, got ${text}`);
    return Math.floor(Number(number) * 1_024 ** ["", "K", "M", "G", "T"].indexOf(prefix));
  }

  /** Reads a mapping; an empty one if the field is missing. */
  section(name: string): ConfigSection {
    return new ConfigSection(this.#take(name), this.#pathOf(name), this.#context);
  }

  sections(name: string): ConfigSection[] {
    return this.#list(name).map(
      (item, i) => new ConfigSection(item, `${this.#pathOf(name)}[${i}]`, this.#context),
    );
  }

  /** Accepts fields without reading them. */
  ignore(names: readonly string[]): void {
    for (const name of names) this.#read.add(name);
  }

  /** Records a finding about a field, or about the section itself if `name` is empty. */
  note(kind: FindingKind, name: string, message: string): void {
    this.#context.findings.push({ kind, field: this.#pathOf(name), message });
  }

  /** Accepts a field without reading it, and records a finding unless the field is missing or empty. */
  skip(kind: FindingKind, name: string, message: string): void {
    const value = this.#take(name) ?? "";
    const size =
      value instanceof Map ? value.size : Array.isArray(value) ? value.length : String(value).length;
    if (size > 0) this.note(kind, name, message);
  }

  /** Refuses the first field that was not read, because ignoring it might select other data than the operator intends. */
  refuseUnread(): void {
    const name = this.names.find((each) => !this.#read.has(each));
    if (name !== undefined) throw this.error(name, "unknown field; check its spelling, or remove it");
  }

  /** Creates the error for a field. */
  error(name: string, message: string): RangeError {
    return new InvalidInputError(`${this.#pathOf(name)}: ${message}`);
  }

  #refer(name: string, written: string): string {
    const isAbsolute = /^([a-z]:)?[\\/]/i.test(written);
    const { directory } = this.#context;
    const prefix = isAbsolute || directory === "." ? "" : directory.replace(/\/?$/, "/");
    const file = prefix + written.replace(/^\.\/+/, "");
    this.#context.references.push({ field: this.#pathOf(name), file });
    return file;
  }

  #take(name: string): unknown {
    this.#read.add(name);
    return this.#fields.get(name) ?? null;
  }

  #list(name: string): readonly unknown[] {
    const value = this.#take(name) ?? [];
    if (Array.isArray(value)) return value;
    throw mismatch(this.#pathOf(name), "a list", value);
  }

  #pathOf(name: string): string {
    return [this.path, name].filter((part) => part !== "").join(".");
  }
}

function stringOf(value: unknown, path: string): string {
  if (value === null || typeof value === "string") return value ?? "";
  throw mismatch(path, "a single value", value);
}

/** The error names only the type of the value, which may be a secret. */
function mismatch(path: string, expected: string, value: unknown): RangeError {
  const found = value instanceof Map ? "a mapping" : Array.isArray(value) ? "a list" : "a single value";
  // YAML reads a key that a no-break space follows as the start of a string.
  const hint =
    typeof value === "string" && value.includes(":\u00a0")
      ? "; a colon is followed by a no-break space, U+00A0: type a usual one"
      : "";
  return new InvalidInputError(`${path}: expected ${expected}, got ${found}${hint}`);
}
