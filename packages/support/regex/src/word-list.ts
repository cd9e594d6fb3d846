/** Stands in a word for a dot, which matches any character. It sorts before all other characters. */
export const wildcard = "\0";

/** Many alternative words. They are sorted and searched like a trie, so a search takes time logarithmic in their number. */
export class WordList {
  readonly #words: readonly string[];
  readonly #ignoresCase: boolean;

  /** @param words - none is empty; with `ignoresCase`, their only letters that have a case are those of ASCII */
  constructor(words: readonly string[], ignoresCase: boolean) {
    this.#words = [...new Set(ignoresCase ? words.map((word) => word.toLowerCase()) : words)].sort();
    this.#ignoresCase = ignoresCase;
  }

  /**
   * Finds the words that begin at an offset of a text, and calls `found` with the offset after each.
   *
   * @returns the number of steps that it took
   */
  search(text: string, start: number, found: (end: number) => void): number {
    let steps = 0;
    // The words from `low` to before `high` share `depth` characters, which match the text up to `at`.
    const branches = [{ low: 0, high: this.#words.length, depth: 0, at: start }];
    for (let branch = branches.pop(); branch !== undefined; branch = branches.pop()) {
      for (let { low, high, depth, at } = branch; low < high; depth++, at++) {
        steps++;
        if (this.#words[low]!.length === depth) {
          found(at);
          low++;
        }
        if (at === text.length) break;
        const afterWildcards = this.#firstFrom(1, low, high, depth);
        if (afterWildcards > low) {
          const width = text.codePointAt(at)! > 0xffff ? 2 : 1;
          branches.push({ low, high: afterWildcards, depth: depth + 1, at: at + width });
        }
        const code = this.#ignoresCase ? folded(text.charCodeAt(at)) : text.charCodeAt(at);
        low = this.#firstFrom(code, afterWildcards, high, depth);
        high = this.#firstFrom(code + 1, low, high, depth);
      }
    }
    return steps;
  }

  /** Returns the index of the first word in a range whose character at `depth` is at least `code`, or the range's end. */
  #firstFrom(code: number, begin: number, end: number, depth: number): number {
    const words = this.#words;
    if (begin === end || words[begin]!.charCodeAt(depth) >= code) return begin;
    if (words[end - 1]!.charCodeAt(depth) < code) return end;
    let low = begin;
    for (let high = end; low < high; ) {
      const middle = (low + high) >>> 1;
      if (words[middle]!.charCodeAt(depth) < code) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Folds a character to a small letter of ASCII where Unicode does, which includes the Kelvin sign and the long s. */
function folded(code: number): number {
  if (code >= 0x41 && code <= 0x5a) return code + 0x20;
  return code === 0x212a ? 0x6b : code === 0x17f ? 0x73 : code;
}
