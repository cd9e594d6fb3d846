import type { KeyChange } from "./version.ts";

/**
 * What several versions have changed together, sorted by key. A key that is back at its first value is left out.
 *
 * @param versions - the oldest first
 */
export function differenceOf(versions: readonly { readonly changes: readonly KeyChange[] }[]): KeyChange[] {
  const byKey = new Map<string, KeyChange>();
  for (const { key, before, after } of versions.flatMap(({ changes }) => changes))
    byKey.set(key, { key, before: byKey.get(key)?.before ?? before, after });
  return [...byKey.values()]
    .filter(({ before, after }) => before !== after)
    .sort((a, b) => (a.key < b.key ? -1 : 1));
}
