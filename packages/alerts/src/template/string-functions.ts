import { expandReplacement } from "@mon/promql/internal";
import { RE2JS } from "re2js";
import { asString, typed } from "./signature.ts";
import { fail } from "./template-error.ts";
import type { Functions } from "./value.ts";

/** The string functions that Prometheus and Alertmanager both have. */
export const stringFunctions: Functions = {
  match: typed([asString, asString], (pattern, text) => compile(pattern).matcher(text).find()),
  reReplaceAll: typed([asString, asString, asString], replaceAll),
  safeHtml: typed([asString], (text) => text),
  toUpper: typed([asString], (text) => mapCharacters(text, (character) => character.toUpperCase())),
  toLower: typed([asString], (text) => mapCharacters(text, (character) => character.toLowerCase())),
};

/** Go maps one character to one, so `ß` does not become `SS`. */
function mapCharacters(text: string, map: (character: string) => string): string {
  return Array.from(text, (character) => {
    const mapped = map(character);
    return mapped.length === character.length ? mapped : character;
  }).join("");
}

/** A word starts at a cased letter. A single apostrophe, period or colon does not end it (Unicode UAX #29). */
const wordPattern = /(\p{Cased})((?:[\p{Cased}\p{M}\p{Nd}\p{Pc}]|['.:·‘’](?!['.:·‘’]))*)/gu;

/** Capitalizes each word as Go's `cases.Title` does. @param mapRest - is applied to the rest of each word */
export function title(text: string, mapRest: (rest: string) => string): string {
  return text.replaceAll(
    wordPattern,
    (_, first: string, rest: string) => first.toUpperCase() + mapRest(rest),
  );
}

function replaceAll(expression: string, replacement: string, text: string): string {
  const pattern = compile(expression);
  const match = pattern.matcher(text);
  let result = "";
  let end: number | undefined;
  while (match.find()) {
    // Go ignores an empty match directly after another match.
    if (match.end() === end) continue;
    result += text.slice(end, match.start()) + expandReplacement(replacement, match, pattern);
    end = match.end();
  }
  return result + text.slice(end);
}

function compile(pattern: string): RE2JS {
  try {
    return RE2JS.compile(pattern);
  } catch (cause) {
    return fail(cause instanceof Error ? cause.message : String(cause));
  }
}
