/** Returns the largest entries, the largest first, and equal ones by name. It holds about twice `limit` of them at a time. */
export function largestOf<Entry extends { readonly name: string }>(
  entries: Iterable<Entry>,
  limit: number,
  sizeOf: (entry: Entry) => number,
): Entry[] {
  const compare = (a: Entry, b: Entry): number => sizeOf(b) - sizeOf(a) || (a.name < b.name ? -1 : 1);
  let kept: Entry[] = [];
  let least: Entry | undefined;
  for (const entry of entries) {
    if (least !== undefined && compare(entry, least) > 0) continue;
    if (kept.push(entry) < 2 * limit) continue;
    kept = kept.sort(compare).slice(0, limit);
    least = kept.at(-1);
  }
  return kept.sort(compare).slice(0, limit);
}
