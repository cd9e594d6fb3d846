import { isSameSeries } from "../chunk/series-list.ts";
import { isQuotedName, type Series, seriesKey } from "../sample/sample.ts";

type Named = Pick<Series, "name" | "labels">;

const quote = 0x22;
const backslash = 0x5c;

/** Whether the {@link seriesKey} of `a` sorts before that of `b`. It rarely has to build the keys. */
export function isKeyBefore(a: Named, b: Named): boolean {
  if (a.name !== b.name)
    return decideByName(a.name, b.name) ? a.name < b.name : keyStartOf(a) < keyStartOf(b);
  for (let i = 0; i < a.labels.length && i < b.labels.length; i++) {
    const { name, value } = a.labels[i]!;
    const other = b.labels[i]!;
    if (name !== other.name) break;
    if (value === other.value) continue;
    let at = 0;
    while (value.charCodeAt(at) === other.value.charCodeAt(at)) at++;
    const order = keyCharacterAt(value, at) - keyCharacterAt(other.value, at);
    if (Number.isNaN(order)) break;
    return order < 0;
  }
  return seriesKey(a) < seriesKey(b);
}

/**
 * Merges two lists that are sorted by key.
 *
 * @param choose - returns what is kept of a series that is in both
 */
export function unionByKey<T extends Series>(
  a: readonly T[],
  b: readonly T[],
  choose: (a: T, b: T) => T,
): T[] {
  const union: T[] = [];
  let i = 0;
  let j = 0;
  while (i < a.length && j < b.length) {
    if (isSameSeries(a[i]!, b[j]!)) union.push(choose(a[i++]!, b[j++]!));
    else union.push(isKeyBefore(a[i]!, b[j]!) ? a[i++]! : b[j++]!);
  }
  return union.concat(a.slice(i), b.slice(j));
}

/** Whether two different names sort as their keys do: neither is quoted, nor the beginning of the other. */
function decideByName(a: string, b: string): boolean {
  return !isQuotedName(a) && !isQuotedName(b) && !a.startsWith(b) && !b.startsWith(a);
}

function keyStartOf({ name, labels }: Named): string {
  return seriesKey({ name, labels: [] }) + (labels.length > 0 ? "{" : "");
}

/** Returns the character that a key has for a position of a label value, or NaN if it may be escaped. */
function keyCharacterAt(value: string, at: number): number {
  if (at === value.length) return quote;
  const code = value.charCodeAt(at);
  return code < 0x20 || code === quote || code === backslash || code >= 0xd800 ? Number.NaN : code;
}
