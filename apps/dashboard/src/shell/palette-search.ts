/** Returns at most `limit` items whose text contains every word of the search: an exact match first, then prefixes, then the rest. */
export function bestMatches<Item>(
  items: readonly Item[],
  search: string,
  textOf: (item: Item) => string,
  limit: number,
): Item[] {
  const whole = search.trim().toLowerCase();
  const words = whole.split(/\s+/);
  const rank = (text: string): number => (text === whole ? 0 : text.startsWith(words[0]!) ? 1 : 2);
  return items
    .map((item) => ({ item, text: textOf(item).toLowerCase() }))
    .filter(({ text }) => words.every((word) => text.includes(word)))
    .sort((a, b) => rank(a.text) - rank(b.text))
    .slice(0, limit)
    .map(({ item }) => item);
}
