import { existsSync } from "node:fs";
import { glob, readFile } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { parseRuleFile, type RuleGroup } from "@mon/alerts";
import { textOf } from "@mon/config-file/internal";
import { type Logger, Recurring } from "@mon/runtime";

/** The groups of a file. */
export interface LoadedFile {
  readonly file: string;
  readonly groups: readonly RuleGroup[];
}

const readEveryMs = 5_000;
/** Maximum number of problems listed for one file. The rest are only counted. */
const describedMax = 10;

interface Known extends LoadedFile {
  readonly text: string;
  /** The problems that keep the file's current content from being used. Empty if it is valid. */
  readonly problems: readonly string[];
}

/** Polls rule files for changes. If a file becomes invalid, its last valid rules stay in effect. */
export class RuleFiles {
  #patterns: readonly string[];
  readonly #changed: (files: readonly LoadedFile[]) => void;
  readonly #logger: Logger;
  readonly #reading: Recurring;
  #files = new Map<string, Known>();
  #unmatched: readonly string[] = [];

  /** @param changed - called with all files when the rules of one have changed */
  constructor(patterns: readonly string[], changed: (files: readonly LoadedFile[]) => void, logger: Logger) {
    this.#patterns = patterns;
    this.#changed = changed;
    this.#logger = logger;
    this.#reading = new Recurring(() => this.read(), readEveryMs);
  }

  /** Human-readable problems with the files. Empty if there are none. */
  get problems(): readonly string[] {
    return [...this.#files.values()].flatMap(({ problems }) => problems);
  }

  /** The patterns that match no file. */
  get unmatched(): readonly string[] {
    return this.#unmatched;
  }

  /** False while some file is invalid and has no earlier valid rules to fall back on. */
  get areAllInForce(): boolean {
    return [...this.#files.values()].every(
      ({ problems, groups }) => problems.length === 0 || groups.length > 0,
    );
  }

  start(): void {
    if (this.#patterns.length > 0) this.#reading.wake();
  }

  /** Changes the file patterns. Files that still match keep their rules. */
  setPatterns(patterns: readonly string[]): void {
    if (isDeepStrictEqual(patterns, this.#patterns)) return;
    this.#patterns = patterns;
    this.#reading.wake();
  }

  async stop(): Promise<void> {
    await this.#reading.stop();
  }

  /** Reads all files now. Never rejects. */
  async read(): Promise<void> {
    const files = new Map<string, Known>();
    const unmatched: string[] = [];
    for (const pattern of this.#patterns) {
      const found = await filesOfPattern(pattern);
      if (found.length === 0) unmatched.push(pattern);
      for (const file of found) files.set(file, await this.#load(file));
    }
    const before = this.#files;
    this.#files = files;
    this.#unmatched = unmatched;
    const isSame =
      files.size === before.size &&
      [...files].every(([file, { groups }]) => before.get(file)?.groups === groups);
    if (!isSame) this.#changed([...files.values()]);
  }

  /** Reads all files now, and returns the problems of those that exist. As in Prometheus, a missing file does not fail a reload. */
  async reload(): Promise<string[]> {
    await this.read();
    return [...this.#files.values()].flatMap(({ file, problems }) => (existsSync(file) ? problems : []));
  }

  async #load(file: string): Promise<Known> {
    const known = this.#files.get(file);
    let text: string;
    try {
      text = textOf(await readFile(file));
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return this.#faulty(file, known, known?.text ?? "", [reason]);
    }
    if (known?.text === text && known.problems.length === 0) return known;
    const { groups, problems } = parseRuleFile(text);
    if (problems.length === 0) {
      this.#logger.info({ file, groups: groups.length }, "read a rule file");
      return { file, text, groups, problems: [] };
    }
    const described = problems
      .slice(0, describedMax)
      .map(({ line, column, message }) => `${line}:${column}: ${message}`);
    const more = problems.length - described.length;
    return this.#faulty(file, known, text, [...described, ...(more > 0 ? [`${more} more`] : [])]);
  }

  #faulty(file: string, known: Known | undefined, text: string, reasons: readonly string[]): Known {
    const inForce =
      known === undefined || known.groups.length === 0
        ? "none of its rules is in force"
        : "its last valid rules stay in force";
    const problems = reasons.map((reason) => {
      const problem = `${file} has a problem, and ${inForce}: ${reason}`;
      if (!known?.problems.includes(problem))
        this.#logger.error({ file, reason }, "a rule file has a problem");
      return problem;
    });
    return { file, text, groups: known?.groups ?? [], problems };
  }
}

/** Expands `*`, `?` and `[…]`, as Prometheus does. A path without them is returned whether or not the file exists. */
export async function filesOfPattern(pattern: string): Promise<string[]> {
  if (!/[*?[]/.test(pattern) || existsSync(pattern)) return [pattern];
  const files: string[] = [];
  for await (const file of glob(pattern)) files.push(file);
  return files.sort();
}
