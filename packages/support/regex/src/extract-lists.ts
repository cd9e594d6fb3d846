import { WordList, wildcard } from "./word-list.ts";

/** An expression whose long alternations are replaced by placeholders, so that the rest is small enough to compile. */
export interface ExtractedLists {
  readonly rest: string;
  /** The lists by their placeholders, which are code points for private use. */
  readonly lists: ReadonlyMap<number, WordList>;
}

const firstPlaceholder = 0x10_0000;
/** Fewer alternatives than this stay in the expression. */
const wordsMin = 8;
/** Each level of groups copies the text inside it. */
const depthMax = 32;

/** Quoted text, which hides the structure, and characters that could be taken for a placeholder. */
const unsupported = /\\Q|\\x\{|[\udbc0-\udbff]/;
/** An escape, a class, flags, the start of a named group, or a single character of the structure. */
const token =
  /\\.|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\]){0,1024}\]|\(\?(?<flags>[a-zA-Z-]*)[:)]|\(\?P?<\w+>|[(|)[\\]/gs;
/** The start of an alternative: an optional `^`, `.*` or `.+`, and then a word, which is literals and dots without quantifiers. */
const headAndWord =
  /^(\^?(?:\.[*+])?)((?:(?:[^\\+*?()|[\]{}^$\0\p{Cs}]|\\[!-/:-@[-^`{-~])(?![*+?{])){1,1024})/u;
const casedBeyondAscii = /[^\P{Cased}a-zA-Z]/u;

/** Takes the lists out of an expression. One that is invalid, or has syntax that is not handled here, is returned unchanged. */
export function extractLists(expression: string): ExtractedLists {
  const unchanged = { rest: expression, lists: new Map() };
  if (unsupported.test(expression)) return unchanged;
  const lists = new Map<number, WordList>();
  const outer: Group[] = [];
  let group = new Group(lists, false);
  let end = 0;
  for (const { 0: text, index, groups } of expression.matchAll(token)) {
    const flags = groups?.flags ?? "";
    const isUnfinished = text === "[" || text === "\\";
    if (isUnfinished || flags.includes("-") || outer.length > depthMax) return unchanged;
    if (text[0] === "\\" || text[0] === "[") continue;
    group.append(expression.slice(end, index));
    end = index + text.length;
    if (text === "|") group.endAlternative();
    else if (text === ")") {
      const parent = outer.pop();
      if (parent === undefined) return unchanged;
      parent.append(`${group.finish()})`);
      group = parent;
    } else if (text.endsWith(")")) group.appendFlags(text);
    else {
      group.append(text);
      outer.push(group);
      group = new Group(lists, group.ignoresCase || flags.includes("i"));
    }
  }
  group.append(expression.slice(end));
  return outer.length > 0 ? unchanged : { rest: group.finish(), lists };
}

/** Alternatives that differ only in their word. */
interface SimilarAlternatives {
  readonly head: string;
  readonly words: string[];
  readonly tail: string;
}

/** Rewrites the alternatives of one group. Their order is irrelevant to whether it matches, except that flags affect what follows. */
class Group {
  ignoresCase: boolean;
  readonly #lists: Map<number, WordList>;
  readonly #written: string[] = [];
  readonly #pending = new Map<string, SimilarAlternatives>();
  #current = "";
  #currentHasFlags = false;

  constructor(lists: Map<number, WordList>, ignoresCase: boolean) {
    this.#lists = lists;
    this.ignoresCase = ignoresCase;
  }

  append(text: string): void {
    this.#current += text;
  }

  appendFlags(text: string): void {
    this.#writePending();
    this.append(text);
    this.#currentHasFlags = true;
    this.ignoresCase ||= text.includes("i");
  }

  endAlternative(): void {
    const [start = "", head = "", word] = headAndWord.exec(this.#current) ?? [];
    if (word === undefined || this.#currentHasFlags || (this.ignoresCase && casedBeyondAscii.test(word)))
      this.#written.push(this.#current);
    else {
      const tail = this.#current.slice(start.length);
      const key = `${head}|${tail}`;
      const similar = this.#pending.get(key);
      if (similar === undefined) this.#pending.set(key, { head, words: [word], tail });
      else similar.words.push(word);
    }
    this.#current = "";
    this.#currentHasFlags = false;
  }

  finish(): string {
    this.endAlternative();
    this.#writePending();
    return this.#written.join("|");
  }

  #writePending(): void {
    for (const { head, words, tail } of this.#pending.values()) {
      const texts = words.length < wordsMin ? words : [this.#placeholderFor(words)];
      for (const text of texts) this.#written.push(head + text + tail);
    }
    this.#pending.clear();
  }

  #placeholderFor(words: readonly string[]): string {
    const placeholder = firstPlaceholder + this.#lists.size;
    const plain = words.map((word) => word.replace(/\\.|\./g, (text) => text[1] ?? wildcard));
    this.#lists.set(placeholder, new WordList(plain, this.ignoresCase));
    // The capture keeps the compiler from merging the placeholder into a class.
    return `(\\x{${placeholder.toString(16)}})`;
  }
}
