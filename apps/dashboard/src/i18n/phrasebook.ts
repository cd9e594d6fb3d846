/** What each placeholder of a phrase matches. */
const PLACEHOLDERS: Readonly<Record<string, string>> = {
  "{}": "(.+?)",
  "<>": "(.+?)",
  "[]": "([^\\s,]+(?:, [^\\s,]+)*|.+?)",
  "#": "([\\d.]+)",
};
const PLACEHOLDER = /\{\}|<>|\[\]|#/g;

interface Phrase {
  readonly pattern: RegExp;
  readonly placeholders: readonly string[];
  readonly translation: string;
}

/**
 * Translates the broker's English into Chinese, one clause at a time. A clause without a phrase stays as it is, because it may be an
 * error of another program, or come from a newer broker.
 *
 * An English phrase has placeholders: `{}` is a name or a quotation, `#` a number, `[]` a list of names, and `<>` another phrase.
 * Its translation refers to them as `$1` to `$9`. `|` separates phrases that have the same translation.
 */
export class Phrasebook {
  readonly #phrases: readonly Phrase[];

  constructor(phrases: Readonly<Record<string, string>>) {
    this.#phrases = Object.entries(phrases)
      .flatMap(([variants, translation]) => variants.split("|").map((english) => ({ english, translation })))
      // The most specific phrase is tried first.
      .sort((a, b) => b.english.length - a.english.length)
      .map(({ english, translation }) => {
        const source = english.replace(
          /\{\}|<>|\[\]|#|[$()*+.?[\]^{}]/g,
          (part) => PLACEHOLDERS[part] ?? `\\${part}`,
        );
        return {
          pattern: new RegExp(`^${source}$`),
          placeholders: english.match(PLACEHOLDER) ?? [],
          translation,
        };
      });
  }

  translate(text: string): string {
    return text
      .split("; ")
      .map((clause) => this.#clause(clause))
      .join("；");
  }

  #clause(text: string): string {
    for (const { pattern, placeholders, translation } of this.#phrases) {
      const match = pattern.exec(text);
      if (match === null) continue;
      return translation.replace(/\$(\d)/g, (_, number) => {
        const [placeholder, part = ""] = [placeholders[number - 1], match[number]];
        return placeholder === "<>" ? this.#clause(part) : placeholder === "[]" ? listOf(part) : part;
      });
    }
    return text;
  }
}

function listOf(names: string): string {
  return names
    .replace(/ and (\d+) (?:more|others)$/, " 及另外 $1 个")
    .replace(/ and others$/, " 等")
    .replace(/, | and /g, "、")
    .replace(/(\S+) at (\S+?)(?=、| |$)/g, "$1（$2）");
}
