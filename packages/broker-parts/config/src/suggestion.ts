import { editDistance } from "@mon/base/internal";

/** Longer names get no suggestions: they are unlikely to be typing errors, and the comparison is quadratic. */
const nameLengthMax = 64;
const suggestionsMax = 3;

/** Words of other programs' configurations, and the words that mean the same here. */
const synonyms: ReadonlyMap<string, readonly string[]> = new Map([
  ["bind", ["address"]],
  ["host", ["address"]],
  ["ip", ["address"]],
  ["path", ["dir", "directory", "file"]],
  ["peers", ["join"]],
  ["seeds", ["join"]],
  ["replicas", ["copies"]],
  ["size", ["bytes"]],
  ["ssl", ["tls"]],
  ["storage", ["store"]],
  ["ttl", ["retention"]],
  ["type", ["kind"]],
]);

/** Words that writers often leave out of a name. */
const qualifiers: ReadonlySet<string> = new Set(["ms", "bytes", "max", "file", "percent"]);

/**
 * The names that `name` was probably meant to be, at most three. Dots in names separate groups. In this order it looks
 * for a typing error, for names with all its words in its own group and then anywhere, and for its last part in
 * another group. O(candidates × name²), and the name is bounded.
 */
export function suggestions(name: string, candidates: readonly string[]): string[] {
  if (name.length > nameLengthMax) return [];
  const group = name.slice(0, name.lastIndexOf(".") + 1);
  const last = lastPart(name);
  const errorsMax = Math.min(2, Math.floor(last.length / 4));
  const siblings = group === "" ? [] : candidates.filter((known) => known.startsWith(group));
  const searches = [
    () => cheapest(candidates, (known) => typingErrors(name, known), errorsMax),
    () => cheapest(siblings, (known) => wordCost(last, known.slice(group.length)), 8),
    () => cheapest(candidates, (known) => wordCost(name, known), 8),
    () => cheapest(candidates, (known) => wordCost(last, lastPart(known)), 3),
    () => cheapest(candidates, (known) => typingErrors(last, lastPart(known)), errorsMax),
  ];
  for (const search of searches) {
    const found = search();
    // Where other programs have a single `port` it is the HTTP port, so HTTP keys come first.
    if (found.length > 0) return found.sort((a, b) => isHttp(b) - isHttp(a)).slice(0, suggestionsMax);
  }
  return [];
}

function isHttp(name: string): number {
  return Number(wordsOf(name).includes("http"));
}

/** All candidates of the least cost, unless that is above `costMax`. */
function cheapest(
  candidates: readonly string[],
  costOf: (known: string) => number,
  costMax: number,
): string[] {
  const costs = candidates.map(costOf);
  const least = Math.min(costMax, ...costs);
  return candidates.filter((_, index) => costs[index] === least);
}

/** How far `known` is from having just the words of `name`, in any order; infinite when it lacks one. */
function wordCost(name: string, known: string): number {
  const words = wordsOf(name);
  const left = wordsOf(known);
  let cost = words.length === 0 ? Number.POSITIVE_INFINITY : 0;
  for (const word of words) {
    const same = left.indexOf(word);
    const index = same >= 0 ? same : left.findIndex((other) => isAlike(word, other));
    if (index < 0) return Number.POSITIVE_INFINITY;
    left.splice(index, 1);
    if (same < 0) cost += 1;
  }
  return left.reduce((sum, word) => sum + (qualifiers.has(word) ? 1 : 4), cost);
}

/** Whether one word is a synonym, an abbreviation or a misspelling of the other. */
function isAlike(word: string, other: string): boolean {
  if (synonyms.get(word)?.includes(other) === true) return true;
  const [short, long] = word.length < other.length ? [word, other] : [other, word];
  if (short.length >= 3 && long.startsWith(short)) return true;
  return word.length >= 5 && long.length - short.length <= 1 && editDistance(word, other, 2) <= 1;
}

function wordsOf(name: string): string[] {
  const spaced = name.replaceAll(/([a-z0-9])([A-Z])/g, "$1 $2").toLowerCase();
  return spaced.split(/[ ._-]/).filter((word) => word !== "");
}

function lastPart(name: string): string {
  return name.slice(name.lastIndexOf(".") + 1);
}

/** Edits between two names, without regard to case and separators; infinite when their lengths differ by more than two. */
function typingErrors(name: string, known: string): number {
  const [a, b] = [folded(name), folded(known)];
  return Math.abs(a.length - b.length) > 2
    ? Number.POSITIVE_INFINITY
    : editDistance(a, b, Number.POSITIVE_INFINITY);
}

function folded(name: string): string {
  return name.replaceAll(/[._-]/g, "").toLowerCase();
}
